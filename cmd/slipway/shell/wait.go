package shell

import (
	"context"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pools"
	"slipway/internal/waiting"
)

// Work describes what a command waits for. Every wait for the rack goes through Await or Follow, which give up by the
// rule of package waiting.
type Work struct {
	// What names it: "deployment D…".
	What string
	// Then says what becomes of it if the command stops waiting: see Continues. Cancel is the command that cancels it,
	// without "slipway"; "" if there is none.
	Then, Cancel string
	// Nodes returns the IDs or names of the nodes that must all be up. If it is nil, any one node will do.
	Nodes func(context.Context) []string
	// Blocked says why the work cannot proceed until somebody changes something; "" if it can. It may be nil.
	Blocked func() string
	// StuckMax, unless it is 0, shortens the wait for blocked work that no reboot and no pool can help.
	StuckMax time.Duration
	// Say prints an obstacle. If it is nil, Await prints to standard error, and Follow leaves that to the stream.
	Say func(text string)
}

// Continues returns Work.Then for work that the rack finishes by itself. follow is a command without "slipway".
func Continues(noun, follow string) string {
	return fmt.Sprintf("the %s continues; follow it with: slipway %s", noun, follow)
}

// NoNodes is Work.Nodes for work that needs no node, or has a short limit of its own.
func NoNodes(context.Context) []string { return nil }

// Await calls look until that is done or fails. It outlasts an election or a reboot of the server, and says so.
func (s *Shell) Await(ctx context.Context, w *Work, every time.Duration, look func() (done bool, err error)) error {
	watch, ended := s.watch(w), false
	if watch.say == nil {
		watch.say = func(text string) { fmt.Fprintln(s.Err, text) }
	}
	err := client.Wait{Every: every, Away: s.sayAway}.Until(ctx, func() (done bool, err error) {
		if ended, err = look(); ended || err != nil {
			watch.clock = waiting.Clock{}
			return ended, err
		}
		return false, watch.check(ctx)
	})
	if ended && ctx.Err() == nil {
		return err
	}
	return w.Abandon(ctx, err)
}

// Follow is Await for a call that blocks until the work has ended. The functions of w run in another goroutine.
func (s *Shell) Follow(ctx context.Context, w *Work, follow func(context.Context) error) error {
	following, cancel := context.WithCancel(ctx)
	defer cancel()
	gaveUp := make(chan error, 1)
	go func() {
		defer cancel()
		watch := s.watch(w)
		gaveUp <- client.Wait{Every: checkEvery}.Until(following, func() (bool, error) {
			return false, watch.check(following)
		})
	}()
	err := follow(following)
	cancel()
	if why := <-gaveUp; err != nil && IsAbandoned(why) {
		return why
	}
	return w.Abandon(ctx, err)
}

// FollowStream is Follow for a call that can be repeated after a lost connection; see Retry.
func (s *Shell) FollowStream(
	ctx context.Context, w *Work, known bool, follow func(ctx context.Context, heard func()) error,
) error {
	return s.Follow(ctx, w, func(ctx context.Context) error {
		return s.Retry(ctx, known, func(heard func()) error { return follow(ctx, heard) })
	})
}

const (
	// The nodes are listed after checkEvery, and less often in a large rack.
	checkEvery   = time.Second
	checkPerNode = 20 * time.Millisecond
	// rackFirst lets the rack end a build or a one-off before the command gives up on it.
	rackFirst = 5 * time.Second
)

// watch looks for what holds one piece of work up.
type watch struct {
	s     *Shell
	work  *Work
	say   func(string)
	next  time.Time
	clock waiting.Clock
	said  api.Reason
}

func (s *Shell) watch(w *Work) *watch {
	return &watch{s: s, work: w, say: w.Say, next: s.Now().Add(checkEvery)}
}

// check returns an error when it is time to give up.
func (w *watch) check(ctx context.Context) error {
	if w.s.Rack == nil || w.s.Now().Before(w.next) {
		return nil
	}
	o, margin := w.obstacle(ctx), rackFirst
	if o.Reason == waiting.Stuck && w.work.StuckMax > 0 {
		o.Patience, margin = w.work.StuckMax, 0
	}
	now := w.s.Now()
	left := w.clock.Deadline(o, now).Add(margin).Sub(now)
	switch {
	case o.Reason == "":
	case left <= 0:
		text := o.Text
		if o.Reason != waiting.Stuck { // the caller's own text names the work
			text = fmt.Sprintf("gave up waiting for %s: %s", w.work.What, text)
		}
		return &abandoned{w.work, api.Errorf(api.CodeConflict, "%s", text).Because(o.Reason)}
	case o.Reason != w.said && o.Reason != waiting.Stuck && w.say != nil:
		w.say(fmt.Sprintf("Waiting up to %s for %s: %s", left.Round(time.Second), w.work.What, OneLine(o.Text)))
	}
	w.said = o.Reason
	return nil
}

// obstacle asks the rack what holds the work up. If the rack does not answer, the wait itself reports that.
func (w *watch) obstacle(ctx context.Context) waiting.Obstacle {
	nodes, err := w.s.Rack.Nodes(ctx)
	w.next = w.s.Now().Add(checkEvery + time.Duration(len(nodes))*checkPerNode)
	if err != nil {
		return waiting.Obstacle{}
	}
	var f waiting.Facts
	for i := range nodes {
		f.Nodes = append(f.Nodes, &nodes[i])
	}
	if w.work.Blocked != nil {
		f.Blocked = w.work.Blocked()
	}
	if w.work.Nodes != nil {
		return waiting.JudgePinned(f, w.work.Nodes(ctx), w.s.Now())
	}
	if waiting.Judge(f, w.s.Now()).Reason != "" {
		all, _ := w.s.Rack.DescribePools(ctx) // without an answer, no pool is known to grow
		f.Grows = slices.ContainsFunc(all, func(p pools.Pool) bool { return waiting.CanGrow(p, slices.Values(f.Nodes)) })
	}
	return waiting.Judge(f, w.s.Now())
}
