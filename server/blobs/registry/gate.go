package registry

import (
	"context"
	"sync"
	"time"
)

// gate admits either many writers or one sweep. Unlike with a sync.RWMutex, a waiting sweep does not block new
// writers, because one stalled upload must not block all others.
type gate struct {
	mu sync.Mutex

	writers int
	// queued counts writers that wait for a sweep to end. They go before the next sweep.
	queued int
	// idle is closed when there are no more writers, active or queued; nil if no sweep waits for that.
	idle chan struct{}
	// open is closed when the sweep ends; nil if there is none.
	open chan struct{}
	// began and ended are when the first write of the last series began, and when its last write ended.
	began, ended time.Time
}

// pushPause is the longest pause between two requests of one push. A series of writes ends with a longer one.
const pushPause = time.Minute

// writingSince returns when the present series of writes began; now if there is none.
func (g *gate) writingSince() time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.writingSinceLocked()
}

func (g *gate) writingSinceLocked() time.Time {
	if g.writers == 0 && time.Since(g.ended) > pushPause {
		return time.Now()
	}
	return g.began
}

// Enter waits until no sweep is running, and then counts the caller as a writer until Leave.
func (g *gate) Enter(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.open != nil {
		wait := g.open
		g.queued++
		g.mu.Unlock()
		select {
		case <-wait:
		case <-ctx.Done():
		}
		g.mu.Lock()
		g.queued--
		if err := context.Cause(ctx); err != nil {
			g.wakeSweepLocked()
			return err
		}
	}
	g.began = g.writingSinceLocked()
	g.writers++
	return nil
}

// Leave ends the write that began with Enter.
func (g *gate) Leave() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.writers--
	g.ended = time.Now()
	g.wakeSweepLocked()
}

func (g *gate) wakeSweepLocked() {
	if g.writers+g.queued == 0 && g.idle != nil {
		close(g.idle)
		g.idle = nil
	}
}

// CloseAll waits until there are no writers, and then blocks new ones until reopen is called.
func (g *gate) CloseAll(ctx context.Context) (reopen func(), err error) {
	for {
		g.mu.Lock()
		wait := g.open
		if wait == nil && g.writers+g.queued == 0 {
			open := make(chan struct{})
			g.open = open
			g.mu.Unlock()
			return func() {
				g.mu.Lock()
				defer g.mu.Unlock()
				g.open = nil
				close(open)
			}, nil
		}
		if wait == nil {
			if g.idle == nil {
				g.idle = make(chan struct{})
			}
			wait = g.idle
		}
		g.mu.Unlock()
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}
