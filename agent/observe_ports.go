package agent

import (
	"context"
	"sync"
	"time"

	"slipway/agent/health"
	"slipway/api"
)

// portLooks are the pauses between the looks at the ports of a copy that has become healthy. They end when all is
// known.
var portLooks = []time.Duration{time.Second, time.Second, 3 * time.Second, 10 * time.Second, 45 * time.Second}

// watchPorts returns a function that passes the results of checks on, with what the ports of the process speak. The
// first look comes before the process is reported as healthy, so that the receipt of its deployment has it.
func (w *processObserver) watchPorts(
	ctx context.Context, wg *sync.WaitGroup, a *api.Assignment, addr string, report func(HealthStatus),
) func(HealthStatus) {
	asker := health.NewPortAsker(a, addr, func() []string { return w.sockets(ctx, a.Process) })
	if asker == nil {
		return report
	}
	var mu sync.Mutex // guards last, and orders the reports
	var last HealthStatus
	update := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
		report(last)
	}
	var first sync.Once
	return func(found HealthStatus) {
		update(func() {
			found.Ports = last.Ports
			if found.Health == api.HealthHealthy {
				first.Do(func() {
					found.Ports = asker.Look(ctx, 2*time.Second)
					wg.Go(func() {
						lookAgain(ctx, asker, found.Ports, func(ports health.Ports) { update(func() { last.Ports = ports }) })
					})
				})
			}
			last = found
		})
	}
}

// lookAgain looks at the ports until all is known, and tells each change.
func lookAgain(ctx context.Context, asker *health.PortAsker, known health.Ports, tell func(health.Ports)) {
	for _, pause := range portLooks {
		if asker.Done() {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if now := asker.Look(ctx, 20*time.Second); now != known && ctx.Err() == nil {
			known = now
			tell(now)
		}
	}
}

// sockets returns the addresses on which a process listens; none if it has ended.
func (w *processObserver) sockets(ctx context.Context, id api.ProcessID) (all []string) {
	if c, err := w.runtime.Inspect(ctx, id); err == nil && c.Pid > 0 {
		all, _ = health.Sockets(c.Pid)
	}
	return all
}
