package logdrains

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"slipway/api"
)

const (
	// storeEvery is how often a drain stores its places, and storeLines after how many lines it stores those of busy logs.
	// An agent that is killed repeats at most the lines since then.
	storeEvery = time.Second
	storeLines = 4000
	// slowAfter is how long a batch may take before the drain calls the target slow.
	slowAfter = 10 * time.Second
	// idleMax limits the sleep of a drain that has nothing to send.
	idleMax = 100 * time.Millisecond
	// requestEvery is how long a drain collects lines for a request, unless there are enough for a whole batch.
	requestEvery = time.Second
)

// drain sends lines to one target. Only its own goroutine uses it, except for the fields below mu.
type drain struct {
	api.DrainAssignment
	node    string
	reader  string // its name in logs
	target  target
	catalog *catalog
	log     *slog.Logger

	pace    Pace
	queue   queue
	seen    int // version of the catalog
	sources map[string][]*source
	groups  []*group // the same sources, by service
	turn    int      // the group that was read last
	flight  []sent   // lines that may not have arrived, oldest first
	flying  int      // how many
	stored  time.Time
	due     time.Time     // when to read the next batch
	fresh   int           // lines that were sent since
	idle    time.Duration // how long it sleeps without lines

	mu     sync.Mutex
	counts api.DrainCounts // without Waiting
	began  time.Time       // when the batch that is being sent was started; zero if none is
	open   []*source       // what sources has
	queued int             // bytes in the queue
}

// sent is up to sentMax lines of one log that were sent after each other.
type sent struct {
	source *source
	last   uint64
	lines  int
}

const sentMax = 32

// newDrain returns a drain. Its readers' name contains the time when it was created: another drain with the same name
// must not continue where this one stopped.
func newDrain(a api.DrainAssignment, node string, c *catalog, log *slog.Logger) (*drain, error) {
	t, err := newTarget(a.Target)
	return &drain{
		DrainAssignment: a, node: node, reader: readerName(a), target: t, catalog: c, log: log.With("drain", a.Name),
		sources: map[string][]*source{},
	}, err
}

func readerName(a api.DrainAssignment) string {
	return fmt.Sprintf("%s-%d", a.Name, a.Created.UnixNano())
}

// run sends lines until ctx ends. Then it stores its places.
func (d *drain) run(ctx context.Context) {
	defer func() {
		d.target.Close()
		d.settle()
		d.store(1)
		d.closeSources(nil)
	}()
	for ctx.Err() == nil {
		now := time.Now()
		if broken(d.target) {
			d.apply(0, d.target.Send(ctx, nil), now)
		}
		if len(d.queue.lines) == 0 {
			d.discover(now)
			if !now.Before(d.due) {
				d.fill(now)
			}
		}
		if now.Sub(d.stored) > storeEvery {
			d.settle()
			d.store(1)
			d.finish(now)
			d.stored = now
		}
		if d.fresh >= storeLines {
			d.store(storeLines)
		}
		switch wait := d.pace.Until.Sub(now); {
		case len(d.queue.lines) == 0:
			d.idle = min(max(2*d.idle, pollMin), idleMax)
			d.sleep(ctx, d.idle)
		case wait > 0:
			d.sleep(ctx, min(wait, storeEvery))
		default:
			d.idle = 0
			d.send(ctx)
		}
	}
}

// broken reports whether the connection of a target has ended.
func broken(t target) bool {
	select {
	case <-t.Gone():
		return true
	default:
		return false
	}
}

// sleep waits, but not longer than the connection lasts.
func (d *drain) sleep(ctx context.Context, wait time.Duration) {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-d.target.Gone():
	case <-timer.C:
	}
}

// discover opens the logs of new processes, and forgets those that are deleted.
func (d *drain) discover(now time.Time) {
	logs, version, err := d.catalog.list(now)
	if err != nil {
		d.mu.Lock()
		d.counts.Problem = err.Error()
		d.mu.Unlock()
		return
	}
	if version == d.seen {
		return
	}
	d.seen = version
	d.closeSources(logs)
	for name, p := range logs {
		if _, known := d.sources[name]; known || !d.wants(p) {
			continue
		}
		list := []*source{}
		for _, log := range []string{"out", "system"} {
			l := p.logSource
			l.Node, l.System, l.StderrInfo = d.node, log == "system", d.Target.StderrInfo
			s, err := openSource(l, filepath.Join(p.dir, log), d.reader, d.Created)
			if err != nil {
				d.log.Warn("log not sent", "process", p.Process, "err", err)
			}
			if s != nil {
				s.store(d.reader, s.begin, d.log)
				list = append(list, s)
			}
		}
		d.sources[name] = list
	}
	d.finish(now)
}

// wants reports whether the drain sends the lines of a process.
func (d *drain) wants(p *process) bool {
	if p.rack {
		return d.Rack
	}
	return d.App == "" || p.App == d.App
}

// closeSources closes the logs that are not in keep.
func (d *drain) closeSources(keep map[string]*process) {
	for name, list := range d.sources {
		if keep[name] != nil {
			continue
		}
		for _, s := range list {
			_ = s.reader.Close()
		}
		delete(d.sources, name)
	}
}

// finish closes the logs that have ended and are sent.
func (d *drain) finish(now time.Time) {
	var open []*source
	for name, list := range d.sources {
		alone := len(list) == 1
		// Until the agent has closed its own log of a process, it may restart the process, whose output then continues.
		supervised := slices.ContainsFunc(list, func(s *source) bool { return s.System && s.reader.Seq() > 0 && !s.ended })
		d.sources[name] = slices.DeleteFunc(list, func(s *source) bool {
			if supervised || !s.complete(alone, now) {
				open = append(open, s)
				return false
			}
			s.store(d.reader, finished, d.log)
			_ = s.reader.Close()
			return true
		})
	}
	d.groups = groupsOf(open)
	d.mu.Lock()
	d.open = open
	d.mu.Unlock()
}

// fill reads lines from the services in turn, until the queue is full or no log has more.
func (d *drain) fill(now time.Time) {
	d.queue.reset()
	peek := func(s *source) bool {
		some, err := s.peek(now)
		if err != nil {
			d.log.Warn("log not read", "process", s.Process, "err", err)
		}
		if some && s.stored == unstored {
			s.store(d.reader, s.begin, d.log) // at once, so that the writer keeps what follows
		}
		return some
	}
	// Each batch begins with the service after the last one that had its turn.
	for idle := 0; idle < len(d.groups) && !d.queue.full(); {
		d.turn = (d.turn + 1) % len(d.groups)
		idle++
		if d.groups[d.turn].pull(&d.queue, peek) {
			idle = 0
		}
	}
	if len(d.queue.lines) > 0 && !d.queue.full() && makesRequests(d.target) {
		d.due = now.Add(requestEvery)
	}
	d.mu.Lock()
	d.queued = len(d.queue.text)
	d.mu.Unlock()
}

// makesRequests reports whether each batch is a request, which costs the same for one line as for many.
func makesRequests(t target) bool {
	switch t.(type) {
	case *web, *cloudWatch:
		return true
	}
	return false
}

// send sends the next batch.
func (d *drain) send(ctx context.Context) {
	n := len(d.queue.lines)
	if d.pace.Limit > 0 {
		n = min(n, d.pace.Limit)
	}
	began := time.Now()
	d.mu.Lock()
	d.began = began
	d.mu.Unlock()
	o := d.target.Send(ctx, d.queue.lines[:n])
	if ctx.Err() != nil && o.Verdict != batchAccepted {
		o.Problem = ""
		if o.Verdict != targetBroken {
			o = outcome{Verdict: sendAgain} // the agent is stopping; that is no answer
		}
	}
	d.apply(n, o, time.Now())
}

// apply does what follows from the outcome of the first n lines of the queue.
func (d *drain) apply(n int, o outcome, now time.Time) {
	pace, next := Next(d.pace, n, o, now, rand.Float64())
	if pace.Problem != "" && d.pace.Problem == "" {
		d.log.Warn("log drain has a problem", "problem", pace.Problem)
	}
	d.pace = pace
	sent, dropped := uint64(0), uint64(next.Refused)
	switch {
	case next.Rewind:
		unsettled := d.target.Unsettled()
		sent, dropped = d.take(n-min(n, unsettled), Decision{})
		d.land(unsettled - min(n, unsettled))
		d.rewind()
	case !next.All:
		sent, dropped = d.take(n, next)
		d.settle()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.began, d.queued = time.Time{}, len(d.queue.text)
	d.counts.Sent += sent
	d.counts.Dropped += dropped
	d.counts.Problem = pace.Problem
}

// take takes the first n lines out of the queue, except those that are sent again. It returns how many the target has
// got now for the first time, and how many it will never get.
func (d *drain) take(n int, next Decision) (fresh, dropped uint64) {
	again := next.Again
	q, kept := &d.queue, 0
	for i := range q.lines {
		if i >= n || len(again) > 0 && again[0] == i {
			if i < n {
				again = again[1:]
			}
			q.lines[kept], q.items[kept] = q.lines[i], q.items[i]
			kept++
			continue
		}
		item, seq := q.items[i], q.lines[i].Seq
		if item.fresh {
			fresh++
		}
		dropped += item.lost
		item.source.waits--
		item.source.sent(item.from, seq)
		d.fly(item.source, seq)
	}
	q.lines, q.items = q.lines[:kept], q.items[:kept]
	d.fresh += n
	refused := uint64(next.Refused)
	return fresh - min(fresh, refused), dropped + refused
}

// fly records a line that may not have arrived.
func (d *drain) fly(s *source, seq uint64) {
	d.flying++
	if n := len(d.flight); n > 0 && d.flight[n-1].source == s && d.flight[n-1].lines < sentMax {
		d.flight[n-1].last = seq
		d.flight[n-1].lines++
		return
	}
	d.flight = append(d.flight, sent{s, seq, 1})
}

// settle forgets the lines that have arrived.
func (d *drain) settle() { d.land(d.target.Unsettled()) }

// land forgets the lines that were sent, except the newest ones.
func (d *drain) land(except int) {
	n := 0
	for ; n < len(d.flight) && d.flying-d.flight[n].lines >= except; n++ {
		one := d.flight[n]
		one.source.arrived(one.last, one.lines)
		d.flying -= one.lines
	}
	if d.flight = d.flight[n:]; len(d.flight) == 0 {
		d.flight = nil
	}
}

// rewind goes back in all logs, to the first line that may not have arrived.
func (d *drain) rewind() {
	first := d.queue.places()
	for _, list := range d.sources {
		for _, s := range list {
			if err := s.rewind(s.place(first)); err != nil {
				d.log.Warn("log not read again", "process", s.Process, "err", err)
			}
		}
	}
	d.flight, d.flying = nil, 0
	d.queue.reset()
}

// store stores the places of the logs that have got on by so many lines. A place is before the lines that may not have
// arrived: the target may restart at the same time as the agent.
func (d *drain) store(least uint64) {
	first := d.queue.places()
	for _, list := range d.sources {
		for _, s := range list {
			if place := s.place(first); s.stored == unstored || place >= s.stored+least {
				s.store(d.reader, place, d.log)
			}
		}
	}
	d.fresh = 0
}

// status returns what the drain has done.
func (d *drain) status() api.DrainCounts {
	d.mu.Lock()
	c, began, open := d.counts, d.began, d.open
	c.Waiting = api.Bytes(d.queued)
	d.mu.Unlock()
	for _, s := range open {
		c.Waiting += api.Bytes(s.waiting())
	}
	if took := time.Since(began); !began.IsZero() && took > slowAfter {
		c.Problem = fmt.Sprintf("the target has not accepted log lines for %s", took.Round(time.Second))
	}
	return c
}
