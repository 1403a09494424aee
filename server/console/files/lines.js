// Adds new lines to a log. It follows the end if the reader is there; otherwise the lines wait.
const list = document.getElementById("lines"), more = document.getElementById("new-lines");
const max = Number(list?.dataset.max), keys = new Set();
let waiting = [], fresh = 0, errors = 0, follows = false, last = 0;

function toEnd() {
	scrollTo(0, document.documentElement.scrollHeight);
	last = scrollY;
}

// Only the reader ends it, by scrolling up: a page also grows when a font or a style sheet arrives.
addEventListener("scroll", () => {
	follows = scrollY + innerHeight >= document.documentElement.scrollHeight - 60 || follows && scrollY >= last;
	last = scrollY;
});
new ResizeObserver(() => follows && toEnd()).observe(document.body);

function put() {
	list.append(...waiting);
	waiting = [];
	while (list.children.length > max) {
		keys.delete(list.firstElementChild.dataset.key);
		list.firstElementChild.remove();
	}
	more.hidden = true;
	document.getElementById("no-lines")?.remove();
	follows = true;
	toEnd();
}

export function addLines({ html, dropped }) {
	const box = document.createElement("template");
	box.innerHTML = html;
	for (const row of box.content.children) {
		if (keys.has(row.dataset.key)) continue;
		keys.add(row.dataset.key);
		waiting.push(row);
		fresh++;
		if (row.className === "stderr") errors++;
	}
	if (dropped) waiting.push(Object.assign(document.createElement("li"), { className: "system", textContent: `${dropped} log lines came too fast to show` }));
	if (!waiting.length) return;
	for (const row of waiting.splice(0, waiting.length - max)) keys.delete(row.dataset.key);
	if (follows) return put();
	more.hidden = false;
	more.firstElementChild.textContent = `${waiting.length} new log lines`;
}

if (list) {
	for (const row of list.children) keys.add(row.dataset.key);
	more.firstElementChild.addEventListener("click", put);
	follows = document.body.dataset.known && !new URLSearchParams(location.search).has("until");
	if (follows) toEnd();
	setInterval(() => { // a screen reader says how many lines there are, not each of them
		if (fresh) document.getElementById("say").textContent = `${fresh} new log lines${errors ? `, ${errors} of them errors` : ""}`;
		fresh = errors = 0;
	}, 5000);
}
