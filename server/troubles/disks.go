package troubles

import (
	"fmt"
	"strings"

	"slipway/api"
)

// disks finds the nodes whose disks fill. Of a node that is away, the figures are old.
func (s *search) disks() {
	for n := range s.v.Nodes() {
		if isAway(n) || !n.DiskAtLeast(api.DiskFilling) {
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleDisk, Object: string(n.ID), State: strings.ReplaceAll(string(n.Disk.Level), " ", "-"),
			Summary: fmt.Sprintf("the disk of node %s is %s", nodeName(n), n.Disk.Level), Since: n.Disk.Since,
			Urgent: n.DiskAtLeast(api.DiskNearlyFull), Evidence: []string{n.Disk.Path + ": " + n.Disk.String()},
			Next: []string{command("", "nodes", "info", string(n.ID))},
			Advice: "Enlarge the disk, or delete files. On its machine, this shows where they are: " +
				"du -xhd 3 $(stat -c %m " + n.Disk.Path + ")",
		}
		if t.Urgent {
			t.Evidence = append(t.Evidence, "the node gets no new processes")
		}
		s.add(t)
	}
}

// oversized is a database that takes more than its storage, and its node.
type oversized struct {
	api.OversizedVolume
	node *api.Node
}

// oversizedVolumes finds the databases of an app that take more than their storage.
func (s *search) oversizedVolumes(a *api.App) {
	if s.oversized == nil {
		s.oversized = map[api.AppName][]oversized{}
		for n := range s.v.Nodes() {
			if n.Disk == nil || isAway(n) {
				continue
			}
			for _, v := range n.Disk.Oversized {
				s.oversized[v.App] = append(s.oversized[v.App], oversized{v, n})
			}
		}
	}
	told := map[api.ServiceName]bool{} // after a restore on another node, both may report it for a while
	for _, v := range s.oversized[a.Name] {
		if _, exists := s.v.Spec(a.Release, v.Service); !exists || told[v.Service] {
			continue
		}
		told[v.Service] = true
		name := string(v.Service.Resource())
		s.add(api.Trouble{
			Kind: api.TroubleDisk, App: a.Name, Object: name, State: "oversized", Since: v.Since,
			Summary:  name + " takes more than its storage",
			Evidence: []string{fmt.Sprintf("it takes %s on node %s, and reserves %s", v.Size, nodeName(v.node), v.Reserved)},
			Next:     []string{command(a.Name, "resources", "info", name)},
			Advice:   "Raise its option storage, so that the rack keeps that much of the disk for it, or delete data.",
		})
	}
}

// blameDisk adds to the trouble of a service that the disk is full on which a copy has failed. p may be nil.
func (s *search) blameDisk(t *api.Trouble, p *api.Process) {
	if p == nil {
		return
	}
	if n, ok := s.v.Node(p.Node); ok && !isAway(n) && n.DiskAtLeast(api.DiskFull) {
		t.Cause = api.TroubleKey(api.TroubleDisk, "", string(n.ID))
		t.Evidence = append(t.Evidence, fmt.Sprintf("the disk of node %s is full", nodeName(n)))
	}
}
