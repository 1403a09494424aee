package troubles

import (
	"fmt"
	"strings"

	"slipway/api"
)

// disks finds the nodes whose disks fill, stall or fail. Of a node that is away, the figures are old.
func (s *search) disks() {
	for n := range s.v.Nodes() {
		if c := diskFault(n); c != nil && !isAway(n) {
			s.add(conditionTrouble(n, c))
			continue
		}
		if isAway(n) || !n.DiskAtLeast(api.DiskFilling) {
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleDisk, Object: string(n.ID), State: strings.ReplaceAll(string(n.Disk.Level), " ", "-"),
			Summary: fmt.Sprintf("the disk on node %s is %s", nodeName(n), n.Disk.Level), Since: n.Disk.Since,
			Urgent: n.DiskAtLeast(api.DiskNearlyFull), Evidence: []string{n.Disk.Path + ": " + n.Disk.String()},
			Next: []string{diskCommand, command("", "nodes", "info", string(n.ID))}, Advice: diskAdvice,
		}
		if t.Urgent {
			t.Evidence = append(t.Evidence, "new processes start on other nodes if they have disk space")
		}
		t.Evidence = append(t.Evidence, "on a nearly full disk, the oldest logs are deleted if that frees enough space")
		s.add(t)
	}
}

// oversized is a service that takes most of its storage or more, and its node.
type oversized struct {
	api.OversizedVolume
	node *api.Node
}

// oversizedVolumes finds the services of an app that take most of their storage, or more.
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
		if spec, exists := s.v.Spec(a.Release, v.Service); exists && !told[v.Service] {
			told[v.Service] = true
			s.add(storageTrouble(spec, v))
		}
	}
}

func storageTrouble(spec *api.ServiceSpec, v oversized) api.Trouble {
	name, next := string(v.Service), command("", "volumes", "sizes", string(v.App))
	if spec.Resource != "" {
		name = string(v.Service.Resource())
		next = command(v.App, "resources", "info", name)
	}
	t := api.Trouble{
		Kind: api.TroubleDisk, App: v.App, Object: name, State: v.State(), Since: v.Since, Urgent: v.State() == "full",
		Summary: name + map[string]string{
			"filling": " is running out of storage", "full": " has run out of storage",
			"oversized": " is using more storage than it reserved",
		}[v.State()],
		Evidence: []string{fmt.Sprintf("it uses %s on node %s, and its storage is set to %s",
			v.Size, nodeName(v.node), v.Reserved)},
		Next:   []string{next},
		Advice: "Increase storage in the manifest and deploy, or delete some data.",
	}
	if v.Limited {
		t.Evidence = append(t.Evidence, "this is a hard limit: writes beyond it fail")
	}
	return t
}

// blameDisk adds to a trouble that the disk of the node is full on which a copy has failed, if it is.
func (s *search) blameDisk(t *api.Trouble, node api.NodeID) {
	if n, ok := s.v.Node(node); ok && !isAway(n) && n.DiskAtLeast(api.DiskFull) {
		t.Cause = api.TroubleKey(api.TroubleDisk, "", string(n.ID))
		t.Evidence = append(t.Evidence, fmt.Sprintf("the disk on node %s is full", nodeName(n)))
	}
}
