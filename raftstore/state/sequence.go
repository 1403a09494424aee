package state

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"slipway/api"
)

// Times cannot order records: two can be created in the same instant, and a new leader's clock can be behind. So each
// build, deployment, proposal and job gets the next number of one counter, which follows the log. Records from before
// that have the number 0. They count as older than all others, and are ordered by time among themselves.

// nextSequence returns the Sequence for a new record.
func (c *change) nextSequence() uint64 {
	if c.older().clocksOrderRecords() {
		return 0
	}
	c.sequence++
	return c.sequence
}

// newestFirst returns an index key that sorts an app's later records before its earlier ones.
func newestFirst(app api.AppName, sequence uint64, created time.Time, id string) string {
	key := append(append(make([]byte, 0, 96), app...), 0)
	key = binary.BigEndian.AppendUint64(key, ^sequence)
	key = binary.BigEndian.AppendUint64(key, ^uint64(created.UnixNano()))
	return string(append(key, id...))
}

// oldestFirst returns an index key that sorts earlier records before later ones.
func oldestFirst(sequence uint64, created time.Time, id string) string {
	key := binary.BigEndian.AppendUint64(make([]byte, 0, 48), sequence)
	key = binary.BigEndian.AppendUint64(key, uint64(created.UnixNano()))
	return string(append(key, id...))
}

// numberDeployments gives a Sequence to the deployments that an app has from an older format. An app has either only
// such deployments or none, because this runs when the format is raised and when a deleted app comes back.
func (c *change) numberDeployments(a *api.App) {
	all := slices.Collect(c.Deployments(a.Name))
	if c.older().clocksOrderRecords() || len(all) == 0 || all[0].Sequence != 0 {
		return
	}
	for _, old := range slices.Backward(c.traceDeployments(a, all)) {
		c.eraseDeployment(old)
		d := *old
		d.Sequence = c.nextSequence()
		c.saveDeployment(d)
	}
}

// traceDeployments reconstructs the order in which an app's deployments were created, and returns the newest first. It
// starts at the app's current deployment, and follows the release that each one found active. Times decide only where
// that leaves a choice. It reorders all.
func (v *View) traceDeployments(a *api.App, all []*api.Deployment) (traced []*api.Deployment) {
	number := func(d *api.Deployment) int {
		if r, ok := v.Release(d.Release); ok {
			return r.Number
		}
		return 0
	}
	slices.SortStableFunc(all, func(x, y *api.Deployment) int {
		return cmp.Or(y.Created.Compare(x.Created), cmp.Compare(number(y), number(x)))
	})
	next := max(0, slices.IndexFunc(all, func(d *api.Deployment) bool { return d.ID == a.Deployment }))
	for len(all) > 0 {
		d := all[next]
		traced, all = append(traced, d), slices.Delete(all, next, next+1)
		next = predecessor(d, all)
	}
	return traced
}

// predecessor returns the index of the deployment that came just before d. The candidates are sorted by time, newest
// first, and the first one is the answer if nothing else is known.
func predecessor(d *api.Deployment, candidates []*api.Deployment) int {
	if d.Previous == "" {
		return 0
	}
	var activated, kept []int // those that made d.Previous the active release, and those that left it active
	for i, earlier := range candidates {
		switch switched := earlier.Status == api.DeploySucceeded || earlier.Stays; {
		case earlier.Previous == d.Previous && (!switched || earlier.Release == d.Previous):
			kept = append(kept, i)
		case switched && earlier.Release == d.Previous:
			activated = append(activated, i)
		}
	}
	switch {
	case len(kept) > 0 && len(activated) > 1: // the release was active more than once
		return min(kept[0], activated[0])
	case len(kept) > 0:
		return kept[0]
	case len(activated) > 0:
		return activated[0]
	}
	return 0
}
