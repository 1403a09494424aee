package logs

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/search"
	"slipway/runtime/logfmt"
)

// Limits and intervals of a reader.
const (
	batchMax      = 256     // lines in one batch
	batchBytesMax = 1 << 20 // of their texts; JSON can make six times as much of them
	pollEvery     = 30 * time.Millisecond
	scanEvery     = 250 * time.Millisecond // for logs of new processes
)

// Read sends the lines that match a query in batches, oldest first. With q.Follow, it continues with new lines until
// ctx ends, also from processes that start meanwhile.
func (s *Store) Read(ctx context.Context, q api.LogQuery, send func([]api.LogLine) error) error {
	pattern, err := search.New(&q)
	if err != nil {
		return err
	}
	if q.Filter == "" {
		q.Near = 0 // every line matches
	}
	r := &reading{store: s, query: q, pattern: pattern, open: map[string]*source{}, send: send}
	defer r.close()
	if err := r.scan(ctx); err != nil {
		return err
	}
	if err := r.deliver(ctx); err != nil || !q.Follow {
		return err
	}
	poll, scanned := time.NewTicker(pollEvery), time.Now()
	defer poll.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-poll.C:
		}
		if time.Since(scanned) > scanEvery {
			scanned = time.Now()
			if err := r.scan(ctx); err != nil {
				return err
			}
		}
		if err := r.deliver(ctx); err != nil {
			return err
		}
	}
}

// reading is the state of one call of Read.
type reading struct {
	store   *Store
	query   api.LogQuery
	pattern *search.Pattern
	open    map[string]*source
	send    func([]api.LogLine) error
}

func (r *reading) close() {
	for _, s := range r.open {
		s.reader.Close()
	}
}

// scan opens the matching logs that are not open yet.
func (r *reading) scan(ctx context.Context) error {
	list, err := r.store.matching(r.query)
	if err != nil {
		return err
	}
	for _, p := range list {
		for _, name := range []string{"out", "system"} {
			dir := filepath.Join(r.store.root, string(p.ID), name)
			if r.open[dir] != nil {
				continue
			}
			src := &source{process: p, system: name == "system", reader: logfmt.NewReader(dir), search: r.pattern}
			src.exact = r.query.Exact && r.query.Filter == "" && !src.system
			if err := src.start(ctx, &r.query, dir); err != nil {
				return errors.Join(err, src.reader.Close())
			}
			r.open[dir] = src
		}
	}
	return nil
}

// deliver sends all available lines, merged by time.
func (r *reading) deliver(ctx context.Context) error {
	var active []*source
	for _, s := range r.open {
		if err := s.advance(ctx, &r.query); err != nil {
			return err
		}
		if len(s.ready) > 0 {
			active = append(active, s)
		}
	}
	var batch []api.LogLine
	size := 0
	for len(active) > 0 && ctx.Err() == nil {
		first := slices.MinFunc(active, func(a, b *source) int { return a.ready[0].At.Compare(b.ready[0].At) })
		batch = append(batch, first.ready[0])
		size += len(first.ready[0].Text) + len(first.ready[0].Bytes)
		first.ready = first.ready[1:]
		if err := first.advance(ctx, &r.query); err != nil {
			return err
		}
		if len(first.ready) == 0 {
			active = slices.DeleteFunc(active, func(s *source) bool { return s == first })
		}
		if len(batch) == batchMax || size >= batchBytesMax {
			if err := r.send(batch); err != nil {
				return err
			}
			batch, size = nil, 0
		}
	}
	if len(batch) > 0 {
		return r.send(batch)
	}
	return ctx.Err()
}
