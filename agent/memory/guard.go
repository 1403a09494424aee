package memory

import (
	"context"
	"log/slog"
	"time"

	"slipway/api"
	"slipway/internal/condition"
)

const (
	// The Guard looks again before processes that grow by growthMax a second can reach the floor, within these bounds.
	growthMax        = 2 * api.GiB
	lookMin, lookMax = 50 * time.Millisecond, 2 * time.Second
	// dyingMax is how long the Guard waits for the memory of a victim before it picks the next.
	dyingMax = time.Second
	// lowAfter is how long memory must be low before the node says so. calmAfter is how long a condition outlasts its
	// cause, so that it does not come and go with each restart of a growing app.
	lowAfter, calmAfter = 30 * time.Second, 2 * time.Minute
	// Each new list of users is an entry in the Raft log. These are the least intervals with and without kills.
	describeKills, describeEvery = 5 * time.Second, 10 * time.Minute
)

// Guard watches the memory of a node, and kills processes before it runs out.
type Guard struct {
	// Capacity is the memory that the node has for its processes.
	Capacity api.Bytes
	Measure  func() (Level, error)
	Users    func(context.Context) []User
	Evict    func(User) error
	// LimitGrowth is that of runtime.Evictor.
	LimitGrowth func(more api.Bytes) error
	// Report receives each change of the node's condition; nil means that the shortage is over.
	Report func(*api.NodeCondition)
	// Kills signals that a process was killed because the node ran out, which the kernel may have done.
	Kills <-chan struct{}
	Log   *slog.Logger

	limitFails bool
	reported   api.Reason
	reportedAt time.Time
	ample      time.Time // when memory was last not low
	low        time.Time // when it was last low for longer than lowAfter
	ranOut     time.Time
}

// Run watches until ctx ends.
func (g *Guard) Run(ctx context.Context) {
	defer g.limit(0) // nobody would raise it when memory becomes free
	g.ample = time.Now()
	for warned := false; ; {
		wait := lookMax
		if l, err := g.Measure(); err == nil {
			wait = g.look(ctx, l)
		} else if !warned {
			g.Log.Warn("memory not measured; only the kernel will kill processes if it runs out", "err", err)
			warned = true
		}
		select {
		case <-ctx.Done():
			return
		case <-g.Kills:
			g.ranOut = time.Now()
		case <-time.After(wait):
		}
	}
}

// look acts on one measurement, and returns the time until the next.
func (g *Guard) look(ctx context.Context, l Level) time.Duration {
	if l.Available >= l.floor() {
		g.limit(l.Available - l.floor()/2)
		g.report(l, func() []User { return g.Users(ctx) })
		seconds := float64(l.Available-l.floor()) / float64(growthMax)
		return min(max(time.Duration(seconds*float64(time.Second)), lookMin), lookMax)
	}
	users := g.Users(ctx)
	killed := l.Available+swappable(l, users) < l.floor() && g.evictOne(users)
	g.report(l, func() []User { return users })
	if !killed {
		return dyingMax // measuring all users is too costly to repeat at once
	}
	g.awaitRelief(l)
	return 0
}

// limit has the kernel hold the containers back, so that the rack has memory left however fast they grow.
func (g *Guard) limit(more api.Bytes) {
	err := g.LimitGrowth(more)
	if err != nil && !g.limitFails {
		g.Log.Warn("the total memory of containers is not limited", "err", err)
	}
	g.limitFails = err != nil
}

// swappable returns how much memory the kernel can free by swapping. Builds may use swap, but containers may not.
func swappable(l Level, users []User) (size api.Bytes) {
	for _, u := range users {
		if u.Class == Build {
			size += u.Used
		}
	}
	return min(size, l.FreeSwap)
}

// evictOne kills the first victim that can be killed, and reports whether there was one.
func (g *Guard) evictOne(users []User) bool {
	for _, u := range victims(users, g.Capacity) {
		err := g.Evict(u)
		if err == nil {
			g.ranOut = time.Now()
			g.Log.Warn("process killed because the node is out of memory", "name", u.Name, "process", u.ID, "used", u.Used)
			return true
		}
		g.Log.Warn("process not killed although the node is out of memory", "name", u.Name, "err", err)
	}
	return false
}

// awaitRelief waits for the memory of a victim, unless others take the rest in the meantime.
func (g *Guard) awaitRelief(before Level) {
	for range dyingMax / lookMin {
		time.Sleep(lookMin)
		if l, err := g.Measure(); err != nil || l.Available >= l.floor() || l.Available < before.Available/2 {
			return
		}
	}
}

// report passes the condition on if it has changed, or if its list of users is outdated.
func (g *Guard) report(l Level, users func() []User) {
	reason := g.reason(l, time.Now())
	outdated := g.ranOut.Sub(g.reportedAt) > describeKills || time.Since(g.reportedAt) > describeEvery
	if reason == g.reported && (reason == "" || !outdated) {
		return
	}
	g.reported = reason
	g.reportedAt = time.Now()
	if reason == "" {
		g.Report(nil)
		return
	}
	g.Report(&api.NodeCondition{Reason: reason, Effect: api.NodeEffectAvoid, Message: describe(l, users())})
}

// reason records a measurement, and returns the reason of the node's condition; "" for none.
func (g *Guard) reason(l Level, now time.Time) api.Reason {
	if l.Available >= 2*l.floor() {
		g.ample = now
	} else if now.Sub(g.ample) >= lowAfter {
		g.low = now
	}
	switch {
	case now.Sub(g.ranOut) < calmAfter:
		return condition.Exhausted
	case now.Sub(g.low) < calmAfter:
		return condition.Low
	}
	return ""
}
