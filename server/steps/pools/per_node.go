package pools

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// The volumes of a service with a copy on every node belong to their node, and go with its machine. They get a last
// backup after their copy has stopped, and the next new node takes that over.

// needsLastBackup reports whether a record is of per-node volumes that have data, and that are to have backups.
func (s *step) needsLastBackup(r *api.VolumeRecord) bool {
	spec, deployed := s.v.SpecAt(r.Key())
	return r.PerNode && len(r.Current.Used) > 0 && (!deployed || spec.Backups >= 0)
}

// noLastBackup returns why per-node volumes would go without the backup that they need; "" if they would not. After a
// failure, the scheduled backups show when it is worth stopping their copy again.
func (s *step) noLastBackup(r *api.VolumeRecord) string {
	switch {
	case !s.needsLastBackup(r), r.BackingUp() != nil:
		return ""
	case s.v.Format() < state.FormatV07:
		return "that needs the upgrade of the rack to be finished: slipway rack upgrade --finish"
	case s.v.NoBackup(r) != nil:
		return s.v.NoBackup(r).Message
	case len(r.Backups) > 0 && !r.Backups[0].Status.Kept():
		return fmt.Sprintf("backup %s has failed: %s; to try again: slipway backups create %s -a %s",
			r.Backups[0].ID, r.Backups[0].Message, r.Name(), r.App)
	}
	return ""
}

// awaitsLastBackups begins the backups that a drained machine still needs, and reports whether it waits for any.
func (s *step) awaitsLastBackups(m *pools.Machine, n *api.Node) (waits bool) {
	if n.Ending != "" && s.since(m.Since) >= stuckMax { // its provider does not wait either
		return false
	}
	for _, r := range s.v.VolumesOn(n.ID) {
		switch {
		case !s.needsLastBackup(r):
			continue
		case r.BackingUp() != nil:
		case s.v.NoBackup(r) != nil, len(r.Backups) > 0 && !r.Backups[0].Created.Before(m.Since):
			continue
		default:
			s.plan.Backups = append(s.plan.Backups, state.BeginVolumeBackup{App: r.App, Volume: r.ID, Backup: s.IDs.Backup()})
		}
		waits, s.backingUp = true, fmt.Sprintf(", after the last backup of %s of app %s on %s", r.Name(), r.App, n.ID)
	}
	return waits
}

// lastingDirectories returns where a deleted app has data, except for per-node volumes. Nothing can back those up any
// more, and every machine has some, so they would keep the whole pool for as long as the app can be restored.
func lastingDirectories(d *state.DeletedApp) []state.Directory {
	rest := *d
	rest.Volumes = slices.DeleteFunc(slices.Clone(d.Volumes), func(r *api.VolumeRecord) bool { return r.PerNode })
	return rest.Directories()
}

// unsavedNote names the per-node volumes that go with a drained machine without a last backup; "" for none. It
// continues the reason for the machine's end.
func (s *step) unsavedNote(m *pools.Machine) string {
	var names []string
	for _, r := range s.v.VolumesOn(m.ID) {
		saved := len(r.Backups) > 0 && r.Backups[0].Status.Kept() && !r.Backups[0].Created.Before(m.Since)
		if s.needsLastBackup(r) && !saved {
			names = append(names, fmt.Sprintf("%s of app %s", r.Name(), r.App))
		}
	}
	for d := range s.v.DeletedApps() {
		for _, r := range d.Volumes {
			if r.PerNode && r.Current.Node == m.ID {
				names = append(names, fmt.Sprintf("%s of the deleted app %s", r.Name(), r.App))
			}
		}
	}
	return prefixed("; these volumes go with it, and keep only their earlier backups: ", strings.Join(names, ", "))
}
