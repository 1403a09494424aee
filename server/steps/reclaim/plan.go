package reclaim

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/space"
)

// Notice is how long the rack warns before it shortens a restore window.
const Notice = time.Hour

// Warnings has the apps whose restore windows may be shortened, and since when the status has said so.
type Warnings map[api.AppName]time.Time

// While returns the warnings that still apply. All of them last until no disk is nearly full.
func (w Warnings) While(disks []space.Disk) Warnings {
	if slices.ContainsFunc(disks, func(d space.Disk) bool { return d.Free < d.At(space.NearlyFull) }) {
		return w
	}
	return nil
}

// Decide returns what the servers delete now, and the new warnings. uses is what each of them stores. History that
// exists nowhere else is only announced at first, and is deleted if it is still needed after the Notice.
func Decide(disks []space.Disk, uses []api.DiskUse, before Warnings, now time.Time) ([]space.Cut, Warnings) {
	warnings := Warnings{}
	maps.Copy(warnings, before)
	wanted := losses(disks, uses)
	var allowed []api.DiskUse
	for _, u := range uses {
		since, warned := warnings[u.App]
		isCut := func(c space.Cut) bool { return c.Kind == u.Kind && c.App == u.App }
		if !u.OnlyCopy || warned && now.Sub(since) >= Notice {
			allowed = append(allowed, u)
		} else if !warned && slices.ContainsFunc(wanted, isCut) {
			warnings[u.App] = now
		}
	}
	return losses(disks, allowed), warnings
}

// losses returns the cuts of the disk that needs the most, because every server stores the same.
func losses(disks []space.Disk, uses []api.DiskUse) (most []space.Cut) {
	for _, d := range disks {
		if cuts := space.Losses(d, uses); space.Total(cuts) > space.Total(most) {
			most = cuts
		}
	}
	return most
}
