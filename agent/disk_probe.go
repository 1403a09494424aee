package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/condition"
	"slipway/runtime"
)

const (
	// stallAfter is how long a small write may take.
	stallAfter = 15 * time.Second
	// frozenAfter is how many such periods one write must last before nothing starts on the node. Until then the disk
	// may only be busy, so the node is just avoided.
	frozenAfter = 3
)

// diskWrites runs one test write at a time. Nothing can interrupt a write to a frozen disk, so it may outlast a test.
type diskWrites struct {
	mu      sync.Mutex
	current *diskWrite // nil while none is in progress
}

type diskWrite struct {
	began  time.Time
	stalls int // how many tests have given up waiting
	done   chan struct{}
	err    error // set before done is closed
}

// join returns the write in progress, or begins one.
func (d *diskWrites) join(write func() error, now time.Time) *diskWrite {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current != nil {
		return d.current
	}
	w := &diskWrite{began: now.UTC(), done: make(chan struct{})}
	d.current = w
	go func() {
		defer close(w.done)
		w.err = write()
		d.mu.Lock()
		defer d.mu.Unlock()
		d.current = nil
	}()
	return w
}

// stall counts a test that has waited in vain, and returns the condition.
func (d *diskWrites) stall(w *diskWrite) *api.NodeCondition {
	d.mu.Lock()
	defer d.mu.Unlock()
	effect := api.NodeEffectAvoid
	if w.stalls++; w.stalls >= frozenAfter {
		effect = api.NodeEffectUnusable
	}
	return &api.NodeCondition{Reason: condition.Stalled, Effect: effect, Message: "a small test write does not finish"}
}

// stalledSince returns when a stalled write began; zero if there is none.
func (d *diskWrites) stalledSince() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.current == nil || d.current.stalls == 0 {
		return time.Time{}
	}
	return d.current.began
}

func (a *Agent) testDisk(ctx context.Context) (*api.NodeCondition, error) {
	if a.cfg.Disks.Write == nil {
		return nil, nil
	}
	patient, cancel := runtime.WithPatience(ctx, stallAfter)
	defer cancel()
	w := a.writes.join(a.cfg.Disks.Write, a.now())
	select {
	case <-w.done:
		return diskCondition(w.err), nil
	case <-patient.Done():
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	return a.writes.stall(w), nil
}

// diskCondition returns what the error of a test write says about the disk. Errors that an app can cause, such as a
// lack of space or of file descriptors, say nothing. A full disk has its level.
func diskCondition(err error) *api.NodeCondition {
	is := func(target error) bool { return errors.Is(err, target) }
	c := &api.NodeCondition{Effect: api.NodeEffectUnusable}
	switch {
	case is(syscall.EROFS):
		c.Reason = condition.ReadOnly
	case slices.ContainsFunc([]error{syscall.EIO, syscall.EUCLEAN, syscall.EBADMSG, syscall.ENXIO, syscall.ENODEV}, is):
		c.Reason = condition.Failing
	default:
		return nil
	}
	c.Message = err.Error()
	return c
}

// writeToEach writes once to each file system of some directories, and returns the first error that is a disk's fault.
func writeToEach(dirs []string) error {
	const writable = 2 // W_OK
	for i, dir := range dirs {
		err := syscall.Access(dir, writable) // one mount of a file system can be read-only by itself
		if err == nil && !slices.ContainsFunc(dirs[:i], func(earlier string) bool { return sameDisk(earlier, dir) }) {
			err = writeThrough(dir)
		}
		if diskCondition(err) != nil {
			return fmt.Errorf("cannot write to %s: %w", dir, err)
		}
	}
	return nil
}

// writeThrough writes a byte to a file without a name, and waits for the disk.
func writeThrough(dir string) error {
	f, err := os.CreateTemp(dir, ".write")
	if err != nil {
		return err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return err
	}
	if _, err := f.Write([]byte{0}); err != nil {
		return err
	}
	return f.Sync()
}
