package bubble

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// behaviour is what a program does. It is read from the environment:
//
//	BOOT=2s     is ready to answer after that long (300 ms)
//	MODE=crash  ends with code 3 when it should be ready
//	MODE=sick   answers 500 for ever
//	MODE=fades  answers for 20 s, then 500
//	MODE=deaf   ignores SIGTERM
type behaviour struct {
	boot time.Duration
	mode string
}

func behaviourOf(env map[string]string) behaviour {
	b := behaviour{boot: 300 * time.Millisecond, mode: env["MODE"]}
	if d, err := time.ParseDuration(env["BOOT"]); err == nil {
		b.boot = d
	}
	return b
}

// answer returns the error of a probe of a process of that age; "" means that the probe succeeds.
func (b behaviour) answer(age time.Duration) string {
	switch {
	case age < b.boot, b.mode == "crash":
		return "connection refused"
	case b.mode == "sick", b.mode == "fades" && age > 20*time.Second:
		return "answered 500 Internal Server Error"
	}
	return ""
}

// program is the main process of every container, and every command in one. "exit N" ends with code N, "hold FILE"
// keeps a file for as long as it runs, and "print NAME" prints a variable. "migrate N" comes before all that.
func program(ctx context.Context, p *fake.Process) int {
	env := map[string]string{}
	for _, e := range p.Env {
		name, value, _ := strings.Cut(e, "=")
		env[name] = value
	}
	if slices.Contains(p.Args, "npm") { // a script of package.json
		return 0
	}
	if at := slices.Index(p.Args, "migrate"); at >= 0 {
		if err := migrate(p, p.Args[at+1]); err != nil {
			fmt.Fprintln(p.Stderr, err)
			return 1
		}
	}
	if at := slices.Index(p.Args, "exit"); at >= 0 {
		code := 0
		fmt.Sscan(p.Args[at+1], &code)
		fmt.Fprintln(p.Stdout, strings.Join(p.Args[:at], " "), "leaves with", code)
		return code
	}
	if verdict, ok := strings.CutPrefix(strings.Join(p.Args, " "), "/app sh -c smoke "); ok { // the test of a pipeline
		return map[bool]int{false: 1}[env["VERSION"] == verdict]
	}
	if verdict, ok := strings.CutPrefix(strings.Join(p.Args, " "), "/app sh -ec seed "); ok { // the hook of a preview
		return map[bool]int{false: 7}[env["VERSION"] == verdict]
	}
	if at := slices.Index(p.Args, "hold"); at >= 0 {
		return hold(ctx, p, p.Args[at+1])
	}
	if at := slices.Index(p.Args, "print"); at >= 0 {
		fmt.Fprint(p.Stdout, env[p.Args[at+1]])
		return 0
	}
	if env["BUCKET_USER"] != "" && slices.Contains(p.Args, "bucket") {
		_ = migrate(p, "bucket") // its volume is never empty
	}
	script := p.Args[len(p.Args)-1]
	if verdict, ok := strings.CutPrefix(script, "release-"); ok { // the release command of a Procfile
		return map[bool]int{false: 1}[verdict == "succeeds"]
	}
	if strings.HasSuffix(script, "exec sh") {
		return shell(p, env)
	}
	if strings.Contains(script, "PGPASSWORD") || script == engines.Of("postgres").Tools().Adopt {
		return postgres(ctx, p, env, script)
	}
	if slices.Contains(p.Args, "listen_addresses=127.0.0.1") {
		markFilled(p)
	}
	b := behaviourOf(env)
	fmt.Fprintln(p.Stdout, "version", env["VERSION"])
	boot := time.NewTimer(b.boot)
	defer boot.Stop()
	for {
		select {
		case <-ctx.Done():
			return 0
		case <-boot.C:
			if b.mode == "crash" {
				fmt.Fprintln(p.Stderr, "panic: no database")
				return 3
			}
		case sig := <-p.Signals:
			if sig == syscall.SIGTERM && b.mode != "deaf" {
				return 0
			}
		}
	}
}

// markFilled writes a file into the data directory of a Postgres, because a generation that stays empty counts as
// missing.
func markFilled(p *fake.Process) {
	for _, m := range p.Mounts {
		if strings.HasPrefix(m.Target, "/var/lib/postgresql") {
			_ = os.WriteFile(m.Source+"/PG_VERSION", nil, 0o600)
		}
	}
}

// migrate brings the volume at /data to a version, which has one digit. It refuses data of a later one.
func migrate(p *fake.Process, version string) error {
	at := slices.IndexFunc(p.Mounts, func(m runtime.Mount) bool { return m.Target == "/data" })
	file := p.Mounts[at].Source + "/schema"
	if found, _ := os.ReadFile(file); string(found) > version {
		return fmt.Errorf("the data are of version %s", found)
	}
	return os.WriteFile(file, []byte(version), 0o600)
}

// postgres simulates the client programs of PostgreSQL, as the tools of the type call them.
func postgres(ctx context.Context, p *fake.Process, env map[string]string, script string) int {
	switch tools := engines.Of("postgres").Tools(); {
	case script == tools.Ready, script == tools.Obstacles, script == tools.Losses:
	case script == tools.Carry, script == tools.Adopt, script == tools.Logins:
	case strings.Contains(script, "read -r line"):
		return between(ctx, p, script)
	case strings.Contains(script, "exec pg_dump"), strings.Contains(script, "backup_database"):
		if script == tools.Backup {
			fmt.Fprint(p.Stdout, "-- Slipway dump 1 of a simulated database\n")
		}
		fmt.Fprintf(p.Stdout, "dump of %s at %s\n", env["POSTGRES_DB"], env["PGHOST"])
		select {
		case <-ctx.Done():
			return 1
		case <-time.After(10 * time.Second):
		}
		if script == tools.Backup {
			fmt.Fprint(p.Stdout, "-- 1 end: ")
		}
		fmt.Fprintln(p.Stdout, "complete")
	case strings.Contains(script, "exec psql"):
		fmt.Fprintf(p.Stdout, "psql at %s\n", env["PGHOST"])
	default:
		dump, err := io.ReadAll(p.Stdin)
		if err != nil || !strings.HasSuffix(string(dump), "complete\n") {
			fmt.Fprintln(p.Stderr, "the dump is not whole: its end is missing")
			return 1
		}
	}
	return 0
}

// lacksRow makes copies of databases lack a row.
var lacksRow atomic.Bool

// between simulates the commands that copy one database to another, and count the rows of both.
func between(ctx context.Context, p *fake.Process, script string) int {
	login, err := io.ReadAll(p.Stdin)
	if err != nil || !strings.Contains(string(login), "PGHOST=slipway-shop-database-") {
		fmt.Fprintf(p.Stderr, "no database is named: %q", login)
		return 1
	}
	if !strings.Contains(script, "exec pg_dump") {
		fmt.Fprintf(p.Stdout, "public.orders|3\npublic.users|20\n=\npublic.users|20\npublic.orders|%d\n",
			map[bool]int{true: 2, false: 3}[lacksRow.Load()])
		return 0
	}
	select {
	case <-ctx.Done():
		return 1
	case <-time.After(10 * time.Second):
		return 0
	}
}

// shell reads lines from a terminal: "exit N" ends it, and "print NAME" prints a variable.
func shell(p *fake.Process, env map[string]string) int {
	buf, line := make([]byte, 1<<10), ""
	for {
		fmt.Fprint(p.Stdout, "$ ")
		for !strings.HasSuffix(line, "\r") {
			n, err := p.Stdin.Read(buf)
			if err != nil {
				return 0
			}
			line += string(buf[:n])
			fmt.Fprint(p.Stdout, strings.ReplaceAll(string(buf[:n]), "\r", "\r\n"))
		}
		verb, word, _ := strings.Cut(strings.TrimSpace(line), " ")
		line = ""
		if verb == "exit" {
			code := 0
			fmt.Sscan(word, &code)
			return code
		}
		fmt.Fprintf(p.Stdout, "%s is %s\r\n", word, env[word])
	}
}

// hold creates a file, and removes it when it ends. It reads no input.
func hold(ctx context.Context, p *fake.Process, file string) int {
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		fmt.Fprintln(p.Stderr, err)
		return 1
	}
	defer os.Remove(file)
	fmt.Fprintln(p.Stdout, "version hold")
	<-ctx.Done()
	return 0
}

// router simulates the node's router. It serves one version of the table at a time. Processes that leave the table
// drain while they have open requests.
type router struct {
	mu       sync.Mutex
	table    api.RouteTable
	inFlight time.Duration // how long requests last
	draining map[api.ProcessID]time.Time
	moved    chan struct{} // closed and replaced when the status changes
	away     bool          // the router does not answer
	held     int           // requests that wait for a copy
}

func newRouter() *router {
	return &router{draining: map[api.ProcessID]time.Time{}, moved: make(chan struct{})}
}

func targets(t api.RouteTable) map[api.ProcessID]bool {
	out := map[api.ProcessID]bool{}
	for _, r := range t.Routes {
		for _, target := range r.Targets {
			out[target.Process] = true
		}
	}
	return out
}

// Apply swaps the table.
func (r *router) Apply(_ context.Context, t api.RouteTable) (api.RouterStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.away:
		return api.RouterStatus{}, api.Errorf(api.CodeUnavailable, "the router is away")
	case t.Version < r.table.Version:
		return api.RouterStatus{}, api.Errorf(api.CodeConflict, "table %d is older than %d", t.Version, r.table.Version)
	}
	now := targets(t)
	for id := range targets(r.table) {
		if !now[id] && r.inFlight > 0 {
			r.draining[id] = time.Now().Add(r.inFlight)
			time.AfterFunc(r.inFlight, r.tell)
		}
	}
	if r.table = t; len(now) > 0 {
		r.held = 0
	}
	r.tellLocked()
	return r.statusLocked(), nil
}

func (r *router) tell() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tellLocked()
}

func (r *router) tellLocked() {
	close(r.moved)
	r.moved = make(chan struct{})
}

func (r *router) statusLocked() api.RouterStatus {
	s := api.RouterStatus{Version: r.table.Version}
	for _, one := range r.table.Routes {
		if one.Wakes {
			s.Services = append(s.Services, api.ServiceRequests{Key: one.Key, Held: r.held})
		}
	}
	for id, until := range r.draining {
		if !time.Now().Before(until) {
			delete(r.draining, id)
			continue
		}
		s.Draining = append(s.Draining, api.DrainingTarget{Process: id, InFlight: 1})
	}
	return s
}

// Status returns what the router serves.
func (r *router) Status(context.Context) (api.RouterStatus, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.away {
		return api.RouterStatus{}, api.Errorf(api.CodeUnavailable, "the router is away")
	}
	return r.statusLocked(), nil
}

// Watch reports every change until ctx ends.
func (r *router) Watch(ctx context.Context, report func(api.RouterStatus)) error {
	for {
		r.mu.Lock()
		s, moved, away := r.statusLocked(), r.moved, r.away
		r.mu.Unlock()
		if away {
			return api.Errorf(api.CodeUnavailable, "the router is away")
		}
		report(s)
		select {
		case <-ctx.Done():
			return nil
		case <-moved:
		}
	}
}

// SetCertificate takes any certificate.
func (*router) SetCertificate(context.Context, string, []byte) error { return nil }

// leadsTo reports whether new requests can reach a process.
func (r *router) leadsTo(id api.ProcessID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.away && targets(r.table)[id]
}
