package disks

import (
	"context"
	"errors"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/space"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/steps/reclaim"
	"slipway/server/term"
	"slipway/server/troubles"
)

const (
	firstCheck, checkEvery = 10 * time.Second, time.Minute
	// relieveEvery is how often the stores are searched while a disk stays equally low on space.
	relieveEvery = 10 * time.Minute
)

// watched is what the leader remembers about the disk of a server.
type watched struct {
	window space.Window
	// now is the last measurement. relieved is the one that last led to a search, at relievedAt.
	now, relieved space.Disk
	relievedAt    time.Time
}

// observe records a measurement, and reports whether to look for something to delete. That is far more expensive.
func (w *watched) observe(d space.Disk, now time.Time) bool {
	w.now = w.window.Observe(d, now)
	fallen := max(w.relieved.Free-w.now.Free, w.relieved.Peak-w.now.Peak)
	if d.Free >= d.At(space.Caches) || fallen < d.At(space.Full) && now.Sub(w.relievedAt) < relieveEvery {
		return false
	}
	w.relieved = w.now
	w.relievedAt = now
	return true
}

// watchServers frees space on the servers whenever one of them is low on it, until ctx ends.
func (m *Manager) watchServers(ctx context.Context) {
	m.notePruned()
	disks := map[string]*watched{}
	for wait := firstCheck; term.Sleep(ctx, wait); wait = checkEvery {
		replies, _ := m.askServers(ctx, Request{}) // a silent server has a trouble of its own
		m.noteServers(replies)
		before := disks
		disks = map[string]*watched{}
		due := false
		for _, r := range replies {
			w := before[r.server.ID]
			if w == nil {
				w = &watched{}
			}
			disks[r.server.ID] = w
			due = w.observe(r.Disk, time.Now()) || due
		}
		if !due {
			continue
		}
		if err := panics.Catch(ctx, func() error { return m.relieve(ctx, disks) }); err != nil && ctx.Err() == nil {
			m.cfg.Log.Warn("could not free all of the disk space that is needed", "err", err)
		}
	}
}

// relieve deletes the garbage, and then as much old data as reclaim.Decide asks for.
func (m *Manager) relieve(ctx context.Context, disks map[string]*watched) error {
	failed := m.collect(ctx)
	vaultUses, err := m.surveyVault(ctx)
	if err != nil {
		return errors.Join(failed, err)
	}
	// The leader's own survey says what may be deleted, because a server of another version may have other rules.
	stock, uses, err := m.cfg.Stores.survey(ctx)
	if err != nil {
		return errors.Join(failed, err)
	}
	replies, err := m.askServers(ctx, Request{Uses: true})
	failed = errors.Join(failed, err)
	var measured []space.Disk
	for _, r := range replies {
		if w, ok := disks[r.server.ID]; ok {
			r.Disk.Peak = w.now.Peak
			measured = append(measured, withoutGarbage(r.Disk, reclaim.Sum(append(r.Uses, vaultUses...))))
		}
	}
	uses = reclaim.Sum(append(uses, vaultUses...))
	cuts, warnings := reclaim.Decide(measured, uses, m.Findings().Warnings, time.Now())
	m.note(func(f *troubles.Disks) { f.Warnings = warnings })
	if len(cuts) == 0 {
		return failed
	}
	defer m.notePruned()
	return errors.Join(failed, m.carryOut(ctx, cuts, stock), m.collect(ctx))
}

// withoutGarbage counts garbage as freed even if it cannot be deleted yet. Otherwise each plan would ask for the same
// space again while an upload delays the collection.
func withoutGarbage(d space.Disk, uses []api.DiskUse) space.Disk {
	for _, u := range uses {
		if u.Kind == api.DiskGarbage {
			d.Free += u.Size
			d.Peak += u.Size
		}
	}
	return d
}

// carryOut deletes the records that keep the data of some cuts alive.
func (m *Manager) carryOut(ctx context.Context, cuts []space.Cut, stock reclaim.Stock) (failed error) {
	for _, cut := range cuts {
		if cut.Kind == api.DiskHistory {
			_, err := m.cfg.Archives.Trim(ctx, cut.App, cut.Bytes)
			failed = errors.Join(failed, err)
		}
		for _, cmd := range stock.Choose(cut) {
			if err := term.Unrefused(term.Try(ctx, m.cfg.Store, time.Now, cmd)); err != nil {
				return errors.Join(failed, err)
			}
		}
	}
	return failed
}

// notePruned finds the recent losses among the events, so that a new leader knows them too.
func (m *Manager) notePruned() {
	pruned := slices.DeleteFunc(m.cfg.Store.View().Events(), func(e *api.Event) bool {
		return e.Type != state.EventReleasePruned && e.Type != state.EventBackupPruned
	})
	m.note(func(f *troubles.Disks) { f.Pruned = slices.Clone(pruned) })
}

// noteServers records the free space of the servers, and withdraws the warnings once they have enough.
func (m *Manager) noteServers(replies []serverReply) {
	var servers []api.MachineDisk
	var disks []space.Disk
	for _, r := range replies {
		servers = append(servers, r.machineDisk())
		disks = append(disks, r.Disk)
	}
	m.note(func(f *troubles.Disks) {
		f.Servers = servers
		f.Warnings = f.Warnings.While(disks)
	})
}
