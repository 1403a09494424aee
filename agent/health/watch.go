package health

import (
	"context"
	"crypto/tls"
	"reflect"
	"sync"
	"time"

	"slipway/api"
)

// anyCertificate accepts any certificate, because the address belongs to the process, and nothing secret is sent.
func anyCertificate() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// Watch probes a process until ctx ends. It calls probed with the result of each probe, and report with each changed
// status. Calls of report never overlap.
func Watch(
	ctx context.Context, spec *api.ServiceSpec, in Container, addr string, started time.Time,
	probed func(api.ProbeResult), report func(Status),
) {
	spec = withImage(spec, in.Image)
	w := &watcher{tracker: NewTracker(spec, started), report: report}
	w.last = w.tracker.status
	var wg sync.WaitGroup
	for _, c := range checks(spec, in, addr) {
		wg.Go(func() { w.repeat(ctx, c, probed) })
	}
	if !Checked(spec) && !spec.ProvedByCommand() && sleep(ctx, time.Until(started.Add(unproved(spec)))) {
		w.mu.Lock()
		w.tracker.status.Health = api.HealthHealthy
		w.tell(w.tracker.current())
		w.mu.Unlock()
	}
	wg.Wait()
}

// unproved returns how long a process without a check must run before it is healthy. Servers do that waiting, unless
// they count on a check of the image, which only the node can see.
func unproved(spec *api.ServiceSpec) time.Duration {
	if spec.Health.Image && spec.Watch == 0 {
		return api.WatchDefault
	}
	return 0
}

// watcher combines the checks of one process.
type watcher struct {
	mu      sync.Mutex // guards all fields
	tracker *Tracker
	report  func(Status)
	last    Status
}

// repeat runs a check until ctx ends, or it is no longer needed.
func (w *watcher) repeat(ctx context.Context, c *check, probed func(api.ProbeResult)) {
	awaited := c.kind != KindLiveness // until its first success
	r := c.run(ctx, time.Now)
	for n := 0; ctx.Err() == nil; n++ {
		wait, done := time.Second, false
		if r.Kind != "" {
			awaited = awaited && r.Error != ""
			probed(r)
			w.mu.Lock()
			w.tell(w.tracker.Step(r))
			wait, done = w.tracker.Interval(c.kind, n), w.tracker.Done(c.kind)
			w.mu.Unlock()
		}
		if done {
			return
		}
		r = w.next(ctx, c, time.Now().Add(wait), awaited && r.Error == refused)
	}
}

// next returns the result of the probe that is due at a time. While the port of a new process is closed, it also
// probes before, which costs that process nothing. Of those probes only a success counts, so a process that takes
// long to start is found to be ready at once, and has as much time as its checks allow.
func (w *watcher) next(ctx context.Context, c *check, due time.Time, closed bool) api.ProbeResult {
	for closed {
		wait := max(closedPauseMin, time.Since(w.tracker.started)/closedPart)
		if wait >= time.Until(due) || !sleep(ctx, wait) {
			break
		}
		r := c.run(ctx, time.Now)
		if r.Error == "" {
			return r
		}
		closed = r.Error == refused
	}
	if !sleep(ctx, time.Until(due)) {
		return api.ProbeResult{}
	}
	return c.run(ctx, time.Now)
}

// tell reports a status that has news.
func (w *watcher) tell(v Status) {
	if changed(v, w.last) && !tooSoon(v, time.Since(w.tracker.started)) {
		w.last = v
		w.report(v)
	}
}

// sleep waits for a time, and returns false if ctx ends before.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return true
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// reportAfter is the age below which a process is not reported as not responding yet.
const reportAfter = time.Second

// outputEvery limits how often a new output of a failing command is reported. One with the time in it is always new.
const outputEvery = 30 * time.Second

// tooSoon reports whether a status only says that a process that has just started does not respond yet.
func tooSoon(v Status, age time.Duration) bool {
	return v.Health == api.HealthUnknown && v.StopReason == "" && age < reportAfter
}

// changed reports whether a status has new information. A repeated failure with the same message is not new.
func changed(a, b Status) bool {
	if a.Health != b.Health || a.StopReason != b.StopReason || (a.Probe == nil) != (b.Probe == nil) {
		return true
	}
	if a.Probe == nil {
		return false
	}
	x, y := *a.Probe, *b.Probe
	if x.Error == refused && x.Failures >= 2*y.Failures && x.At.Sub(y.At) >= outputEvery {
		return true // at growing intervals, a report renews the sockets and log lines of a process that starts slowly
	}
	if x.ByCommand() && x.At.Sub(y.At) < outputEvery {
		x.Error = y.Error
	}
	x.At, x.Took, x.Failures = y.At, y.Took, y.Failures
	return !reflect.DeepEqual(x, y)
}
