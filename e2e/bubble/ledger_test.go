package bubble

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/runtime/fake"
)

// ledger plays the programs of an app that writes all the time, and knows what they have acknowledged.
//
// Each write is a line in a file of a volume, or a row: a line in a file of the database. A copy of uploads writes both
// twice a second, also while it shuts down. The command "write" is that of hooks, one-offs, timers and tasks. It works
// for workTime, and then writes both.
type ledger struct {
	mu         sync.Mutex
	containers map[api.ProcessID]*container
	lines      int
	acked      []entry
	users      []*container // that have run "write"
	// patient lets users wait for their database, as they must in a switch.
	patient bool
	// images are those of shop. A build makes them again in buildTakes, unless that is 0.
	images     map[api.ServiceName]api.Image
	buildTakes time.Duration
	// tagged is what an upgrade finds in the registry, unless it is nil. An empty image stands for an outage.
	tagged *api.Image
	// crashing is the reference of an image whose program exits at once.
	crashing string
	// dumpFailsAfter makes each dump fail, unless it is 0.
	dumpFailsAfter time.Duration
	// proofsTake is how long the load of each proof takes. With proofsFail, the server then refuses the dump.
	proofsTake time.Duration
	proofsFail bool
	// loginsTake is how long a database takes to change its logins. If it stops meanwhile, the change fails.
	loginsTake time.Duration
	// atAWS has the rows of shop's database at AWS.
	atAWS []string
}

// The times that the programs take.
const (
	writeEvery = 500 * time.Millisecond
	workTime   = 3 * time.Second
	dumpTime   = 2 * time.Second
	stopTime   = time.Second
)

// container is what the ledger knows about a process.
type container struct {
	*api.Assignment
	App          api.AppName // "shop" for otherName too
	node, addr   string
	dir          string // of its volume; "" for none
	began, ended time.Time
	stopping     bool
	memory       map[string]string // the files of a database without a volume
	role         role
}

// entry is an acknowledged write.
type entry struct {
	line     string
	row      bool
	at       time.Time
	by, into *container
}

func newLedger() *ledger { return &ledger{containers: map[api.ProcessID]*container{}} }

func (l *ledger) with(do func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	do()
}

// assign notes a process that is about to start, and returns its address.
func (l *ledger) assign(a *api.Assignment, node string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.containers[a.Process] == nil {
		n := len(l.containers)
		app := a.App
		if app == otherName {
			app = "shop"
		}
		l.containers[a.Process] = &container{Assignment: a, node: node, addr: fmt.Sprintf("10.1.%d.%d", n/250, 1+n%250),
			memory: map[string]string{}, App: app}
	}
	return l.containers[a.Process].addr
}

// isolated reports whether a database listens only on its loopback address.
func isolated(a *api.Assignment) bool {
	return a.Spec.Resource != "" && strings.Contains(strings.Join(a.Command, " "), "listen_addresses=127.0.0.1")
}

func (c *container) read(name string) string {
	if c.dir == "" {
		return c.memory[name]
	}
	text, _ := os.ReadFile(filepath.Join(c.dir, name)) // there may be none yet
	return string(text)
}

func (c *container) store(name, text string) bool {
	if c.dir == "" {
		c.memory[name] = text
		return true
	}
	return os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600) == nil
}

func (c *container) add(line string) bool {
	f, err := os.OpenFile(filepath.Join(c.dir, "ledger"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = fmt.Fprintln(f, line)
		f.Close()
	}
	return err == nil
}

func (c *container) runs() bool { return !c.began.IsZero() && c.ended.IsZero() && !c.stopping }

// program is the main process of every container, and every command in one.
func (l *ledger) program(ctx context.Context, p *fake.Process) int {
	l.mu.Lock()
	c := l.containers[p.Container]
	command := !c.began.IsZero()
	if !command {
		c.began = time.Now()
		for _, m := range p.Mounts {
			if len(c.Spec.Volumes) > 0 && m.Target == c.Spec.Volumes[0].Path {
				c.dir = m.Source
			}
		}
		c.takeStoredRole()
	}
	l.mu.Unlock()
	if command {
		return l.command(ctx, c, p)
	}
	defer l.with(func() { c.ended = time.Now() })
	switch {
	case slices.Contains(p.Args, "write"):
		return l.work(ctx, c, p)
	case c.Spec.DataName() == "uploads" && c.Kind == api.KindService:
		return l.serve(ctx, c, p)
	case c.Spec.Resource != "":
		awaitSignal(ctx, p, 0)
		l.with(func() { c.stopping = true })
		awaitSignal(ctx, &fake.Process{}, stopTime)
		return 0
	}
	return program(ctx, p)
}

// awaitSignal reports whether a process has got a signal, or was killed, within a time; 0 is no limit.
func awaitSignal(ctx context.Context, p *fake.Process, limit time.Duration) bool {
	var over <-chan time.Time
	if limit > 0 {
		over = time.After(limit)
	}
	select {
	case <-ctx.Done():
	case <-p.Signals:
	case <-over:
		return false
	}
	return true
}

// serve is a copy of uploads.
func (l *ledger) serve(ctx context.Context, c *container, p *fake.Process) int {
	for !awaitSignal(ctx, p, writeEvery) {
		l.writeFile(c)
		l.writeRow(c)
	}
	if !awaitSignal(ctx, &fake.Process{}, stopTime) { // a request in flight
		l.writeFile(c)
		l.writeRow(c)
	}
	return 0
}

// work is a user of the data. It fails without its database.
func (l *ledger) work(ctx context.Context, c *container, p *fake.Process) int {
	tries, took := 1, workTime
	l.with(func() {
		l.users = append(l.users, c)
		if l.patient {
			tries = 20
		}
	})
	if d, err := time.ParseDuration(p.Args[len(p.Args)-1]); err == nil {
		took = d
	}
	for range tries {
		switch {
		case awaitSignal(ctx, p, took):
			return 143
		case c.Env["BAD_NODE"] == c.node:
			return 1
		case c.Env["USUAL_URL"] == "", l.writeRow(c) && l.writeFile(c): // the first has no data
			return 0
		}
		took = writeEvery
	}
	fmt.Fprintln(p.Stderr, "no database takes the row")
	return 1
}

func (l *ledger) nextLine(kind string) string {
	l.lines++
	return fmt.Sprint(kind, l.lines)
}

func (l *ledger) writeFile(by *container) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := l.nextLine("file")
	if by.dir == "" || !by.add(line) {
		return false
	}
	l.acked = append(l.acked, entry{line, false, time.Now(), by, by})
	return true
}

// writeRow writes to each database that would take a row, so that two of them at a time show as a loss.
func (l *ledger) writeRow(by *container) (acked bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(by.Env["USUAL_URL"], awsHost) {
		line := l.nextLine("row")
		l.atAWS = append(l.atAWS, line)
		l.acked = append(l.acked, entry{line, true, time.Now(), by, by})
		return true
	}
	for _, db := range l.containers {
		if !by.reaches(db) || !db.runs() || !db.takes(by.Env["USUAL_URL"]) {
			continue
		}
		line := l.nextLine("row")
		if l.commit(db, line) {
			l.acked, acked = append(l.acked, entry{line, true, time.Now(), by, db}), true
		}
	}
	return acked
}

// takes reports whether a process is a database that lets a client with a URL write.
func (c *container) takes(url string) bool {
	if c.Spec.Resource == "" || c.Kind == api.KindRun || c.role.standby || isolated(c.Assignment) {
		return false
	}
	for line := range strings.Lines(cmp.Or(c.read("logins"), c.Env["POSTGRES_PASSWORD"])) {
		if strings.Contains(url, ":"+strings.Fields(line)[0]+"@") {
			return true
		}
	}
	return false
}

// The lines around the rows of a dump.
const (
	dumpHead = "-- Slipway dump abc of postgres\n-- abc database app\n-- abc contents\n" +
		"-- Data for Name: t; Type: TABLE DATA; Schema: public; Owner: -\nCOPY public.t (n) FROM stdin;\n"
	dumpEnd = "\\.\n-- abc end: complete\n"
)

// refusesProof plays the load of a dump, if a process is that of a proof.
func (l *ledger) refusesProof(ctx context.Context, c *container, p *fake.Process) (fails bool) {
	if c.Run == nil || c.Run.Backup == "" {
		return false
	}
	var takes time.Duration
	l.with(func() { takes, fails = l.proofsTake, l.proofsFail })
	if takes > 0 {
		awaitSignal(ctx, p, takes)
	}
	return fails
}

// command plays the tools of Postgres.
func (l *ledger) command(ctx context.Context, c *container, p *fake.Process) int {
	tools, script := engines.Of("postgres").Tools(), p.Args[len(p.Args)-1]
	var rows string
	copies, counts := tools.Between(true)
	if strings.HasSuffix(script, tools.Import) { // after the variables that say how to import
		return l.importRows(ctx, c, p)
	}
	switch script {
	case copies, counts:
		return l.copyToAWS(ctx, c, p, script == copies)
	case tools.Ready, tools.Extensions, tools.Available, tools.Obstacles, tools.Carry, tools.Adopt:
	case tools.Losses: // it has no unlogged tables and no replication slots
	case tools.Backup:
		var failsAfter time.Duration
		l.with(func() { failsAfter = l.dumpFailsAfter })
		if failsAfter > 0 {
			awaitSignal(ctx, p, failsAfter)
			fmt.Fprintln(p.Stderr, "the disk is broken")
			return 1
		}
		l.with(func() { rows = c.read("ledger") })
		if awaitSignal(ctx, p, dumpTime) {
			return 1
		}
		fallthrough
	case tools.Schema:
		fmt.Fprint(p.Stdout, dumpHead, rows, dumpEnd)
	case tools.Replace, tools.Rehearse:
		dump, _ := io.ReadAll(p.Stdin) // an error leaves it without its end
		rows, whole := strings.CutSuffix(strings.TrimPrefix(string(dump), dumpHead), dumpEnd)
		if !whole || c.Run == nil && awaitSignal(ctx, p, dumpTime) { // proofs and rehearsals take no time
			return 1
		}
		if l.refusesProof(ctx, c, p) {
			return engine.ExitRefused
		}
		l.with(func() { c.store("ledger", rows) })
	case tools.Logins:
		logins, err := io.ReadAll(p.Stdin)
		if err != nil || l.stopsDuringLogins(ctx, c, p) {
			return 1
		}
		l.with(func() {
			c.store("logins", string(logins))
			l.replicate(c)
		})
	default:
		return l.order(c, p, script)
	}
	return 0
}
