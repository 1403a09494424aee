package alerts

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/alerts/channels"
	"slipway/server/panics"
	"slipway/server/steps/alerts"
	"slipway/server/term"
)

const (
	// After a failure, the wait doubles from alerts.Every up to retryMax.
	retryMax = 5 * time.Minute
	// finalTries is after how many objections to a message it is given up, so that it does not block those behind it.
	// Some receivers answer in the same way to a wrong URL, so there is half an hour to correct that. A mail
	// is tried as often for recipients who are refused temporarily.
	finalTries = 12
	// beatEvery is how often a heartbeat gets a request.
	beatEvery = time.Minute
)

// postman empties the outboxes. Each channel has its own goroutine, so a slow one delays no other.
type postman struct {
	*Runner
	rounds map[api.ChannelKey]*round
	busy   sync.WaitGroup
}

// round is the progress of one channel. While it runs, its goroutine owns the other fields.
type round struct {
	runs atomic.Bool
	// A new version of the channel ends the wait after a failure, and so does a test that passes.
	version uint64
	failed  bool
	next    time.Time
	// failures counts the attempts in a row that have failed, and objections those with the same message.
	failures, objections int
	// reached are the recipients who have the mail with the ID message, while it waits for others.
	message string
	reached []string
	// noted are results that are not stored yet. Nothing is sent before they are.
	noted []state.NoteDelivery
}

// dispatch starts a round for each channel that is due. Heartbeats say that alerts work, so they wait until sound.
func (p *postman) dispatch(ctx context.Context, sound bool) {
	v, now := p.Store.View(), p.Now()
	maps.DeleteFunc(p.rounds, func(k api.ChannelKey, r *round) bool {
		_, exists := v.Channel(k)
		return !exists && !r.runs.Load()
	})
	for c := range v.Channels() {
		r := p.rounds[c.ChannelKey]
		if r == nil {
			r = &round{}
			p.rounds[c.ChannelKey] = r
		}
		if r.runs.Load() {
			continue
		}
		if r.version != c.Version || r.failed && len(r.noted) == 0 && c.Problem == "" {
			r.version, r.failed, r.next, r.failures, r.objections = c.Version, false, time.Time{}, 0, 0
		}
		if len(r.reached) > 0 && c.Waiting > 1 { // the next message does not wait for deferred recipients
			r.next = time.Time{}
		}
		if wants := c.Waiting > 0 || c.Kind == api.ChannelHeartbeat && sound; wants && !now.Before(r.next) {
			r.runs.Store(true)
			p.busy.Go(func() {
				defer panics.Recover(ctx)
				defer r.runs.Store(false)
				if err := p.deliver(ctx, c.ChannelKey, r); err != nil && ctx.Err() == nil {
					p.Log.Warn("result of a delivery not stored", "channel", c.Name, "app", c.App, "err", err)
				}
			})
		}
	}
}

// deliver sends the messages of a channel in their order, until one fails.
func (p *postman) deliver(ctx context.Context, k api.ChannelKey, r *round) error {
	for {
		for ; len(r.noted) > 0; r.noted = r.noted[1:] {
			if err := term.Unrefused(term.Try(ctx, p.Store, p.Now, r.noted[0])); err != nil {
				return err
			}
		}
		v := p.Store.View()
		c, exists := v.Channel(k)
		if !exists || p.Now().Before(r.next) {
			return nil
		}
		m, waits := v.NextMessage(k)
		if c.Kind == api.ChannelHeartbeat {
			m, r.next = &api.Message{}, p.Now().Add(beatEvery-alerts.Every/2)
		} else if !waits {
			return nil
		}
		if r.message != m.ID {
			r.message, r.reached = m.ID, nil
		}
		err := p.send(ctx, v, c, *m, r.reached)
		if ctx.Err() != nil {
			return nil
		}
		r.noted = r.judge(c, m, err, p.Now())
	}
}

// judge sets the time of the next attempt, and returns what to store about this one; nil if it is no news.
func (r *round) judge(c *state.Channel, m *api.Message, err error, now time.Time) []state.NoteDelivery {
	if err != nil && len(r.reached)+len(channels.Reached(err)) > 0 {
		return r.judgePartial(c, m, err, now)
	}
	note := state.NoteDelivery{Channel: c.ChannelKey, Version: c.Version, Message: m.ID}
	r.failed = err != nil
	if err == nil {
		r.failures, r.objections, r.reached = 0, 0, nil
		if m.ID == "" && c.Problem == "" {
			return nil
		}
		return []state.NoteDelivery{note}
	}
	wait := r.backOff()
	if c.Kind == api.ChannelHeartbeat {
		wait = min(wait, beatEvery)
	}
	if refusal, ok := errors.AsType[*channels.Refusal](err); ok {
		wait = max(wait, refusal.Wait)
		if refusal.Final {
			r.objections++
		}
	}
	if note.Drop = r.objections >= finalTries; note.Drop {
		r.objections = 0
	}
	if r.next, note.Problem = now.Add(wait), err.Error(); note.Problem == c.Problem && !note.Drop {
		return nil
	}
	return []state.NoteDelivery{note}
}

// judgePartial is judge for a mail that some recipients have. The others stay the channel's problem. If they may still
// get it, the mail is tried again for them, but only while that holds up no other message.
func (r *round) judgePartial(c *state.Channel, m *api.Message, err error, now time.Time) (notes []state.NoteDelivery) {
	if err.Error() != c.Problem {
		notes = append(notes, state.NoteDelivery{Channel: c.ChannelKey, Version: c.Version, Problem: err.Error()})
	}
	reached := channels.Reached(err)
	progress := len(reached) > len(r.reached)
	if progress {
		r.reached, r.failures = reached, 0
	}
	refusal, answered := errors.AsType[*channels.Refusal](err)
	permanent := answered && (refusal.Final || len(reached) > 0 && !refusal.Deferred)
	r.failed = true
	switch {
	case permanent, !progress && (c.Waiting > 1 || r.failures >= finalTries):
		r.failures, r.objections, r.reached = 0, 0, nil
		// Without a version, the note counts the message as sent and leaves the problem as it is.
		notes = append(notes, state.NoteDelivery{Channel: c.ChannelKey, Message: m.ID})
	case !progress: // after progress, the rest follows at once: a server may limit the recipients of one mail
		r.next = now.Add(r.backOff())
	}
	return notes
}

// backOff counts a failure, and returns how long to wait after it.
func (r *round) backOff() time.Duration {
	r.failures++
	return min(alerts.Every<<min(r.failures-1, 10), retryMax)
}
