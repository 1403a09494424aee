// Package space decides how a disk is shared: what is deleted next, and what is refused. It has all thresholds for
// free space, so that their order holds: what can be rebuilt is deleted before anything is lost or refused.
//
// A server and a node may share a disk, and each must work without the other. So each calls Plan with what it stores.
// The thresholds keep the order between the two, and Window gives the other one time to act.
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
	Caches     Threshold = 25 // unused images and the build cache are deleted, and all budgets apply
	Releases   Threshold = 15 // the images of old releases are deleted
	History    Threshold = 13 // old logs are deleted, and restore windows shrink
	NearlyFull Threshold = 10 // new processes go to other nodes
	Backups    Threshold = 7  // old backups are deleted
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

// rule says when one kind of data is deleted.
type rule struct {
	kind api.DiskKind
	// below is the free space that it must leave, and budget the most that it may take, in percent of the whole disk.
	below       Threshold
	budget      api.Bytes
	rebuildable bool
}

// rules are in the order of deletion. Kinds that have no rule are never deleted for lack of space.
var rules = []rule{
	{api.DiskGarbage, Caches, 100, true},
	{api.DiskUnpacked, Caches, 100, true},
	{api.DiskBuildCache, Caches, 15, true},
	{api.DiskImages, Releases, 15, false},
	{api.DiskLogs, History, 5, false},
	{api.DiskHistory, History, 25, false},
	{api.DiskBackups, Backups, 100, false},
}

// Budget returns the share of the disk for a kind of data. Data that cannot be rebuilt may exceed it while the disk
// has plenty of room.
func (d Disk) Budget(kind api.DiskKind) api.Bytes {
	for _, r := range rules {
		if r.kind == kind {
			return d.Size * r.budget / 100
		}
	}
	return d.Size
}

// Cut asks the owner of some data to delete about this much of its reclaimable part, oldest first.
type Cut struct {
	Kind  api.DiskKind
	App   api.AppName
	Bytes api.Bytes
}

// Plan returns what to delete now, in order.
func Plan(d Disk, uses []api.DiskUse) []Cut {
	var cuts []Cut
	var freed api.Bytes
	for _, r := range rules {
		own, size := ofKind(uses, r.kind)
		wanted := r.excess(d, size, freed)
		for _, u := range own {
			if n := min(wanted, u.Reclaimable); n > 0 {
				cuts = append(cuts, Cut{u.Kind, u.App, n})
				wanted -= n
				freed += n
			}
		}
	}
	return cuts
}

// excess returns how much of a kind should be deleted, after the earlier rules have freed some space.
func (r rule) excess(d Disk, size, freed api.Bytes) api.Bytes {
	over := size - d.Budget(r.kind)
	if r.rebuildable {
		return max(over, d.At(r.below)-d.Free-freed)
	}
	free := max(d.Free, d.Peak) + freed
	return max(min(over, d.At(Caches)-free), d.At(r.below)-free)
}

// ofKind returns the uses of one kind and their total size. The app with the most to give comes first.
func ofKind(uses []api.DiskUse, kind api.DiskKind) (own []api.DiskUse, size api.Bytes) {
	for _, u := range uses {
		if u.Kind == kind {
			own = append(own, u)
			size += u.Size
		}
	}
	slices.SortFunc(own, func(a, b api.DiskUse) int {
		return cmp.Or(cmp.Compare(b.Reclaimable, a.Reclaimable), cmp.Compare(a.App, b.App))
	})
	return own, size
}
