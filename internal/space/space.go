// Package space decides how a disk is shared: what is deleted next, and what is refused. It has all thresholds for
// free space, so that their order holds: what can be rebuilt is deleted before anything is lost or refused.
//
// A server and a node may share a disk, and each must work without the other. So each calls Plan and Losses with
// what it stores. The thresholds keep the order between the two, and Window gives the other one time to act.
package space

import (
	"cmp"
	"slices"

	"slipway/api"
)

// Disk is a measurement of a file system. As in df, it leaves out the space that only root may use.
type Disk struct {
	// ID is the same for all directories on one file system of one machine.
	ID         string
	Size, Free api.Bytes
	// Peak is the most that was free recently; see Window. Data that cannot be rebuilt is deleted only if this was too
	// little as well.
	Peak api.Bytes
}

// Threshold is an amount of free space, in percent of the disk.
type Threshold int

// The thresholds, in the order in which a filling disk reaches them.
const (
	Caches     Threshold = 25 // unused images and the build cache are deleted
	Releases   Threshold = 15 // old releases and local copies of what the bucket has are deleted
	NearlyFull Threshold = 10 // new processes go to other nodes
	Reserve    Threshold = 5  // no more backups are stored
	Images     Threshold = 2  // no more images are stored; until then, users can deploy a fix
	Full       Threshold = 1
)

// largeDisk is the size beyond which thresholds stop growing: a tenth of a large disk is still a lot of room.
const largeDisk = 50 * api.GiB

// At returns the free space at which the disk reaches a threshold.
func (d Disk) At(t Threshold) api.Bytes { return min(d.Size, largeDisk) * api.Bytes(t) / 100 }

// Room returns how much more may be stored before the disk reaches its reserve.
func (d Disk) Room() api.Bytes { return max(0, d.Free-d.At(Reserve)) }

// Budget returns the share of the disk that the build cache may take. Release images have the same share, but may
// exceed it while the disk has plenty of room.
func (d Disk) Budget() api.Bytes { return d.Size * 15 / 100 }

// Cut asks the owner of some data to delete about this much of its reclaimable part, oldest first.
type Cut struct {
	Kind  api.DiskKind
	App   api.AppName
	Bytes api.Bytes
}

// Plan returns which caches and garbage to delete now, in order.
func Plan(d Disk, uses []api.DiskUse) (cuts []Cut) {
	for _, kind := range []api.DiskKind{api.DiskGarbage, api.DiskUnpacked, api.DiskBuildCache} {
		own, size := ofKinds(uses, kind)
		wanted := d.At(Caches) - d.Free - Total(cuts)
		if kind == api.DiskBuildCache {
			wanted = max(wanted, size-d.Budget())
		}
		cuts = append(cuts, take(own, wanted)...)
	}
	return cuts
}

// shortages are the levels below which data that is not a cache may be deleted. Each ends at a higher level, so that
// it does not return at once.
var shortages = []struct{ below, until Threshold }{{Releases, 16}, {NearlyFull, 13}, {Reserve, 7}, {Images, 3}}

// Losses returns what to delete that is not a cache. It ends the first shortage that it can end completely. If there is
// none, it only applies the budget for release images.
func Losses(d Disk, uses []api.DiskUse) []Cut {
	peak := max(d.Free, d.Peak)
	all, _ := ofKinds(uses, api.DiskImages, api.DiskHistory, api.DiskBackups, api.DiskLogs)
	replaceable := slices.DeleteFunc(slices.Clone(all), func(u api.DiskUse) bool { return u.OnlyCopy })
	irreplaceable := slices.DeleteFunc(all, func(u api.DiskUse) bool { return !u.OnlyCopy })
	for _, s := range shortages {
		candidates := replaceable
		if s.below <= NearlyFull {
			candidates = slices.Concat(replaceable, irreplaceable)
		}
		wanted := d.At(s.until) - d.Free
		if cuts := take(candidates, wanted); peak < d.At(s.below) && Total(cuts) == wanted {
			return cuts
		}
	}
	if d.Free <= d.At(Full) { // writes are failing, so logs do not wait for Patience
		logs, _ := ofKinds(uses, api.DiskLogs)
		wanted := d.At(2*Full) - d.Free
		if cuts := take(logs, wanted); Total(cuts) == wanted {
			return cuts
		}
	}
	images, size := ofKinds(uses, api.DiskImages)
	return take(images, min(size-d.Budget(), d.At(Caches)-peak))
}

// take returns cuts that free up to the wanted space, from the first uses.
func take(uses []api.DiskUse, wanted api.Bytes) (cuts []Cut) {
	for _, u := range uses {
		if n := min(wanted, u.Reclaimable); n > 0 {
			cuts = append(cuts, Cut{u.Kind, u.App, n})
			wanted -= n
		}
	}
	return cuts
}

// Total returns the space that some cuts free.
func Total(cuts []Cut) (sum api.Bytes) {
	for _, c := range cuts {
		sum += c.Bytes
	}
	return sum
}

// ofKinds returns the uses of some kinds in that order, and their total size. Within a kind, the app with the most to
// give comes first.
func ofKinds(uses []api.DiskUse, kinds ...api.DiskKind) (own []api.DiskUse, size api.Bytes) {
	for _, u := range uses {
		if slices.Contains(kinds, u.Kind) {
			own = append(own, u)
			size += u.Size
		}
	}
	slices.SortFunc(own, func(a, b api.DiskUse) int {
		byKind := slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind)
		return cmp.Or(byKind, cmp.Compare(b.Reclaimable, a.Reclaimable), cmp.Compare(a.App, b.App))
	})
	return own, size
}
