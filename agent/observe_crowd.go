package agent

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"time"

	"slipway/agent/health"
	"slipway/api"
	"slipway/runtime"
)

// countMax limits the command that counts the connections of a database.
const countMax = 10 * time.Second

// watchCrowd returns a function that passes the results of checks on, with who has the connections of a full database.
func (w *processObserver) watchCrowd(
	ctx context.Context, wg *sync.WaitGroup, a *api.Assignment, report func(HealthStatus),
) func(HealthStatus) {
	if len(a.Connections) == 0 {
		return report
	}
	var mu sync.Mutex // guards last, and orders the reports
	var last HealthStatus
	wg.Go(func() {
		var watch health.CrowdWatch
		for tick := time.Tick(health.CrowdEvery); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			mu.Lock()
			healthy := last.Health == api.HealthHealthy
			mu.Unlock()
			var clients map[string]int
			if healthy {
				clients = w.clients(ctx, a)
			}
			crowd := watch.Look(time.Now(), clients, func() (int, int, error) { return w.connections(ctx, a) })
			mu.Lock()
			if crowd != last.Crowd {
				last.Crowd = crowd
				report(last)
			}
			mu.Unlock()
		}
	})
	return func(found HealthStatus) {
		mu.Lock()
		defer mu.Unlock()
		found.Crowd = last.Crowd
		last = found
		report(last)
	}
}

// clients counts the connections to the port of a process, by their addresses; none if it has ended.
func (w *processObserver) clients(ctx context.Context, a *api.Assignment) (all map[string]int) {
	if c, err := w.runtime.Inspect(ctx, a.Process); err == nil && c.Pid > 0 {
		all, _ = health.Clients(c.Pid, a.Spec.Port.Number)
	}
	return all
}

// connections asks a database how many connections it has, and how many it takes.
func (w *processObserver) connections(ctx context.Context, a *api.Assignment) (used, limit int, err error) {
	var said bytes.Buffer
	x := runtime.ExecSpec{Args: a.Connections, Streams: runtime.Streams{Stdout: &said}, Limit: countMax}
	code, err := w.runtime.Exec(ctx, a.Process, x)
	if err != nil {
		return 0, 0, err
	}
	if code == api.ExitFull {
		return 0, 0, health.ErrFull
	}
	_, err = fmt.Fscan(&said, &used, &limit)
	return used, limit, err
}
