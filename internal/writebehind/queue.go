// Package writebehind writes to a disk in the background, for callers that must go on when the disk hangs.
package writebehind

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// patience is how long callers wait for the disk before they go on without it.
const patience = 100 * time.Millisecond

// ErrPending means that a write has not ended yet. It continues in the background.
var ErrPending = errors.New("the disk has not finished the write yet")

// Queue runs writes one after the other. It keeps only the newest waiting write of each key, so its size is bounded
// however long the disk hangs. The zero value is ready to use, and has no goroutine while it is empty.
type Queue struct {
	mu      sync.Mutex
	waiting []*job
	last    *job      // the job at the end of the queue, also after it has run
	busy    time.Time // since when the queue has had work; zero while it has none
}

type job struct {
	key   string
	write func() error
	err   error
	done  chan struct{}
}

// Do queues a write and returns its error, or ErrPending if the disk takes longer than a moment. While the disk is
// already known to be late, Do does not wait at all.
func (q *Queue) Do(key string, write func() error) error {
	j, since := q.add(key, write)
	limit := time.NewTimer(patience - time.Since(since))
	defer limit.Stop()
	select {
	case <-j.done:
		return j.err
	case <-limit.C:
		return ErrPending
	}
}

// Go queues a write, and does not wait for it.
func (q *Queue) Go(key string, write func() error) { q.add(key, write) }

// Flush waits for all writes that are queued now, and returns the error of the last one.
func (q *Queue) Flush(ctx context.Context) error {
	q.mu.Lock()
	j := q.last
	q.mu.Unlock()
	if j == nil {
		return nil
	}
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ErrPending
	}
}

// Finish gives the queued writes a few seconds, for a program that is about to exit.
func (q *Queue) Finish() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = q.Flush(ctx) // nobody is left to try again
}

func (q *Queue) add(key string, write func() error) (j *job, busy time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if i := slices.IndexFunc(q.waiting, func(j *job) bool { return j.key == key }); i >= 0 {
		q.waiting[i].write = write
		return q.waiting[i], q.busy
	}
	q.last = &job{key: key, write: write, done: make(chan struct{})}
	q.waiting = append(q.waiting, q.last)
	if q.busy.IsZero() {
		q.busy = time.Now()
		go q.run()
	}
	return q.last, q.busy
}

func (q *Queue) run() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 {
		j := q.waiting[0]
		q.waiting = q.waiting[1:]
		q.mu.Unlock()
		j.err = j.write()
		j.write = nil // it may hold a large document
		q.mu.Lock()
		close(j.done)
	}
	q.busy = time.Time{}
}
