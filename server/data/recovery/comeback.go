package recovery

import (
	"context"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// triesMax is how often a source is tried before an older one is: a restore also fails if a server restarts.
const triesMax = 2

// runComebacks restores the databases and volumes of a rack that has come back, until all have a result or ctx ends.
func (k *Keeper) runComebacks(ctx context.Context) {
	for open := true; open; open = open && term.Sleep(ctx, retryMin/2) {
		v := k.cfg.Store.View()
		open = false
		for _, c := range v.Recovery().Comebacks {
			if c.Status != api.RestoreRunning {
				continue
			}
			open = true
			if err := k.advance(ctx, v, c); err != nil && ctx.Err() == nil {
				k.cfg.Log.Warn("data not coming back yet", "app", c.App, "name", c.Name, "err", err)
			}
		}
	}
}

// advance takes the next step of a comeback, if there is one now.
func (k *Keeper) advance(ctx context.Context, v *state.View, c api.Comeback) error {
	c, r := review(v, c)
	if r == nil {
		if c.Status == api.RestoreRunning {
			return nil
		}
		return term.Try(ctx, k.cfg.Store, time.Now, state.NoteComeback{Comeback: c})
	}
	sources, err := k.sourcesOf(ctx, v, r)
	if err != nil {
		return err
	}
	c, next := attempt(r, c, sources)
	if err := term.Try(ctx, k.cfg.Store, time.Now, state.NoteComeback{Comeback: c}); err != nil || next == nil {
		return err
	}
	err = term.Try(ctx, k.cfg.Store, time.Now, next.begin(api.NewIDs(k.cfg.Rand()).Suffix()))
	if !term.Refused(err) {
		return err
	}
	c.Attempts = slices.Clone(c.Attempts)
	c.Attempts[len(c.Attempts)-1].Failure = err.Error()
	return term.Try(ctx, k.cfg.Store, time.Now, state.NoteComeback{Comeback: c})
}

// review returns a comeback with the result of its last attempt, and its record if another attempt is due.
func review(v *state.View, c api.Comeback) (api.Comeback, *api.VolumeRecord) {
	r, ok := v.Volume(c.App, c.Volume)
	if !ok {
		c.Status, c.Message = api.RestoreFailed, "it was deleted"
		return c, nil
	}
	c.Attempts = slices.Clone(c.Attempts)
	last := &api.Attempt{}
	if len(c.Attempts) > 0 {
		last = &c.Attempts[len(c.Attempts)-1]
	}
	if _, placed := v.Node(r.Current.Node); placed || r.Current.Node == "" {
		c.Status = api.RestoreDone
		if r.Current.Number != last.Generation || last.Failure != "" {
			c.Attempts = append(c.Attempts, api.Attempt{From: "what a user chose", Generation: r.Current.Number})
			c.Message = ""
		} else if b := r.Backup(r.Current.Backup); b != nil { // the vault may have had a newer one than the state
			last.From, last.Through = "backup "+string(b.ID), b.Created
		}
		return c, nil
	}
	if r.Restoring() || !slices.ContainsFunc(slices.Collect(v.Nodes()), (*api.Node).Eligible) {
		return c, nil
	}
	switch {
	case last.Failure != "":
	case r.Restore != nil && r.Restore.Into.Number == last.Generation:
		last.Failure = r.Restore.Message
	default:
		last.Failure = api.LeaderChanged
	}
	return c, r
}

// attempt adds an attempt with the first of the sources that is left, and returns that. If none is, the comeback fails,
// and the service goes on waiting: it never starts on empty volumes by itself, unless it has never had data.
func attempt(r *api.VolumeRecord, c api.Comeback, sources []source) (api.Comeback, *source) {
	if len(r.Current.Used) == 0 {
		sources = append(sources, source{from: "nothing, because it has never had data",
			begin: func(suffix string) state.Command {
				return state.GiveUpVolume{App: r.App, Volume: r.ID, Suffix: suffix}
			}})
	}
	for _, s := range sources {
		tries := 0
		for _, a := range c.Attempts {
			if a.From == s.from {
				tries++
			}
		}
		if tries < triesMax {
			c.Attempts = append(c.Attempts, api.Attempt{From: s.from, Through: s.through, Generation: r.Generations + 1})
			c.Message = s.short
			return c, &s
		}
	}
	c.Status, c.Message = api.RestoreFailed, "the bucket has no backup of it"
	if len(c.Attempts) > 0 {
		c.Message = "none of its backups could be restored"
	}
	c.Message += "; to start it without its data: slipway volumes give-up " + string(r.ID) + " -a " + string(r.App)
	return c, nil
}
