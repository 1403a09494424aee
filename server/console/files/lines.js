// Adds new lines to a log. It follows the end if the reader is there; otherwise the lines wait.
const list = document.getElementById("lines"), more = document.getElementById("new-lines"), log = document.getElementById("log");
const max = Number(list?.dataset.max), keys = new Set(), colours = new Map();
let waiting = [], fresh = 0, errors = 0, follows = false, last = 0;

function toEnd() {
	log.scrollTop = log.scrollHeight;
	last = log.scrollTop;
}

// Only the reader ends it, by scrolling up: a page also grows when a font or a style sheet arrives.
log.addEventListener("scroll", () => {
	follows = log.scrollTop + log.clientHeight >= log.scrollHeight - 60 || follows && log.scrollTop >= last;
	last = log.scrollTop;
});
for (const box of [log, list]) new ResizeObserver(() => follows && toEnd()).observe(box);

// note remembers a line. Each copy keeps its colour, and a new one gets the next of eight.
function note(row) {
	keys.add(row.dataset.key);
	const name = row.querySelector("b");
	if (!name) return;
	if (!colours.has(name.title)) colours.set(name.title, `c${colours.size % 8}`);
	name.className = colours.get(name.title);
}

function put() {
	list.append(...waiting);
	waiting = [];
	while (list.children.length > max) {
		keys.delete(list.firstElementChild.dataset.key);
		list.firstElementChild.remove();
	}
	more.hidden = true;
	document.getElementById("no-lines")?.remove();
	const older = document.querySelector(".older"), first = list.querySelector("time"), to = new URL(older.firstChild.href);
	if (first) to.searchParams.set("until", new Date(Date.parse(first.dateTime) + 1).toISOString());
	older.firstChild.href = to;
	older.hidden = list.children.length < list.dataset.first;
	follows = true;
	toEnd();
}

export function addLines({ html, dropped }) {
	const box = document.createElement("template");
	box.innerHTML = html;
	for (const row of box.content.children) {
		if (keys.has(row.dataset.key)) continue;
		note(row);
		waiting.push(row);
		fresh++;
		if (row.className === "bad") errors++;
	}
	if (dropped) waiting.push(Object.assign(document.createElement("li"), { className: "system", innerHTML: `<i></i><i></i><span>${Number(dropped)} log lines were skipped because they arrived too fast</span>` }));
	if (!waiting.length && !list.children.length) document.getElementById("no-lines").textContent = "No log lines yet.";
	if (!waiting.length) return;
	for (const row of waiting.splice(0, waiting.length - max)) keys.delete(row.dataset.key);
	if (follows || !list.children.length) return put();
	more.hidden = false;
	more.firstElementChild.textContent = `${waiting.length} new log ${waiting.length === 1 ? "line" : "lines"}`;
}

if (list) {
	for (const row of list.children) note(row);
	more.firstElementChild.addEventListener("click", put);
	follows = !document.querySelector(".newer");
	toEnd();
	setInterval(() => { // a screen reader says how many lines there are, not each of them
		if (fresh) document.getElementById("say").textContent = `${fresh} new log lines${errors ? `, ${errors} of them errors` : ""}`;
		fresh = errors = 0;
	}, 5000);
}
