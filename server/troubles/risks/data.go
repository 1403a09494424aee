package risks

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Data is a database, or the volumes of a service, with all that protects it.
type Data struct {
	Record *api.VolumeRecord
	// Safe means that its standbys could take over now, with every commit.
	Safe bool
	// Streams means that its commits reach the archive on the servers as they are made.
	Streams bool
	// Backup is the time of the newest dump or backup of volumes that can be restored; zero for none.
	Backup time.Time
	// Bucket is up to when it would come back from the bucket alone; zero if that has nothing of it.
	Bucket time.Time
}

// DataOf returns the data of all apps. bucket has up to when the bucket has each.
func DataOf(v *state.View, bucket map[api.VolumeID]time.Time) (all []Data) {
	for a := range v.Apps() {
		for _, r := range v.Volumes(a.Name) {
			if a.Deleting || len(r.Current.Used) == 0 {
				continue
			}
			d := Data{Record: r, Safe: v.WhyUnsafe(r) == "", Bucket: bucket[r.ID]}
			_, runs := v.Serving(r)
			if spec, ok := v.SpecFor(r.Key()); ok && runs && spec.HistoryDays() > 0 && !r.Archive.Latest().IsZero() {
				d.Streams = r.Archive.Stalled == nil && r.Archive.Latest().After(r.Archive.Replaced)
			}
			if b := r.NewestBackup(); b != nil {
				d.Backup = b.Created
			}
			for _, b := range v.Backups(r.App, r.Service) {
				if b.Status.Kept() && b.Created.After(d.Backup) && b.Before == "" && (!b.Misdated || d.Backup.IsZero()) {
					d.Backup = b.Created
				}
			}
			all = append(all, d)
		}
	}
	return all
}

// standbysOutside returns the standbys with data that are not in a place.
func (d *Data) standbysOutside(p *place) []api.Standby {
	return slices.DeleteFunc(slices.Clone(d.Record.Standbys), func(s api.Standby) bool {
		return s.Joining() || p.has(s.Node)
	})
}

// failsOver reports whether a standby would take over with every commit. A commit may be on only one of those that
// count, so all of them must be left.
func (d *Data) failsOver(p *place) bool {
	return d.Safe &&
		!slices.ContainsFunc(d.Record.Standbys, func(s api.Standby) bool { return s.Counts() && p.has(s.Node) })
}

// losesAllStandbys reports whether commits wait for standbys, all of which are in a place.
func (d *Data) losesAllStandbys(p *place) bool {
	return d.Safe && !slices.ContainsFunc(d.standbysOutside(p), func(s api.Standby) bool { return s.Counts() })
}

// risk returns what would be lost with a place that has the data in use.
func (d *Data) risk(p *place, rack api.RackFate) api.DataRisk {
	r := d.Record
	risk := api.DataRisk{App: r.App, Name: r.Name(), Volume: r.ID, Loses: api.LosesSince}
	latest, serversLeft := r.Archive.Latest(), rack == api.RackGoesOn || rack == api.RackNoMajority
	switch {
	case d.failsOver(p) && serversLeft:
		risk.Loses, risk.Why = api.LosesNothing, "its standbys have every commit"
	case d.Safe && serversLeft && !d.losesAllStandbys(p):
		risk.Loses, risk.Why = api.LosesSeconds, "the remaining standby may be missing the latest commits"
	case rack == api.RackLost:
		risk.Loses, risk.Why = api.LosesAll, "its backups are on the servers, which would be lost too"
	case rack == api.RackInBucket && d.Bucket.IsZero():
		risk.Loses, risk.Why = api.LosesAll, "the servers would be lost too, and the bucket has no backup of it"
	case rack == api.RackInBucket:
		risk.Since, risk.Why = d.Bucket, "the servers would be lost too, and the bucket has nothing newer"
	case d.Streams:
		risk.Loses, risk.Why = api.LosesSeconds, "the servers have its archive"
	case latest.After(d.Backup):
		risk.Since, risk.Why = latest, "its archive on the servers has nothing newer"
	case !d.Backup.IsZero():
		risk.Since, risk.Why = d.Backup, "the servers have its latest backup"
	default:
		risk.Loses, risk.Why = api.LosesAll, "it has no backup"
	}
	return risk
}
