// Package reclaim decides what the servers give up when a disk is low on space, and predicts when a disk will fill.
// Package disks measures, and acts on the decisions.
package reclaim

import (
	"cmp"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/space"
	"slipway/raftstore/state"
)

// File is a layer, a dump or another stored file. Several items may share it.
type File struct {
	Name string
	Size api.Bytes
}

// Item is something that keeps files alive, such as a build or a backup.
type Item struct {
	Kind    api.DiskKind
	App     api.AppName
	Created time.Time
	Files   []File
	// Command deletes the item, which is allowed only if Spare is set.
	Command state.Reclaim
	Spare   bool
}

// Stock is a list of items. A shared file counts for the first item that has it.
type Stock []Item

// Uses returns the space by kind and app. A file is reclaimable if all items that have it are spare.
func (s Stock) Uses() []api.DiskUse {
	var uses []api.DiskUse
	needed := s.needed()
	counted := map[File]bool{}
	for _, item := range s {
		use := api.DiskUse{Kind: item.Kind, App: item.App}
		for _, f := range item.Files {
			if counted[f] {
				continue
			}
			counted[f] = true
			use.Size += f.Size
			if !needed[f] {
				use.Reclaimable += f.Size
			}
		}
		uses = append(uses, use)
	}
	return Sum(uses)
}

// needed returns the files of the items that must stay.
func (s Stock) needed() map[File]bool {
	needed := map[File]bool{}
	for _, item := range s {
		for _, f := range item.Files {
			needed[f] = needed[f] || !item.Spare
		}
	}
	return needed
}

// Choose returns the commands that carry out a cut, oldest item first. It skips items whose files would all stay.
// A file that another app's spare item shares counts as freed: it belongs to that app in the next plan.
func (s Stock) Choose(cut space.Cut) (cmds []state.Reclaim) {
	needed := s.needed()
	holders := map[File]int{}
	var candidates []Item
	for _, item := range s {
		item.Files = slices.DeleteFunc(slices.Clone(item.Files), func(f File) bool { return needed[f] })
		if item.Kind != cut.Kind || item.App != cut.App || len(item.Files) == 0 {
			continue
		}
		candidates = append(candidates, item)
		for _, f := range item.Files {
			holders[f]++
		}
	}
	slices.SortStableFunc(candidates, func(a, b Item) int { return a.Created.Compare(b.Created) })
	for _, item := range candidates {
		if cut.Bytes <= 0 {
			break
		}
		cmds = append(cmds, item.Command)
		for _, f := range item.Files {
			holders[f]--
			if holders[f] == 0 {
				cut.Bytes -= f.Size
			}
		}
	}
	return cmds
}

// Sum adds up the uses with the same kind and app, and returns those that take space, the largest first.
func Sum(uses []api.DiskUse) []api.DiskUse {
	sums := []api.DiskUse{}
	places := map[api.DiskUse]int{}
	for _, u := range uses {
		key := api.DiskUse{Kind: u.Kind, App: u.App}
		if i, ok := places[key]; ok {
			sums[i].Size += u.Size
			sums[i].Reclaimable += u.Reclaimable
			sums[i].Inodes += u.Inodes
			sums[i].OnlyCopy = sums[i].OnlyCopy || u.OnlyCopy
		} else if u.Size > 0 || u.Inodes > 0 {
			places[key] = len(sums)
			sums = append(sums, u)
		}
	}
	slices.SortFunc(sums, func(a, b api.DiskUse) int {
		return cmp.Or(cmp.Compare(b.Size, a.Size), cmp.Compare(a.App, b.App), cmp.Compare(a.Kind, b.Kind))
	})
	return sums
}
