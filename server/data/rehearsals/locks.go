package rehearsals

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/server/data/helper"
	"slipway/server/panics"
)

// What locks block.
const (
	blocksAll    = "reads and writes"
	blocksWrites = "writes"
	blocksRows   = "writes to the rows that it changes"
)

// blocks has the modes of Postgres and of MySQL that make the queries of an app wait.
var blocks = map[string]string{
	"AccessExclusiveLock": blocksAll, "EXCLUSIVE": blocksAll, "SHARED_NO_READ_WRITE": blocksAll,
	"ExclusiveLock": blocksWrites, "ShareRowExclusiveLock": blocksWrites, "ShareLock": blocksWrites,
	"SHARED_NO_WRITE": blocksWrites, "SHARED_READ_ONLY": blocksWrites,
	"RowExclusiveLock": blocksRows, "SHARED_WRITE": blocksRows,
}

// held identifies a lock.
type held struct{ holder, table, mode string }

// longest finds the longest locks in the lines of Tools.Locks. The zero value has seen none.
type longest struct {
	// since has when the locks of the last look were first seen, and seen the same for the look in progress.
	since, seen map[held]float64
	byBlocks    map[string]api.Lock
	looks       int
}

// add reads a line. It ignores other output of the client.
func (l *longest) add(line []byte) {
	var at float64
	var h held
	fields := []any{&at, &h.holder, &h.table, &h.mode}
	if json.Unmarshal(line, &fields) != nil || len(fields) == 0 {
		return
	}
	if len(fields) == 1 {
		l.since, l.seen, l.looks = l.seen, nil, l.looks+1
		return
	}
	what := blocks[h.mode]
	if what == "" {
		return
	}
	first, known := l.since[h]
	if !known {
		first = at
	}
	if l.seen == nil {
		l.seen = map[held]float64{}
	}
	if l.byBlocks == nil {
		l.byBlocks = map[string]api.Lock{}
	}
	l.seen[h] = first
	lock := api.Lock{Table: h.table, Mode: h.mode, Blocks: what,
		Held: max(0, time.Duration((at-first)*float64(time.Second))).Round(time.Millisecond)}
	if before, ok := l.byBlocks[what]; !ok || lock.Held > before.Held {
		l.byBlocks[what] = lock
	}
}

// locks returns the longest lock for each thing that locks block, longest first.
func (l *longest) locks() []api.Lock {
	return slices.SortedFunc(maps.Values(l.byBlocks), func(a, b api.Lock) int {
		return cmp.Or(cmp.Compare(b.Held, a.Held), cmp.Compare(a.Blocks, b.Blocks))
	})
}

// firstLookMax is how long the hooks wait for the first look at the locks.
const firstLookMax = time.Minute

// watchLocks looks at the locks of a copy, and returns after the first look. end stops that, and records the result.
func (r *rehearsal) watchLocks(ctx context.Context, p *api.Process, script string) (end func(*api.RehearsalCopy)) {
	ctx, cancel := context.WithCancelCause(ctx)
	lines, w := io.Pipe()
	go func() { // ends with ctx
		err := panics.Catch(ctx, func() error { return helper.Shell(ctx, r.Agents, p, script, nil, w) })
		w.CloseWithError(cmp.Or(err, errors.New("the client has ended")))
	}()
	var found longest
	problem := panics.ErrRecovered // unless the reader gets to its end
	first, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		defer lines.Close()
		defer panics.Recover(ctx)
		scanner := bufio.NewScanner(lines)
		for scanner.Scan() {
			before := found.looks
			found.add(scanner.Bytes())
			if before == 0 && found.looks == 1 {
				close(first)
			}
		}
		problem = cmp.Or(context.Cause(ctx), scanner.Err())
	}()
	select {
	case <-first:
	case <-done:
	case <-time.After(firstLookMax):
		cancel(errors.New("the database did not answer"))
	}
	return func(c *api.RehearsalCopy) {
		cancel(errWatched)
		<-done
		if c.Locks, c.Watched = found.locks(), errors.Is(problem, errWatched); !c.Watched {
			c.Problem = problem.Error()
		}
	}
}

// errWatched ends the watch of locks that has lasted as long as the hooks.
var errWatched = errors.New("the hooks have ended")
