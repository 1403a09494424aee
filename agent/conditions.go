package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/runtime"
)

const (
	// probeSoon is the interval between tests unless they pass.
	probeSoon = 2 * time.Second
	// untestedMax is how long a condition stays while it cannot be tested. Some tests need a process, and an avoided
	// node might never get one again.
	untestedMax = 10 * time.Minute
	// restartAfter is how many tests in a row must find a part hung before it is restarted. The number doubles while
	// restarts do not help, so a daemon that is slow to start gets the time that it needs.
	restartAfter = 2
	// blameMax is how long nodeAtFault waits for its tests.
	blameMax = 3 * time.Second
)

// probe tests one part of the node. Conditions come only from probes, and never from failures of processes, so a bad
// app cannot make a node look sick.
type probe struct {
	part api.NodePart
	// test returns the fault of the part, nil if it works, or an error if the test cannot tell.
	test func(context.Context) (*api.NodeCondition, error)
	// every is the interval between tests while they pass. confirm is how long they must fail.
	every, confirm time.Duration
	// first is the delay before the first test, and again the interval unless they pass; 0 is probeSoon.
	first, again time.Duration
	// meanwhile runs for as long as the tests fail; may be nil.
	meanwhile func(context.Context)
}

// conditions has what the probes have found. The zero value is ready to use.
type conditions struct {
	tests runtime.Singleflight[*api.NodeCondition]

	mu    sync.Mutex
	parts map[api.NodePart]*api.NodeCondition // nil for a part that works; no entry before its first result
}

// test runs the test of a probe, or joins the one in progress.
func (c *conditions) test(ctx context.Context, p probe) (*api.NodeCondition, error) {
	return c.tests.Do(ctx, string(p.part), p.test)
}

func (c *conditions) of(part api.NodePart) *api.NodeCondition {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.parts[part]
}

// swap stores the condition of a part, and returns the one before.
func (c *conditions) swap(part api.NodePart, now *api.NodeCondition) (old *api.NodeCondition, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parts == nil {
		c.parts = map[api.NodePart]*api.NodeCondition{}
	}
	old, known = c.parts[part]
	c.parts[part] = now
	return old, known
}

// list returns the conditions for a heartbeat. A restarted agent does not call its node healthy before it has tested
// the engine and the disk.
func (c *conditions) list() *api.NodeConditions {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := api.NodeConditions{}
	for _, part := range slices.Sorted(maps.Keys(c.parts)) {
		if found := c.parts[part]; found != nil {
			all = append(all, *found)
			all[len(all)-1].Part = part
		}
	}
	_, engineTested := c.parts[api.NodeEngine]
	_, diskTested := c.parts[api.NodeDisk]
	if len(all) == 0 && !(engineTested && diskTested) {
		return nil
	}
	return &all
}

// setCondition records the condition of a part, nil if it works, and tells the servers if that is news.
func (a *Agent) setCondition(part api.NodePart, now *api.NodeCondition) {
	old, known := a.conditions.swap(part, now)
	same := old == now || old != nil && now != nil && old.Reason == now.Reason && old.Effect == now.Effect
	if !known || !same {
		keepNewest(a.moved, struct{}{})
	}
	if !same && now != nil {
		// The log may be on the disk that is frozen.
		go a.log.Error("this node has a fault", "part", part, "cause", now.Message, "see", "slipway status")
	}
}

// watchPart repeats the test of a probe until ctx ends.
func (a *Agent) watchPart(ctx context.Context, p probe) {
	p.again = cmp.Or(p.again, probeSoon)
	if p.first > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(p.first):
		}
	}
	for ctx.Err() == nil {
		began, wait := a.now(), p.every
		found, err := a.conditions.test(ctx, p)
		if found != nil {
			a.followFault(ctx, p, found, began)
		}
		if err != nil {
			wait = p.again
		} else if ctx.Err() == nil {
			a.setCondition(p.part, nil)
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
	}
}

// followFault reports a fault once it has lasted, and returns when it is over or ctx ends.
func (a *Agent) followFault(ctx context.Context, p probe, found *api.NodeCondition, began time.Time) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if p.meanwhile != nil {
		wg.Go(func() { p.meanwhile(ctx) })
	}
	hangs := hangCount{limit: restartAfter}
	for seen := a.now(); a.now().Sub(seen) < untestedMax; {
		if found != nil {
			if seen = a.now(); seen.Sub(began) >= p.confirm {
				a.setCondition(p.part, found)
			}
			// On a broken disk, a daemon that still does part of its work might not start again.
			if hangs.due(found.Reason == condition.Hung && a.conditions.of(api.NodeDisk) == nil) {
				a.restartPart(p.part)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(p.again):
		}
		var err error
		if found, err = a.conditions.test(ctx, p); found == nil && err == nil {
			return
		}
	}
}

// hangCount counts the tests in a row that have found a part hung.
type hangCount struct{ count, limit int }

// due takes the result of a test, and reports whether to restart the part.
func (h *hangCount) due(hung bool) bool {
	h.count++
	if !hung {
		h.count = 0
	}
	if h.count < h.limit {
		return false
	}
	*h = hangCount{limit: 2 * h.limit}
	return true
}

func (a *Agent) restartPart(part api.NodePart) {
	restart := a.cfg.Restart[part]
	if restart == nil {
		return
	}
	if err := restart(); err != nil {
		a.log.Error("hung daemon not restarted", "part", part, "err", err)
		return
	}
	a.log.Warn("hung daemon restarted", "part", part)
}

// nodeAtFault reports whether the engine or the disk is broken, so that a process that has just failed is not to blame.
// It tests both now, and reports a fault at once. If a test takes long, which a busy machine can cause too, the last
// result stands.
func (a *Agent) nodeAtFault(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, blameMax)
	defer cancel()
	var wg sync.WaitGroup
	for _, p := range a.vitalProbes() {
		wg.Go(func() {
			if found, _ := a.conditions.test(ctx, p); found != nil { // an error means that it cannot tell
				a.setCondition(p.part, found)
			}
		})
	}
	wg.Wait()
	return a.conditions.of(api.NodeEngine) != nil || a.conditions.of(api.NodeDisk) != nil
}
