package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/search"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/releases"
)

// retryAfter is the pause before the server asks a node again that did not answer.
const retryAfter = 200 * time.Millisecond

// logSession serves the logs of an app.
func (s *Server) logSession(stream sessionStream, open *pb.Open) error {
	ctx := stream.Context()
	q := api.LogQuery{}
	if len(open.Query) > 0 {
		var err error
		if q, err = pb.Unmarshal[api.LogQuery](open.Query); err != nil {
			return err
		}
	}
	q.Service = cmp.Or(q.Service, api.ServiceName(open.Service))
	q.Process = cmp.Or(q.Process, api.ProcessID(open.Process))
	if open.App == "" && s.cfg.Callers.IsAdmin(ctx) {
		return s.rackLogs(stream, q)
	}
	v, a, err := s.readApp(ctx, open.App)
	if err != nil {
		return err
	}
	if err := checkLogQuery(v, a, &q); err != nil {
		return err
	}
	if _, limited := s.limitedToken(ctx, v); limited { // the margin could have the last lines of another app
		notBefore(&q, a.NameSince())
	}
	if q.Kept {
		return stream.Send(&pb.Frame{Kind: &pb.Frame_Answer{Answer: pb.Marshal(s.logsKept(ctx, v, a))}})
	}
	return s.sendLogs(stream, v, q)
}

// rackLogs sends what the servers, agents and routers log.
func (s *Server) rackLogs(stream sessionStream, q api.LogQuery) error {
	if _, err := search.New(&q); err != nil {
		return err
	}
	q.App, q.Process, q.Release, q.Kept = "", "", "", false
	v, err := s.read(stream.Context())
	if err != nil {
		return err
	}
	return s.sendLogs(stream, v, q)
}

func (s *Server) sendLogs(stream sessionStream, v *state.View, q api.LogQuery) error {
	ctx, read := stream.Context(), s.readLogs
	if q.Filter != "" && q.App != "" && !s.cfg.Callers.CanExec(ctx, q.App) {
		read = s.searchShownText
	}
	if err := read(ctx, v, q, linesToClient(stream)); err != nil {
		return err
	}
	return stream.Send(exitFrame(0))
}

// readLogs sends the lines of a query. With Follow, it ends only with the job that the query names, or with an error.
func (s *Server) readLogs(ctx context.Context, v *state.View, q api.LogQuery, send sendLines) error {
	if !q.Follow {
		nodes, _ := logNodes(v, q, s.cfg.Now())
		return s.history(ctx, q, nodes, send)
	}
	follow := logFollow{query: q, send: send}
	if q.Job != "" {
		follow.ended = func(v *state.View) bool {
			j, ok := v.Job(q.Job)
			return !ok || j.Status.Ended()
		}
	}
	return s.followLogs(ctx, follow)
}

// linesToOutput turns log lines back into the output of the process.
func linesToOutput(to frameSender) sendLines {
	return func(lines []api.LogLine) error {
		for _, l := range lines {
			text := l.Output()
			f := &pb.Frame{Kind: &pb.Frame_Stdout{Stdout: text}}
			switch l.Stream {
			case "system":
				continue
			case "stderr":
				f = &pb.Frame{Kind: &pb.Frame_Stderr{Stderr: text}}
			}
			if err := to.Send(f); err != nil {
				return err
			}
		}
		return nil
	}
}

// logStream is the log of one node.
type logStream struct {
	node   api.NodeID
	stream Stream
	lines  []api.LogLine // received, not yet sent
}

func (s *Server) openLog(ctx context.Context, node api.NodeID, q api.LogQuery) (*logStream, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(openMax, func() { cancel(fmt.Errorf("it took more than %s", openMax)) })
	defer late.Stop()
	stream, err := s.cfg.Agents.OpenStream(ctx, node, &pb.Open{
		Kind: kindLogs, App: string(q.App), Process: string(q.Process), Service: string(q.Service), Query: pb.Marshal(q),
	})
	if err != nil {
		return nil, err
	}
	return &logStream{node: node, stream: stream}, nil
}

// next receives frames until there are lines. It returns io.EOF after the last.
func (l *logStream) next() error {
	for len(l.lines) == 0 {
		f, err := l.stream.Recv()
		switch {
		case err != nil:
			return err
		case f.GetExit() != nil:
			return io.EOF
		case f.GetFailure() != nil:
			return f.GetFailure().Err()
		case f.GetLines() != nil:
			if l.lines, err = pb.Unmarshal[[]api.LogLine](f.GetLines()); err != nil {
				return err
			}
		}
	}
	return nil
}

// history sends the lines that nodes have for a query, merged by time. It keeps one batch per node in memory. For a
// node that does not answer, it sends a line that says so.
func (s *Server) history(ctx context.Context, q api.LogQuery, nodes []api.NodeID, send sendLines) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	open, err := s.openLogs(ctx, q, nodes, send)
	if err != nil {
		return err
	}
	for len(open) > 0 {
		first := slices.MinFunc(open, (*logStream).before)
		batch := first.lines
		if len(open) > 1 {
			batch = batch[:1]
		}
		if err := send(batch); err != nil {
			return err
		}
		if first.lines = first.lines[len(batch):]; len(first.lines) > 0 {
			continue
		}
		if err := first.next(); err != nil {
			open = slices.DeleteFunc(open, func(l *logStream) bool { return l == first })
			if !errors.Is(err, io.EOF) {
				if err := send(s.missing(q.App, first.node, err)); err != nil {
					return err
				}
			}
		}
	}
	return ctx.Err()
}

// missing returns the line that is sent in place of logs that cannot be read.
func (s *Server) missing(app api.AppName, node api.NodeID, err error) []api.LogLine {
	return []api.LogLine{{
		At: s.cfg.Now(), App: app, Stream: "system",
		Text: fmt.Sprintf("the logs of node %s cannot be read now: %v", node, pb.FromError(err)),
	}}
}

// buildLog sends the log of a build.
func (s *Server) buildLog(ctx context.Context, q api.LogQuery, build api.BuildID, send func(*pb.Frame) error) error {
	lines := linesToClient(sender(send))
	if !q.Follow {
		nodes, _ := logNodes(s.cfg.Store.View(), q, s.cfg.Now())
		return s.history(ctx, q, nodes, lines)
	}
	for {
		err := s.followLogs(ctx, logFollow{query: q, send: lines, ended: func(v *state.View) bool {
			b, ok := v.Build(build)
			return !ok || b.Status.Ended() || b.Process != q.Process
		}})
		v := s.cfg.Store.View()
		b, ok := v.Build(build)
		if !ok || b.Process == q.Process || ctx.Err() != nil {
			return err
		}
		// Its node has failed, and the build starts again.
		if b, err = s.waitBuildStarted(ctx, v, b, lines); err != nil {
			return err
		}
		q.Process = b.Process
	}
}

// neverRan reports whether a process has ended before any node tried it, so that no node has a log of it.
func neverRan(p *api.Process) bool { return p.Node == "" && !p.Live() && p.Attempt == 0 }

// logFollow describes a client that follows logs.
type logFollow struct {
	query api.LogQuery
	send  sendLines
	// ended reports that nothing writes to the log any more. If it is nil, there can always be more.
	ended func(*state.View) bool
}

// batch is what the reader of a node passes on. done marks its last one.
type batch struct {
	node  api.NodeID
	lines []api.LogLine
	err   error
	done  bool
}

// followLogs sends lines as they arrive, from every node that has processes of the query. It adds nodes that get such
// processes later, and continues broken streams from where they stopped. When nothing writes any more, it reads what
// is left to the end.
func (s *Server) followLogs(ctx context.Context, f logFollow) error {
	reading, cancel := context.WithCancel(ctx)
	var readers sync.WaitGroup
	defer readers.Wait()
	defer cancel()

	views, batches := make(chan *state.View), make(chan batch)
	v := s.cfg.Store.View()
	readers.Go(func() {
		defer panics.Recover(ctx)
		s.watch(reading, v.Index(), views)
	})

	t := newTail(f)
	tick := time.NewTicker(retryAfter)
	defer tick.Stop()
	for {
		if f.ended != nil && f.ended(v) {
			cancel()
			nodes, _ := logNodes(v, f.query, s.cfg.Now())
			return s.rest(ctx, t, nodes)
		}
		for _, node := range t.toOpen(v, s.cfg.Now()) {
			t.open[node] = true
			q := t.from(node)
			readers.Go(func() {
				defer panics.Recover(ctx)
				s.readLog(reading, node, q, batches)
			})
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case next, ok := <-views:
			if !ok {
				return api.Errorf(api.CodeUnavailable, "the server is stopping")
			}
			v = next
			if err := s.checkStillOwn(ctx, v, f.query.App); err != nil {
				return err
			}
		case b := <-batches:
			if err := t.take(s, b); err != nil {
				return err
			}
		case <-tick.C:
			t.retry()
		}
	}
}

// checkStillOwn returns an error if the name of a followed app has gone to one that the caller does not reach.
func (s *Server) checkStillOwn(ctx context.Context, v *state.View, name api.AppName) error {
	if a, ok := v.App(name); ok && !s.reaches(ctx, v, a) {
		return api.Errorf(api.CodeDenied, "your token does not reach app %q any more; ask an admin for one that does", name)
	}
	return nil
}

// rest sends the lines of nodes that were not sent yet.
func (s *Server) rest(ctx context.Context, t *tail, nodes []api.NodeID) error {
	for _, node := range nodes {
		q := t.from(node)
		q.Follow = false
		if err := s.history(ctx, q, []api.NodeID{node}, t.follow.send); err != nil {
			return err
		}
	}
	return nil
}

// watch passes on every new view, until ctx ends or the store closes.
func (s *Server) watch(ctx context.Context, after uint64, views chan<- *state.View) {
	defer close(views)
	for {
		v, err := s.cfg.Store.Next(ctx, after)
		if err != nil {
			return
		}
		after = v.Index()
		select {
		case views <- v:
		case <-ctx.Done():
			return
		}
	}
}

// readLog passes on the lines of one node until its stream ends.
func (s *Server) readLog(ctx context.Context, node api.NodeID, q api.LogQuery, to chan<- batch) {
	hand := func(b batch) bool {
		select {
		case to <- b:
			return true
		case <-ctx.Done():
			return false
		}
	}
	l, err := s.openLog(ctx, node, q)
	for err == nil {
		if err = l.next(); err == nil {
			if !hand(batch{node: node, lines: l.lines}) {
				return
			}
			l.lines = nil
		}
	}
	hand(batch{node: node, err: err, done: true})
}

// tail records how far a client has followed the logs of each node.
type tail struct {
	follow logFollow
	last   map[api.NodeID]map[string]api.LogMark // position of the last line of each log
	open   map[api.NodeID]bool                   // being read
	wait   map[api.NodeID]bool                   // stream broke; opened again at the next tick
	over   map[api.NodeID]bool                   // read to the end
	past   map[api.NodeID]bool                   // has no processes now, so it is read only once
	warned map[api.NodeID]bool                   // the client was told that the stream broke
}

func newTail(f logFollow) *tail {
	return &tail{
		follow: f, last: map[api.NodeID]map[string]api.LogMark{}, open: map[api.NodeID]bool{}, wait: map[api.NodeID]bool{},
		over: map[api.NodeID]bool{}, past: map[api.NodeID]bool{}, warned: map[api.NodeID]bool{},
	}
}

// from returns the query for the lines of a node that were not sent yet.
func (t *tail) from(node api.NodeID) api.LogQuery {
	q := t.follow.query
	q.After = maps.Clone(q.After) // what the client has already
	if q.After == nil {
		q.After = map[string]api.LogMark{}
	}
	maps.Copy(q.After, t.last[node])
	q.Follow = !t.past[node]
	return q
}

// toOpen returns the nodes that should be read and are not.
func (t *tail) toOpen(v *state.View, now time.Time) []api.NodeID {
	all, live := logNodes(v, t.follow.query, now)
	return slices.DeleteFunc(all, func(n api.NodeID) bool {
		if t.open[n] || t.wait[n] {
			return true
		}
		_, lives := slices.BinarySearch(live, n)
		if t.past[n] && lives { // it has got its first process
			delete(t.over, n)
		}
		t.past[n] = !lives
		return t.over[n]
	})
}

// take handles a batch from a reader.
func (t *tail) take(s *Server, b batch) error {
	if len(b.lines) > 0 {
		t.mark(b)
		delete(t.warned, b.node)
		return t.follow.send(b.lines)
	}
	delete(t.open, b.node)
	if errors.Is(b.err, io.EOF) && (t.follow.query.Process != "" || t.past[b.node]) {
		t.over[b.node] = true
		return nil
	}
	t.wait[b.node] = true
	if t.warned[b.node] || errors.Is(b.err, io.EOF) {
		return nil
	}
	t.warned[b.node] = true
	return t.follow.send(s.missing(t.follow.query.App, b.node, b.err))
}

// mark records how far each log was read. One position per node is not enough: its logs are merged, but a line of one
// log can arrive after a newer line of another.
func (t *tail) mark(b batch) {
	if t.last[b.node] == nil {
		t.last[b.node] = map[string]api.LogMark{}
	}
	for i := range b.lines {
		if l := &b.lines[i]; l.Dropped == 0 && !l.End {
			t.last[b.node][l.Log()] = api.LogMark{At: l.At, Seq: l.Seq}
		}
	}
}

// retry allows broken streams to be opened again.
func (t *tail) retry() { clear(t.wait) }

// WatchBuild sends the log of a build. With follow, it continues until the build has ended.
func (s *Server) WatchBuild(r *pb.WatchBuildRequest, stream grpc.ServerStreamingServer[pb.Frame]) error {
	ctx := stream.Context()
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return err
	}
	b, err := releases.FindBuild(v, a, r.GetBuild())
	if err != nil {
		return err
	}
	if r.GetFollow() {
		if b, err = s.waitBuildStarted(ctx, v, b, linesToClient(sender(stream.Send))); err != nil {
			return err
		}
	}
	if p, known := s.cfg.Store.View().Process(b.Process); b.Process != "" && (!known || !neverRan(p)) {
		q := api.LogQuery{App: a.Name, Process: b.Process, Follow: r.GetFollow() && !b.Status.Ended(), Previous: true}
		if err := s.buildLog(ctx, q, b.ID, stream.Send); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	if r.GetFollow() {
		if b, err = s.waitBuild(ctx, b.ID, func(b *api.Build) bool { return b.Status.Ended() }); err != nil {
			return err
		}
	}
	last, err := s.buildNotes(b)
	if err == nil && len(last) > 0 {
		err = linesToClient(sender(stream.Send))(last)
	}
	if err != nil {
		return err
	}
	code := int32(0)
	if b.Status == api.BuildFailed {
		code = 1
	}
	return stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{Code: code}}})
}
