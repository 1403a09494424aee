// Package measure records in the state how much memory the services with a default size use, so that the scheduler
// knows it after a reboot or a change of leader too. It writes only when a service's use has changed substantially.
package measure

import (
	"context"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/room"
	"slipway/raftstore/state"
	"slipway/server/term"
)

const (
	// every is the shortest interval between two looks. In a large rack, the loop rests restShare times as long as a look
	// has taken.
	every     = 5 * time.Second
	restShare = 50
	// A lower use is recorded if it has lasted for a window, or for a shortWindow while a service waits.
	window      = 10 * time.Minute
	shortWindow = 30 * time.Second
	// servicesMax limits the size of a command.
	servicesMax = 1000
)

// Config is what Run needs.
type Config struct {
	Store term.Proposer
	// Loads returns the current load of the processes that were measured recently.
	Loads func() map[api.ProcessID]api.Load
	Now   func() time.Time
}

// Run records measurements until ctx ends.
func Run(ctx context.Context, c Config) error {
	var p peaks
	for ctx.Err() == nil {
		began := c.Now()
		for part := range slices.Chunk(p.step(c.Store.View(), c.Loads(), began), servicesMax) {
			if err := term.Do(ctx, c.Store, c.Now, state.RecordMemory{Services: part}); term.Unrefused(err) != nil {
				return err
			}
		}
		term.Sleep(ctx, min(max(every, restShare*c.Now().Sub(began)), shortWindow))
	}
	return context.Cause(ctx)
}

// peaks has the highest use of each service since the start of the window.
type peaks struct {
	since time.Time
	of    map[api.ServiceKey]api.MemoryUse
}

// step takes measurements, and returns what to record.
func (p *peaks) step(v *state.View, loads map[api.ProcessID]api.Load, now time.Time) (out []state.ServiceMemory) {
	if p.of == nil {
		p.since, p.of = now, map[api.ServiceKey]api.MemoryUse{}
	}
	for id, load := range loads {
		if q, ok := v.Process(id); ok && q.Live() && room.DefaultsOf(v, q).Memory() {
			p.add(q, load.Memory)
		}
	}
	over := now.Sub(p.since).Abs() >= windowOf(v)
	for k, peak := range p.of {
		svc, ok := v.Service(k)
		if !ok {
			continue
		}
		was := svc.Measured
		use := api.MemoryUse{Copy: next(was.Copy, peak.Copy, over), Run: next(was.Run, peak.Run, over)}
		if use != was {
			out = append(out, state.ServiceMemory{Key: k, Use: use})
		}
	}
	if over {
		p.of = nil
	}
	slices.SortFunc(out, func(a, b state.ServiceMemory) int { return strings.Compare(a.Key.String(), b.Key.String()) })
	return out
}

// add takes one measurement. A copy that is still starting may not have loaded its program yet, so a low use of it
// says nothing.
func (p *peaks) add(q *api.Process, used api.Bytes) {
	used = max(1, (used+api.MiB-1)/api.MiB) * api.MiB
	peak := p.of[q.Key()]
	switch {
	case !room.IsCopy(q):
		peak.Run = max(peak.Run, used)
	case q.Ready || used > room.Unmeasured:
		peak.Copy = max(peak.Copy, used)
	}
	p.of[q.Key()] = peak
}

func windowOf(v *state.View) time.Duration {
	for range v.WaitingServices() {
		return shortWindow
	}
	return window
}

// next returns the use to record, given the peak of a window that may be over. A peak of 0 means no measurement.
func next(recorded, peak api.Bytes, over bool) api.Bytes {
	if peak > 0 && (recorded == 0 || room.Outgrown(recorded, peak) || over && room.Outgrown(peak, recorded)) {
		return peak
	}
	return recorded
}
