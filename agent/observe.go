package agent

import (
	"context"
	"sync"
	"time"

	"slipway/agent/health"
	"slipway/agent/logs"
	"slipway/api"
	"slipway/internal/crashlog"
	"slipway/internal/engines"
	"slipway/internal/isolation"
	"slipway/runtime"
)

// evidenceLines is how many log lines explain a failure.
const (
	evidenceLines = 20
	// unattachedMax is how long an attached run may continue with nobody attached.
	unattachedMax = time.Minute
)

// processObserver is the observer of the supervisors. It uses probes, logs and the kernel's data about a process.
type processObserver struct {
	runtime runtime.Runtime
	logs    *logs.Store
	// recordProbe receives the result of every probe.
	recordProbe func(api.ProbeResult)
	// metrics keeps what processes have of their own; nil keeps nothing. node is the name of the node.
	metrics scrapeStore
	app     func(api.AppName) isolation.App // has the quota of series; may be nil
	node    string

	mu       sync.Mutex
	attached map[api.ProcessID]int // sessions per attached run
}

var _ observer = (*processObserver)(nil)

func newProcessObserver(r runtime.Runtime, l *logs.Store) *processObserver {
	return &processObserver{runtime: r, logs: l, recordProbe: func(api.ProbeResult) {}, attached: map[api.ProcessID]int{}}
}

// Watch probes a process until ctx ends. It also ends an attached run when nobody has been attached for too long.
func (w *processObserver) Watch(
	ctx context.Context, a *api.Assignment, addr string, started time.Time, report func(HealthStatus),
) {
	var wg sync.WaitGroup
	if a.Run != nil && a.Run.Attached {
		wg.Go(func() { w.watchAttached(ctx, a.Process, report) })
	}
	if a.Spec.Metrics != nil && a.Kind == api.KindService && w.metrics != nil {
		wg.Go(func() { w.scrapeMetrics(ctx, a, addr) })
	}
	if in, ok := w.container(ctx, a); ok {
		ports := w.watchPorts(ctx, &wg, a, addr, w.watchLimits(ctx, &wg, a, addr, report))
		health.Watch(ctx, &a.Spec, in, addr, started, w.recordProbe, func(v health.Status) {
			ports(HealthStatus{Health: v.Health, Probe: v.Probe, StopReason: v.StopReason})
		})
	}
	wg.Wait()
}

// container returns what checks by command need. It waits until the engine says whether the image has a check, and
// returns false if ctx ends before.
func (w *processObserver) container(ctx context.Context, a *api.Assignment) (health.Container, bool) {
	in := health.Container{Commands: a.Moments, Exec: func(ctx context.Context, x runtime.ExecSpec) (int, error) {
		return w.runtime.Exec(ctx, a.Process, x)
	}}
	in.Written = a.Written
	if g := engines.Of(a.Spec.Resource).Greeting; g != nil && g.Instead != nil {
		in.Greeting = g.Instead(a.Env)
	}
	for a.Spec.Health.Image {
		if image, err := w.runtime.Image(ctx, a.Image.Ref()); err == nil {
			in.Image = image.Health
			break
		}
		select {
		case <-ctx.Done():
			return in, false
		case <-time.After(retryDelay):
		}
	}
	return in, true
}

func (w *processObserver) watchAttached(ctx context.Context, id api.ProcessID, report func(HealthStatus)) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	alone := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		w.mu.Lock()
		if w.attached[id] > 0 {
			alone = time.Now()
		}
		w.mu.Unlock()
		if time.Since(alone) > unattachedMax {
			report(HealthStatus{Health: api.HealthHealthy, StopReason: "nobody was attached for " + unattachedMax.String()})
			return
		}
	}
}

// attach counts a session of an attached run; the returned function ends it.
func (w *processObserver) attach(id api.ProcessID) (leave func()) {
	w.mu.Lock()
	w.attached[id]++
	w.mu.Unlock()
	return func() {
		w.mu.Lock()
		if w.attached[id]--; w.attached[id] == 0 {
			delete(w.attached, id)
		}
		w.mu.Unlock()
	}
}

// Evidence collects what explains a failure. What cannot be read is left out: evidence is optional.
func (w *processObserver) Evidence(ctx context.Context, a *api.Assignment, last bool) Evidence {
	c, err := w.runtime.Inspect(ctx, a.Process)
	if last && w.runtime.EndOutput(ctx, a.Process) == nil {
		w.logs.WaitComplete(ctx, a.Process)
	}
	ev := Evidence{Lines: w.LastLines(a)}
	if err != nil {
		return ev
	}
	ev.PeakMemory = c.PeakMemory
	if c.Pid > 0 {
		ev.Sockets, _ = health.Sockets(c.Pid) // a process that has just ended has no sockets
	}
	return ev
}

// LastLines returns the end of a process's log, with the error message if a long stack trace follows it.
func (w *processObserver) LastLines(a *api.Assignment) []string {
	if a.Spec.Resource != "" { // the servers read what the rack's scripts print there, so nothing may be omitted
		return w.logs.Tail(a.Process, evidenceLines)
	}
	return crashlog.Excerpt(w.logs.Tail(a.Process, crashlog.SearchLines))
}

// Note writes a line of the platform's own into the log of the process.
func (w *processObserver) Note(id api.ProcessID, text string) { w.logs.WriteSystem(id, text) }
