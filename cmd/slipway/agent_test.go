package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/search"
	"slipway/cmd/slipway/commands"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/control"
	"slipway/server/secrets"
)

// join adds a node with the given memory.
func (a *fakeAgent) join(id api.NodeID, memory api.Bytes) {
	n := api.Node{ID: id, Name: "node" + string(id[1:]), Addr: "127.0.0.1", BootID: "1", Version: "test", Capacity: api.Amount{CPU: 4000, Memory: memory, Disk: 100 * api.GiB}}
	a.propose(context.Background(), state.RegisterNode{Node: n})
}

// fail marks a node as down.
func (a *fakeAgent) fail(id api.NodeID) {
	a.propose(context.Background(), state.SetNodeStatus{Node: id, Status: api.NodeDown, Reason: "silent for 30 s"})
}

// fakeAgent simulates the agents of all nodes. Processes are healthy at once, except those of a service called crash.
// While the agent holds, services called slow do not become healthy, and builds with the argument HOLD do not end. A
// one-off runs when somebody attaches to it, and does what its command says: "echo WORDS", "exit N", "cat", "hang",
// "vanish", "size", or "sh" for the tools of a database.
type fakeAgent struct {
	store   *raftstore.Store
	secrets *secrets.Box

	mu    sync.Mutex
	files map[string][]byte // what was copied in, by directory
	codes sync.Map          // api.ProcessID → exit code of a one-off
	holds atomic.Bool
	away  atomic.Bool // no stream can be opened
	// hooksFail makes before-promote hooks exit with 1.
	hooksFail atomic.Bool
	// How many commands hang, and how many logs are followed.
	hung, readers atomic.Int32
}

// hold sets whether the agent holds.
func (a *fakeAgent) hold(holds bool) {
	a.holds.Store(holds)
	a.wake()
}

// wake makes run look again, after a change that is not in the state.
func (a *fakeAgent) wake() {
	a.propose(context.Background(), state.AckRoutes{Node: "n1", Version: a.store.View().RoutesVersion()})
}

// run reports what the processes of the nodes do.
func (a *fakeAgent) run(ctx context.Context) {
	v := a.store.View()
	for {
		for n := range v.Nodes() {
			statuses := map[api.ProcessID]api.ProcessStatus{}
			for p := range v.ProcessesOn(n.ID) {
				if next, moved := a.next(v, p); moved {
					statuses[p.ID] = next
				}
			}
			if len(statuses) > 0 && n.Status == api.NodeReady {
				a.propose(ctx, state.Reporting(n.ID, statuses))
			}
			if n.Router && n.RoutesAcked < v.RoutesVersion() {
				a.propose(ctx, state.AckRoutes{Node: n.ID, Version: v.RoutesVersion()})
			}
		}
		a.restore(ctx, v)
		a.copyFiles(ctx, v)
		var err error
		if v, err = a.store.Next(ctx, v.Index()); err != nil {
			return
		}
	}
}

// restore takes the next step of each restore, as the leader would, but loads nothing.
func (a *fakeAgent) restore(ctx context.Context, v *state.View) {
	for r := range v.Restores() {
		app, _ := v.App(r.App)
		switch p, begun := v.Process(r.Restore.Process); {
		case r.RestoringFiles():
		case !begun:
			a.propose(ctx, state.FillVolume{Volume: r.ID, Generation: r.Restore.Into.Number, Process: api.Process{
				ID: api.NewIDs(v.Index()).Process(), App: r.App, Service: r.Service, Kind: api.KindRun, Release: app.Release,
				Run: &api.RunSpec{Restore: cmp.Or(r.Restore.Backup, api.NoBackup)},
			}})
		case r.Importing() && r.Archive == nil:
			a.propose(ctx, state.NoteArchive{App: r.App, Volume: r.ID, Archive: api.Archive{Unsupported: "it is simulated"}})
		case !p.Live():
			a.propose(ctx, state.EndRestore{App: r.App, Volume: r.ID, Generation: r.Restore.Into.Number})
		case p.Observed.State == api.StateRunning && p.Desired == api.DesiredRun:
			a.propose(ctx, state.StopProcess{Process: p.ID})
		}
	}
}

// discardedDumps begins imports without keeping their dumps.
type discardedDumps struct{ control.Backups }

func (discardedDumps) Add(_ context.Context, _ *api.VolumeRecord, _ string, dump io.Reader) (string, error) {
	_, err := io.Copy(io.Discard, dump)
	return "slipway backups restore big-db KBEFORE", err
}

func (discardedDumps) Import(
	_ context.Context, _ api.AppName, _ api.OperationID, dump io.Reader, begin func(api.Bytes) error,
) error {
	size, err := io.Copy(io.Discard, dump)
	if err != nil {
		return err
	}
	return begin(api.Bytes(size))
}

// backUp records two proved backups of the database of shop: KOLD as version 0.2 has made them, and then KNEW.
func (a *fakeAgent) backUp() {
	for _, b := range []api.Backup{{ID: "KOLD"}, {ID: "KNEW", Whole: true, Message: "database attic is left out"}} {
		b.App, b.Resource, b.Type, b.Created = "shop", "database", "postgres", time.Now()
		for _, b.Status = range []api.BackupStatus{api.BackupRunning, api.BackupProved} {
			a.propose(context.Background(), state.PutBackup{Backup: b})
			b.Digest = "sha256:" + string(b.ID)
		}
	}
}

func (a *fakeAgent) propose(ctx context.Context, cmd state.Command) {
	_, _ = a.store.Propose(ctx, state.Entry{At: time.Now(), Actor: "node/n1", Command: cmd}) // the next view shows whether it was applied
}

// next returns the next status of a process, and whether it has changed.
func (a *fakeAgent) next(v *state.View, p *api.Process) (api.ProcessStatus, bool) {
	o, now := p.Observed, time.Now()
	if p.Desired == api.DesiredStop {
		o.State, o.ExitCode, o.Finished = api.StateExited, 0, now
		return o, true
	}
	if j, ok := v.Job(p.Job()); ok {
		o.State, o.Started, o.Finished = api.StateExited, now, now
		if j.Spec.Name == "tool" {
			o.ExitCode, o.Message = 7, "exited with code 7"
		}
		return o, true
	}
	if code, ended := a.codes.Load(p.ID); ended {
		o.State, o.ExitCode, o.Finished = api.StateExited, code.(int), now
		if o.OOM = o.ExitCode == commands.KilledCode; o.OOM {
			o.Message = "killed for memory: the limit is 512 MiB"
		}
		return o, true
	}
	if p.Ready && p.Run != nil && p.Run.Hook == api.HookBefore {
		return a.hook(o), true
	}
	if o.State == api.StateRunning {
		return o, false
	}
	if o.Addr = "10.0.0.2"; o.Started.IsZero() {
		o.Started = now
	}
	switch {
	case a.holds.Load() && (p.Service == "slow" || p.Kind == api.KindBuild && a.argument(v, p, "HOLD")):
		moved := o.State != api.StateStarting
		o.State = api.StateStarting
		return o, moved
	case p.Kind == api.KindBuild:
		return a.built(v, p, o), true
	case p.Service == "crash":
		o.State, o.ExitCode, o.Finished, o.Health = api.StateExited, 3, now, api.HealthUnknown
		o.Message, o.Lines = "exited with code 3", api.TextsOf([]string{"boot", "panic: no database\x1b[31m"})
		o.Sockets = api.TextsOf([]string{"tcp 127.0.0.1:8080"})
		o.Probe = &api.ProbeResult{Kind: "health", Target: "GET http://10.0.0.2:3000/", Error: "connection refused", At: now, Failures: 2}
		return o, true
	}
	o.State, o.Health, o.Healthy = api.StateRunning, api.HealthHealthy, now
	return o, true
}

// hook ends a before-promote hook.
func (a *fakeAgent) hook(o api.ProcessStatus) api.ProcessStatus {
	o.State, o.Finished = api.StateExited, time.Now()
	if a.hooksFail.Load() {
		o.ExitCode, o.Message = 1, "exited with code 1"
		o.Lines = api.TextsOf([]string{"migrating", `error: column "title" already exists`})
	}
	return o
}

// argument reports whether a build was given an argument.
func (a *fakeAgent) argument(v *state.View, p *api.Process, name string) bool {
	b, ok := v.Build(p.Build)
	if !ok {
		return false
	}
	secrets, err := a.secrets.Build(b)
	return err == nil && secrets.Args[name] != ""
}

// built ends a build; the build argument FAIL makes it fail.
func (a *fakeAgent) built(v *state.View, p *api.Process, o api.ProcessStatus) api.ProcessStatus {
	b, ok := v.Build(p.Build)
	o.State, o.Finished = api.StateExited, time.Now()
	if !ok || a.argument(v, p, "FAIL") {
		o.ExitCode, o.Message = 1, "step 2/2 RUN make: exit code 2"
		return o
	}
	o.Images = map[api.ServiceName]api.Image{}
	for _, s := range b.Services {
		o.Images[s.Name] = api.Image{Repository: string(b.App), Digest: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(b.ID)))}
	}
	return o
}

// OpenStream answers as an agent would.
func (a *fakeAgent) OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (control.Stream, error) {
	if a.away.Load() {
		return nil, api.Errorf(api.CodeUnavailable, "node %s has no session with this server", node)
	}
	s := &fakeStream{ctx: ctx, down: make(chan *pb.Frame), up: make(chan *pb.Frame)}
	go func() {
		defer close(s.down)
		switch open.Kind {
		case "logs":
			a.logs(s, open)
		case "drains":
			a.drains(s, node, open)
		case "exec":
			if open.Command[0] == "hang" {
				a.hung.Add(1)
				defer a.hung.Add(-1)
			}
			if code := s.command(open.Command, open); code >= 0 {
				s.exit(code)
			}
		case "attach":
			a.attach(s, open)
		case "copy_in":
			tar := s.input()
			a.mu.Lock()
			a.files[open.Path] = tar
			a.mu.Unlock()
			s.exit(0)
		case "sync":
			tar := s.input()
			a.mu.Lock()
			a.files["synced"] = tar
			a.mu.Unlock()
			s.exit(0)
		case "compare": // the process has everything
			s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: s.input()}})
			s.exit(0)
		case "copy_out":
			a.mu.Lock()
			tar := a.files[open.Path[:strings.LastIndex(open.Path, "/")]]
			a.mu.Unlock()
			s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: tar}})
			s.exit(0)
		}
	}()
	return s, nil
}

// drains says that every node but n1 cannot reach the targets of drains for apps.
func (a *fakeAgent) drains(s *fakeStream, node api.NodeID, open *pb.Open) {
	test, err := pb.Unmarshal[string](open.Query)
	if err != nil {
		return
	}
	answer := map[string]api.DrainCounts{}
	for d := range a.store.View().Drains() {
		c := api.DrainCounts{Sent: 1200, Dropped: 3}
		if d.App != "" && node != "n1" {
			c = api.DrainCounts{Waiting: 5 * api.MiB, Problem: "connect to logs.example.com:6514: connection refused"}
		}
		if test == "" || test == d.Name {
			answer[d.Name] = c
		}
	}
	s.send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(answer)}})
}

// logs sends two lines of every process that was ever on the node.
func (a *fakeAgent) logs(s *fakeStream, open *pb.Open) {
	q, err := pb.Unmarshal[api.LogQuery](open.Query)
	if err != nil {
		return
	}
	if q.Kept {
		s.send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(api.LogsKept{Size: 3 * api.MiB})}})
		return
	}
	if q.Job != "" {
		if !q.Follow && len(q.After) == 0 {
			line := api.LogLine{At: time.Now(), Process: "ptask", Task: new(0), Stream: "stdout", Text: "one two", Seq: 1}
			if j, ok := a.store.View().Job(q.Job); ok && strings.HasPrefix(j.Key, "chatty") { // stands for a job whose first lines the node has not kept
				line.Seq = 5
			}
			all := []api.LogLine{line}
			if q.Exact {
				all[0].Text, all[0].Bytes = "", "one two\n"
				all = append(all, api.LogLine{Process: line.Process, Task: line.Task, Stream: "system", End: true})
			}
			s.send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(all)}})
		}
		s.exit(0)
		return
	}
	if q.Follow {
		a.readers.Add(1)
		defer a.readers.Add(-1)
	}
	v := a.store.View()
	told := map[api.ProcessID]bool{}
	for {
		for p := range v.ProcessesOfApp(q.App) {
			wanted := (q.Process == "" && p.Kind == api.KindService || q.Process == p.ID) && (q.Service == "" || q.Service == p.Service)
			if !wanted || told[p.ID] || p.Observed.Started.IsZero() {
				continue
			}
			told[p.ID] = true
			if !s.send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines(p, q))}}) {
				return
			}
		}
		p, ok := v.Process(q.Process)
		if !q.Follow || told[q.Process] && (!ok || !p.Live()) {
			s.exit(0)
			return
		}
		if v, err = a.store.Next(s.ctx, v.Index()); err != nil {
			return
		}
	}
}

func lines(p *api.Process, q api.LogQuery) []api.LogLine {
	texts := []string{"listening on 3000", "GET / \x1b[32m200\x1b[0m\a"}
	if p.Kind == api.KindBuild {
		texts = []string{"#1 [1/2] FROM base", "#2 [2/2] RUN make"}
	}
	out := []api.LogLine{}
	pattern, err := search.New(&q)
	if err != nil {
		return nil
	}
	for i, text := range texts {
		l := api.LogLine{
			At: p.Observed.Started.Add(time.Duration(i)), App: p.App, Service: p.Service, Process: p.ID,
			Stream: "stdout", Text: text, Seq: uint64(i + 1),
		}
		if pattern.Match([]byte(text)) && !l.At.Before(q.Since) && l.Seq > q.After[l.Log()].Seq {
			out = append(out, l)
		}
	}
	return out
}

// attach runs the command of a one-off.
func (a *fakeAgent) attach(s *fakeStream, open *pb.Open) {
	p, ok := a.store.View().Process(api.ProcessID(open.Process))
	if !ok {
		return
	}
	words, err := a.secrets.Command(p)
	if err != nil {
		return
	}
	code := s.command(words, &pb.Open{Tty: p.Run.TTY, Rows: uint32(p.Run.Rows), Cols: uint32(p.Run.Cols)})
	if code < 0 {
		return
	}
	a.codes.Store(p.ID, code)
	a.wake()
	s.exit(code)
}

// fakeStream is both ends of a stream.
type fakeStream struct {
	ctx      context.Context
	down, up chan *pb.Frame
}

// Send implements control.Stream.
func (s *fakeStream) Send(f *pb.Frame) error {
	select {
	case s.up <- f:
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// Recv implements control.Stream.
func (s *fakeStream) Recv() (*pb.Frame, error) {
	select {
	case f, ok := <-s.down:
		if !ok {
			return nil, io.EOF
		}
		return f, nil
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

func (s *fakeStream) send(f *pb.Frame) bool {
	select {
	case s.down <- f:
		return true
	case <-s.ctx.Done():
		return false
	}
}

func (s *fakeStream) exit(code int) {
	s.send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{Code: int32(code)}}})
}

// input reads all input.
func (s *fakeStream) input() []byte {
	var all bytes.Buffer
	for {
		select {
		case f := <-s.up:
			if f.GetStdinClose() {
				return all.Bytes()
			}
			all.Write(f.GetStdin())
		case <-s.ctx.Done():
			return nil
		}
	}
}

// command runs a simulated command and returns its exit code, or a negative number if it ends without one.
func (s *fakeStream) command(words []string, open *pb.Open) int {
	if len(words) == 0 {
		return 0
	}
	out := func(text string) { s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte(text)}}) }
	switch words[0] {
	case "echo":
		out(strings.Join(words[1:], " ") + "\n")
	case "cat":
		out(string(s.input()))
	case "hang":
		out("waiting\n")
		<-s.ctx.Done()
		return -1
	case "vanish":
		return -1
	case "sh":
		return s.database(words[len(words)-1])
	case "size":
		s.sizes(open)
	case "exit":
		s.send(&pb.Frame{Kind: &pb.Frame_Stderr{Stderr: []byte("leaving\n")}})
		code, _ := strconv.Atoi(words[1])
		return code
	default:
		out(fmt.Sprintf("%s: not found\n", words[0]))
		return 127
	}
	return 0
}

// database simulates the tools of postgres: an export writes a dump, and an import refuses one without its end. The
// server has two more databases.
func (s *fakeStream) database(script string) int {
	if strings.HasSuffix(script, "other_databases") {
		s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte("cable\nqueue\n")}})
		return 0
	}
	if strings.HasPrefix(script, "change=import\n") {
		s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte("the replication slot cdc is lost\n")}})
	}
	if strings.HasPrefix(script, "change=") {
		return 0
	}
	if strings.Contains(script, "exec pg_dump") || strings.Contains(script, "backup_database") {
		s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte("-- PostgreSQL database dump\n-- PostgreSQL database dump complete\n")}})
		return 0
	}
	if !strings.HasSuffix(string(s.input()), "dump complete\n") {
		s.send(&pb.Frame{Kind: &pb.Frame_Stderr{Stderr: []byte("the dump is not whole: its end is missing")}})
		return 1
	}
	return 0
}

// sizes prints the size of the terminal, at the start and when it changes, until the input is "q".
func (s *fakeStream) sizes(open *pb.Open) {
	out := func(format string, args ...any) {
		s.send(&pb.Frame{Kind: &pb.Frame_Stdout{Stdout: []byte(fmt.Sprintf(format, args...))}})
	}
	out("terminal %v %dx%d\r\n", open.GetTty(), open.GetRows(), open.GetCols())
	for {
		select {
		case f := <-s.up:
			if size := f.GetResize(); size != nil {
				out("now %dx%d\r\n", size.GetRows(), size.GetCols())
			}
			if len(f.GetStdin()) > 0 {
				out("key %q\r\n", f.GetStdin())
			}
			if string(f.GetStdin()) == "q" || f.GetStdinClose() {
				return
			}
		case <-s.ctx.Done():
			return
		}
	}
}
