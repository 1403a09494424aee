package mounts

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// Up to version 0.5, some volumeOptions were accepted and not mounted. Mounting one later could hide a service's files
// or move its copies, so the same manifest can give such a service other volumes than it gives a new one.
//
// A migration cannot settle this once. The manifest is in the user's source and arrives again with each build, and the
// deployed release is the only record of what was left unmounted.

// lists reports whether the service at holder has an entry of a kind in its volumeOptions that is written like n.
func lists(holder *tree.Node, kind string, n *tree.Node) bool {
	return slices.ContainsFunc(holder.Get("volumeOptions").Elements(), func(item *tree.Node) bool {
		old := item.Get(kind)
		same := func(key string) bool { return tree.Source(old.Get(key)) == tree.Source(n.Get(key)) }
		return old != nil && same("mountPath") && same("volumeHandle")
	})
}

// obstacleTo says what it would harm to give v to a service that was deployed without it; it is empty if nothing.
func (d deployed) obstacleTo(v api.Volume, perCopy bool) obstacle {
	switch keeper := d.keeperOf(v.Path); {
	case keeper != "":
		return obstacle{"it would hide files that the service keeps in its volume at " + tree.Quote(keeper),
			"remove the entry; the files stay in that volume"}
	case v.Shared && d.spec.Pinned():
		return obstacle{"the service was deployed without it, and has other volumes that may be on another node",
			"to share files, declare a volume at the top of the manifest, and list it under volumes instead"}
	case !perCopy && !d.spec.Pinned() && !d.spec.Agent && max(d.spec.Scale.Count, d.spec.Scale.Max) > 1:
		return obstacle{"the service was deployed without it, and a volume would move all its copies to one node",
			"its files are lost with each process until you list the path under volumes instead, or name an NFS server"}
	}
	return obstacle{}
}

// keeperOf returns the path of the volume or the NFS directory in which the service kept the files at a path; "" if
// there was none.
func (d deployed) keeperOf(at string) string {
	for _, v := range d.spec.Volumes {
		if v.Kept() && within(at, []string{v.Path}) {
			return v.Path
		}
	}
	for _, m := range d.spec.Mounts {
		if m.Share != "" && within(at, []string{m.Path}) {
			return m.Path
		}
	}
	return ""
}

func (d deployed) initHasVolumeAt(at string) bool {
	return d.spec.InitContainer != nil &&
		slices.ContainsFunc(d.spec.InitContainer.Mounts, func(m api.Mount) bool { return m.Volume != "" && m.Path == at })
}
