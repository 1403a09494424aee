package containerd

import (
	"context"
	goruntime "runtime"
	"sync"
	"time"
)

// turns limits how many containers are created at once. So the first of many copies runs long before the last.
type turns struct {
	taken chan struct{}
	// longest is when a turn ends by itself. So a container that hangs, or whose volume is filled, delays no other.
	longest time.Duration
}

// turnsPerCPU leaves work for a processor while some containers wait for the disk or the kernel.
const turnsPerCPU = 8

func newTurns() turns {
	return turns{taken: make(chan struct{}, turnsPerCPU*goruntime.NumCPU()), longest: 2 * time.Second}
}

// take waits for a turn, which lasts until end is called.
func (t turns) take(ctx context.Context) (end func(), err error) {
	select {
	case t.taken <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	release := sync.OnceFunc(func() { <-t.taken })
	timer := time.AfterFunc(t.longest, release)
	return func() {
		timer.Stop()
		release()
	}, nil
}
