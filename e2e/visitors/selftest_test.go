package visitors

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func second(n int) time.Time { return time.Unix(int64(n), 0) }

// flawless returns five minutes in which node1 has a fault for 150 seconds, and nobody notices.
func flawless() record {
	r := record{began: second(0), repaired: second(150), culprits: []string{"node1"}, stored: map[stream][]string{}}
	for at := second(0); at.Before(second(300)); at = at.Add(pace) {
		for _, s := range streams {
			v := visit{stream: s, key: fmt.Sprint(at.UnixMilli()), sent: at, by: s.to}
			r.visits = append(r.visits, v)
			r.stored[s] = append(r.stored[s], v.key)
		}
	}
	r.control = slices.Clone(r.visits)
	for n := range 300 {
		running := []instance{{singleton, "node1", "a"}, {timer, "node2", "b"}, {files, "node1", "c"}}
		r.censuses = append(r.censuses, census{second(n), running})
		r.statuses = append(r.statuses, status{at: second(n)})
	}
	return r
}

type edit func(*record)

// failing lets a stream fail from the start, for some seconds in the rack and in the control.
func failing(s stream, inRack, inControl int) edit {
	fail := func(visits []visit, until int) {
		for i, v := range visits {
			if v.stream == s && v.sent.Before(second(until)) {
				visits[i].problem = "503"
			}
		}
	}
	return func(r *record) {
		fail(r.visits, inRack)
		fail(r.control, inControl)
	}
}

func telling(from, to int, t api.Trouble) edit {
	return func(r *record) {
		for n := from; n < to; n++ {
			r.statuses[n].troubles = []api.Trouble{t}
		}
	}
}

func doubling(what role, at int) edit {
	return func(r *record) { r.censuses[at].running = append(r.censuses[at].running, instance{what, "node3", "d"}) }
}

// working adds a task on node1 that runs until the end, finishes, and counts.
func working(r *record) {
	running := instance{task, "node1", "t"}
	for n := range r.censuses {
		r.censuses[n].running = append(r.censuses[n].running, running)
	}
	r.finished = []instance{running}
	r.accepted = 1
}

// killing ends the instances of a role at some second, before they have finished.
func killing(what role, at int) edit {
	is := func(i instance) bool { return i.role == what }
	return func(r *record) {
		for n := at; n < len(r.censuses); n++ {
			r.censuses[n].running = slices.DeleteFunc(r.censuses[n].running, is)
		}
		r.finished = slices.DeleteFunc(r.finished, is)
	}
}

// ticking lets a run of the timer tick start at each of some seconds. Runs are due at 60, 120, 180 and 240.
func ticking(starts ...int) edit {
	return func(r *record) {
		r.ticksUntil = second(299)
		for _, at := range starts {
			for n := at; n < at+4; n++ {
				r.censuses[n].running = append(r.censuses[n].running, instance{tick, "node2", fmt.Sprint(at)})
			}
		}
	}
}

func under(t terms) edit { return func(r *record) { r.terms = t } }

func edited(edits ...edit) record {
	r := flawless()
	for _, e := range edits {
		e(&r)
	}
	return r
}

func TestEachPromiseCanBeBroken(t *testing.T) {
	away := api.Trouble{Summary: "node node1 is down"}
	told := telling(10, 300, away)
	long := failing(lookups, 100, 100)
	mute := func(r *record) { r.statuses = nil }
	thaw := func(r *record) { r.thaws = []time.Time{second(150)} }
	restart := func(r *record) { r.censuses[299].running[0].id = "new" }
	powerLoss := func(r *record) { r.lostPower = []string{"node1"} }
	timerCutOff := func(r *record) { r.culprits = []string{"node2"} }
	brief := func(r *record) { r.repaired = second(30) }
	announced := func(r *record) { r.announced = []stream{uploads} }
	onlyServer := terms{noLeader: true, planned: true}
	late := func(r *record) { r.began = second(58) }
	headless := under(terms{noLeader: true})
	for _, c := range []struct {
		name, want string
		edits      []edit
	}{
		{"no failure", "", nil},
		{"within the tolerance", "", []edit{failing(pages, 9, 6)}},
		{"beyond the tolerance", "never worse", []edit{failing(pages, 10, 6)}},
		{"a gain elsewhere", "never worse", []edit{failing(pages, 8, 0), failing(posts, 0, 200)}},
		{"a harmless fault", "never worse", []edit{failing(pages, 1, 0), under(terms{harmless: true})}},
		{"a volume given up for nothing", "never worse", []edit{failing(uploads, 50, 0)}},
		{"a volume traded away", "never worse", []edit{failing(uploads, 50, 30), failing(pages, 0, 50)}},
		{"announced downtime", "", []edit{failing(uploads, 12, 0), announced, under(maintenance)}},
		{"more downtime than a move", "never worse", []edit{failing(uploads, 20, 100), announced, under(maintenance)}},
		{"downtime of another service", "never worse", []edit{failing(lookups, 1, 100), announced, under(maintenance)}},
		{"a volume restarted afterwards", "never worse", []edit{failing(uploads, 158, 150), told}},
		{"no takeover", "it heals", []edit{failing(lookups, 150, 150), told}},
		{"nothing to take over", "", []edit{failing(lookups, 150, 150), told, under(terms{noSpare: true})}},
		{"a volume waits for its node", "", []edit{failing(uploads, 150, 150), told}},
		{"a volume stays away", "it heals", []edit{failing(uploads, 300, 300), told}},
		{"never whole", "it heals", []edit{func(r *record) { r.unhealed = "no singleton" }}},
		{"nothing is wrong", "it tells", []edit{long}},
		{"told late", "it tells", []edit{long, telling(70, 300, away)}},
		{"told briefly", "it tells", []edit{long, telling(10, 70, away)}},
		{"another node", "it tells", []edit{long, telling(0, 300, api.Trouble{Summary: "node node2 is down"})}},
		{"another service", "it tells", []edit{long, telling(0, 300, api.Trouble{App: "blog", Object: "lone"})}},
		{"the service", "", []edit{long, telling(0, 300, api.Trouble{App: "shop", Object: "lone"})}},
		{"no status", "it tells", []edit{long, mute}},
		{"no leader", "", []edit{long, mute, under(terms{noLeader: true})}},
		{"another app", "the right app", []edit{func(r *record) { r.visits[0].by = blog }}},
		{"a stale router", "the right app", []edit{func(r *record) { r.direct = []visit{{stream: posts, by: web}} }}},
		{"two singletons", "at most one", []edit{doubling(singleton, 90), thaw}},
		{"two timers", "at most one", []edit{doubling(timer, 90)}},
		{"just after a pause", "", []edit{doubling(singleton, 151), thaw}},
		{"long after a pause", "at most one", []edit{doubling(singleton, 154), thaw}},
		{"a lost row", "no write lost", []edit{func(r *record) { r.stored[orders][0] = "" }}},
		{"a refused row", "", []edit{failing(orders, 1, 1), func(r *record) { r.stored[orders][0] = "" }}},
		{"an unreadable volume", "no write lost", []edit{func(r *record) { delete(r.stored, uploads) }}},
		{"a restart", "copies are kept", []edit{restart, under(terms{keeps: true})}},
		{"a task finishes", "", []edit{working}},
		{"a killed task", "no work lost", []edit{working, killing(task, 151)}},
		{"a task without power", "", []edit{working, killing(task, 1), powerLoss}},
		{"a discarded result", "no work lost", []edit{working, func(r *record) { r.accepted = 0 }}},
		{"a run killed on a healthy node", "no work lost", []edit{killing(timer, 60), powerLoss}},
		{"a lease ends on a node that is cut off", "", []edit{killing(timer, 60), timerCutOff}},
		{"a lease ends without a leader", "", []edit{killing(timer, 60), headless}},
		{"a run killed before its lease ends", "no work lost", []edit{killing(timer, 20), timerCutOff}},
		{"a lease ends after a brief fault", "no work lost", []edit{killing(timer, 60), timerCutOff, brief}},
		{"a lease ends in maintenance", "no work lost", []edit{killing(timer, 60), under(onlyServer)}},
		{"every tick", "", []edit{ticking(1, 61, 121, 181, 241), under(terms{keeps: true})}},
		{"a late tick", "", []edit{ticking(125, 126, 181, 241)}},
		{"a missed tick", "timers run", []edit{ticking(1, 121, 181, 241)}},
		{"a tick at the start of a fault", "", []edit{ticking(121, 181, 241), late}},
		{"a tick at the start of maintenance", "timers run", []edit{ticking(121, 181, 241), late, under(maintenance)}},
		{"one tick made up", "", []edit{ticking(155, 181, 241), headless}},
		{"no tick made up", "timers run", []edit{ticking(181, 241), headless}},
		{"ticks without power", "", []edit{ticking(181, 241), powerLoss}},
		{"no tick after the power is back", "timers run", []edit{ticking(241), powerLoss}},
	} {
		if got := strings.Join(broken(edited(c.edits...)), ", "); got != c.want {
			t.Errorf("%s breaks %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAnUpgradeCanBeWorse(t *testing.T) {
	old := edited(failing(pages, 15, 0), doubling(timer, 9))
	if found := noWorseThan(old, edited(failing(posts, 17, 0), doubling(timer, 9))); len(found) > 0 {
		t.Errorf("the same harm counts as worse: %q", found)
	}
	for i, worse := range []edit{failing(pages, 30, 0), func(r *record) { r.visits[0].by = blog }} {
		if len(noWorseThan(old, edited(worse))) == 0 {
			t.Errorf("harm %d is not noticed", i)
		}
	}
}

func TestEveryDocumentedFailureHasACase(t *testing.T) {
	page, err := os.ReadFile("../../docs/trust/failures.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "\n| what fails |")
	table, _, _ = strings.Cut(table, "\n\n")
	unseen := documented()
	for _, line := range strings.Split(strings.TrimSpace(table), "\n")[2:] {
		row := strings.TrimSpace(strings.Split(line, "|")[1])
		if len(unseen[row]) == 0 {
			t.Errorf("the row %q has no case", row)
		}
		delete(unseen, row)
	}
	for row := range unseen {
		t.Errorf("the page has no row %q", row)
	}
}

func TestASeedRepeatsItsFault(t *testing.T) {
	different := map[string]bool{}
	for seed := range uint64(60) {
		name := seeded(seed).name
		if again := seeded(seed).name; again != name {
			t.Errorf("seed %d gives %s, and then %s", seed, name, again)
		}
		_, fault, _ := strings.Cut(name, "-")
		different[fault] = true
	}
	if len(different) < 55 {
		t.Errorf("60 seeds give only %d different faults", len(different))
	}
}
