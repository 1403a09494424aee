package troubles

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/space"
	"slipway/raftstore/state"
	"slipway/server/steps/reclaim"
)

// Disks is what the leader has found out about disk space.
type Disks struct {
	// Servers has the disks of the servers that answer, without their uses.
	Servers []api.MachineDisk
	Growing []GrowingDisk
	// Warnings has the apps whose restore windows are about to be shortened.
	Warnings reclaim.Warnings
	// Pruned has the events about releases and backups that were deleted to free space, oldest first.
	Pruned []*api.Event
}

// GrowingDisk is a disk that will soon be nearly full.
type GrowingDisk struct {
	api.MachineDisk
	reclaim.Forecast
}

const (
	diskCommand = "slipway rack disk"
	diskAdvice  = "Enlarge the disk or delete data. To delete caches and garbage now, run: " +
		diskCommand + " --free"
	// prunedFor is how long a loss is reported, and prunedShown how many are named.
	prunedFor, prunedShown = 24 * time.Hour, 5
)

// SameMachine reports whether a server and a node have the same address or the same host name.
func SameMachine(v *state.View, server string, node api.NodeID) bool {
	s, isServer := v.Server(server)
	n, isNode := v.Node(node)
	return isServer && isNode &&
		(s.Name == n.Name || strings.HasPrefix(s.Addr, n.Addr+":") || strings.HasPrefix(s.Addr, "["+n.Addr+"]"))
}

// serverDisks finds the servers whose disks are nearly full, unless the machine's node reports that disk.
func (s *search) serverDisks() {
	for _, d := range s.Disks.Servers {
		limits := space.Disk{Size: d.Size}
		if d.Free >= limits.At(space.NearlyFull) || s.reportedByNode(d) {
			continue
		}
		disk := api.Disk{Size: d.Size, Free: d.Free, Level: api.DiskNearlyFull}
		if d.Free < limits.At(space.Full) {
			disk.Level = api.DiskFull
		}
		s.add(api.Trouble{
			Kind: api.TroubleDisk, Object: d.Server, State: strings.ReplaceAll(string(disk.Level), " ", "-"),
			Summary: fmt.Sprintf("the disk on server %s is %s", d.Machine, disk.Level), Urgent: true,
			Evidence: []string{
				d.Path + ": " + disk.String(),
				fmt.Sprintf("with less than %s free, the server stops storing backups and images",
					limits.At(space.Reserve)),
			},
			Next: []string{diskCommand}, Advice: diskAdvice,
		})
	}
}

func (s *search) reportedByNode(d api.MachineDisk) bool {
	nodes := slices.Collect(s.v.Nodes())
	alone := len(nodes) == 1 && len(s.Disks.Servers) == 1
	return slices.ContainsFunc(nodes, func(n *api.Node) bool {
		return !isAway(n) && n.Disk != nil && max(n.Disk.Size-d.Size, d.Size-n.Disk.Size) <= d.Size/50 &&
			(SameMachine(s.v, d.Server, n.ID) || alone && n.DiskAtLeast(api.DiskFilling))
	})
}

// growingDisks warns of the disks that will soon be nearly full. A disk that has a trouble gets more evidence instead.
func (s *search) growingDisks() {
	for _, d := range s.Disks.Growing {
		_, isNode := s.v.Node(d.Node)
		if _, isServer := s.v.Server(d.Server); !isNode && !isServer {
			continue
		}
		object := cmp.Or(string(d.Node), d.Server)
		when := fmt.Sprintf("will be nearly full within %d days", d.Days)
		if d.Days == 1 {
			when = "will be nearly full within a day"
		}
		growth := fmt.Sprintf("%s: usage has grown by %s a day over the last two days", d.Path, d.Daily)
		key := api.TroubleKey(api.TroubleDisk, "", object)
		if i := slices.IndexFunc(s.found, func(t api.Trouble) bool { return t.Key == key }); i >= 0 {
			s.found[i].Evidence = append(s.found[i].Evidence, growth+", so the disk "+when)
			continue
		}
		s.add(api.Trouble{
			Kind: api.TroubleDisk, Object: object, State: "growing", Summary: "the disk on " + d.Machine + " " + when,
			Evidence: []string{growth, fmt.Sprintf("%s of %s is free", d.Free, d.Size)},
			Next:     []string{diskCommand}, Advice: "Enlarge the disk, delete data, or keep fewer backups.",
		})
	}
}

// restoreWindows warns that the rack will shorten the restore windows of an app. The trouble has a key of its own, so
// that channels are told of it even if they already know about the disk or the archive.
func (s *search) restoreWindows(a *api.App) {
	since, warned := s.Disks.Warnings[a.Name]
	if !warned {
		return
	}
	s.add(api.Trouble{
		Kind: api.TroubleDisk, App: a.Name, Object: "restore_window", State: "at-risk", Since: since, Urgent: true,
		Summary: "the oldest database history will be deleted to free disk space",
		Evidence: []string{
			"a server's disk is nearly full",
			"restore windows will shrink after " + stamp(since.Add(reclaim.Notice)) + ", if that ends the shortage",
		},
		Next: []string{diskCommand}, Advice: diskAdvice,
	})
}

// pruned reports the releases and backups that were recently deleted to free space.
func (s *search) pruned() {
	t := api.Trouble{
		Kind: api.TroubleDisk, Object: "rack", State: "pruned", Next: []string{diskCommand},
		Summary: "old releases or backups were deleted to free disk space",
		Advice:  "To keep more of them, enlarge the disk or delete other data.",
	}
	for _, e := range slices.Backward(s.Disks.Pruned) {
		if s.Now.Sub(e.At).Abs() < prunedFor {
			t.Since = e.At
			t.Evidence = append(t.Evidence, fmt.Sprintf("app %s: %s", e.App, e.Message))
		}
	}
	if more := len(t.Evidence) - prunedShown; more > 0 {
		t.Evidence = append(t.Evidence[:prunedShown], fmt.Sprintf("and %d more; see: slipway events", more))
	}
	if len(t.Evidence) > 0 {
		s.add(t)
	}
}
