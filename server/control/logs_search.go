package control

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/search"
	"slipway/raftstore/state"
	"slipway/server/panics"
)

const (
	// rememberedFor is how long the state knows where a process was after its end. For older lines, all nodes are asked.
	rememberedFor = 10 * time.Minute
	// clockMargin is how far the clock of a node may be behind without hiding the first lines of a new app.
	clockMargin = time.Minute
	// openMax is how long a node may take to open its log.
	openMax = 10 * time.Second
)

var processID = regexp.MustCompile(`^p[a-z]{10}(-init)?$`)

// checkLogQuery checks what a client asks for. It also limits it to lines since the app was created: another one with
// the same name may have been there before, for other people.
func checkLogQuery(v *state.View, a *api.App, q *api.LogQuery) error {
	if _, err := search.New(q); err != nil {
		return err
	}
	if q.Process != "" {
		if _, err := findProcess(v, a, string(q.Process)); err != nil {
			if _, other := v.Process(q.Process); other || !processID.MatchString(string(q.Process)) {
				return err
			}
			q.Follow = false // it is gone, and only its lines are left
		}
	}
	if q.Job != "" {
		j, err := findJob(v, a, string(q.Job))
		if err != nil {
			return err
		}
		q.Job = j.ID
	}
	if q.Service != "" {
		q.Service = api.ServiceName(serviceName(v, a, string(q.Service)))
		if _, _, err := findService(v, a, string(q.Service)); err != nil && !hadService(v, a.Name, string(q.Service)) {
			return err
		}
	}
	q.App = a.Name
	notBefore(q, a.Created.Add(-clockMargin))
	return nil
}

// notBefore limits a query to the lines since a time.
func notBefore(q *api.LogQuery, first time.Time) {
	if q.Since.Before(first) {
		q.Since = first
	}
	maps.DeleteFunc(q.After, func(_ string, m api.LogMark) bool { return m.At.Before(first) })
}

// hadService reports whether an earlier release had a service, whose lines may still be there.
func hadService(v *state.View, app api.AppName, name string) bool {
	for r := range v.Releases(app) {
		if _, err := releaseService(r, name); err == nil {
			return true
		}
	}
	return false
}

// logNodes returns the nodes that may have lines for a query, sorted. live are those that may get new ones.
func logNodes(v *state.View, q api.LogQuery, now time.Time) (all, live []api.NodeID) {
	seen := map[api.NodeID]bool{}
	if q.App == "" {
		all = Machines(v)
		return all, all
	}
	if j, ok := v.Job(q.Job); ok {
		return jobNodes(v, j)
	}
	for p := range v.ProcessesOfApp(q.App) {
		if p.Node != "" && (q.Service == "" || q.Service == p.Service) && (q.Process == "" || q.Process == p.ID) {
			seen[p.Node] = true
		}
	}
	if q.Process == "" && logsRequests(v, q) {
		for n := range v.Nodes() {
			if n.Router && n.Status == api.NodeReady {
				seen[n.ID] = true
			}
		}
	}
	live = slices.Sorted(maps.Keys(seen))
	if q.Process != "" && len(live) > 0 || q.Process == "" && now.Sub(q.Since) < rememberedFor {
		return live, live
	}
	for n := range v.Nodes() {
		seen[n.ID] = true
	}
	return slices.Sorted(maps.Keys(seen)), live
}

// jobNodes is logNodes for a job. No record says where its tasks ran.
func jobNodes(v *state.View, j *state.Job) (all, live []api.NodeID) {
	for p := range v.TasksOf(j) {
		live = append(live, p.Node)
	}
	for n := range v.Nodes() {
		if !n.Outdated() && n.Pool == j.Runs.PoolName() {
			all = append(all, n.ID)
		}
	}
	slices.Sort(live)
	return all, slices.Compact(live)
}

// logsRequests reports whether routers log the requests for the services of a query. Any node may get some.
// They always log failed and slow ones, but those are not worth a lasting stream to every node.
func logsRequests(v *state.View, q api.LogQuery) bool {
	a, ok := v.App(q.App)
	if !ok {
		return false
	}
	release := v.TargetRelease(a)
	for s := range v.Services(q.App) {
		spec, ok := v.Spec(release, s.Key.Service)
		logged := ok && (spec.HTTP != nil && spec.HTTP.Log != "" || !q.Follow && spec.Resource == "" && spec.Reached())
		if logged && (q.Service == "" || q.Service == s.Key.Service) {
			return true
		}
	}
	return false
}

// openLogs opens the logs of nodes at the same time, and waits for the first lines of each. For a node that does not
// answer, it sends a line that says so.
func (s *Server) openLogs(
	ctx context.Context, q api.LogQuery, nodes []api.NodeID, send sendLines,
) ([]*logStream, error) {
	open, errs := make([]*logStream, len(nodes)), make([]error, len(nodes))
	var opening sync.WaitGroup
	for i, node := range nodes {
		opening.Go(func() {
			defer panics.Recover(ctx)
			if open[i], errs[i] = s.openLog(ctx, node, q); errs[i] == nil {
				errs[i] = open[i].next()
			}
		})
	}
	opening.Wait()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for i, err := range errs {
		if err == nil {
			continue
		}
		open[i] = nil
		if !errors.Is(err, io.EOF) {
			if err := send(s.missing(q.App, nodes[i], err)); err != nil {
				return nil, err
			}
		}
	}
	return slices.DeleteFunc(open, func(l *logStream) bool { return l == nil }), nil
}

// before orders streams by their next line.
func (l *logStream) before(o *logStream) int {
	return cmp.Or(l.lines[0].At.Compare(o.lines[0].At), cmp.Compare(l.node, o.node))
}
