package api

import (
	"fmt"
	"time"
)

// DiskLevel says how full a file system is.
type DiskLevel string

// The levels of a file system, from empty to full.
const (
	DiskFine DiskLevel = "fine"
	// DiskFilling is 80 % or more.
	DiskFilling DiskLevel = "filling"
	// DiskNearlyFull is less than 10 % and less than 5 GiB free. The node gets no processes that could run elsewhere.
	DiskNearlyFull DiskLevel = "nearly full"
	// DiskFull is less than 1 % and less than 512 MiB free. Writes fail, or will in a moment.
	DiskFull DiskLevel = "full"
)

// AtLeast reports whether l is as full as another level, or fuller. A level of a later version counts as fine.
func (l DiskLevel) AtLeast(o DiskLevel) bool { return l.rank() >= o.rank() }

func (l DiskLevel) rank() int {
	switch l {
	case DiskFilling:
		return 1
	case DiskNearlyFull:
		return 2
	case DiskFull:
		return 3
	}
	return 0
}

// Disk is the measured use of the fullest file system among those on which a node has its images, logs and volumes.
type Disk struct {
	// Path is a directory of the node on that file system.
	Path string `json:"path"`
	// Size is what is used and what is free. As in df, the space that only root may use is not part of it.
	Size Bytes `json:"size"`
	Free Bytes `json:"free"`
	// Inodes is how many files it can have; 0 if it has no such limit.
	Inodes     int64     `json:"inodes,omitempty"`
	FreeInodes int64     `json:"free_inodes,omitempty"`
	Level      DiskLevel `json:"level"`
	// Since is when Level last changed. Servers set it.
	Since time.Time `json:"since,omitzero"`
	// Stalled is since when a small write beside its databases has not ended; zero if writes end.
	Stalled time.Time `json:"stalled,omitzero" since:"13"`
	// Oversized lists the services of the node whose volumes take 80 % or more of what they reserve, by app and service.
	Oversized []OversizedVolume `json:"oversized,omitempty"`
}

// OversizedVolume says that the volumes of a service take nearly all the space that it reserves on a node, or more.
type OversizedVolume struct {
	App      AppName     `json:"app"`
	Service  ServiceName `json:"service"`
	Size     Bytes       `json:"size"`
	Reserved Bytes       `json:"reserved"`
	// Limited means that the file system refuses writes beyond Reserved.
	Limited bool `json:"limited,omitzero" since:"12"`
	// Since is when its state was first reported. Servers set it.
	Since time.Time `json:"since,omitzero"`
}

// State returns "filling" from 80 % of the reserved space, "full" from 97 % of a limit, "oversized" above what is
// reserved without a limit, and otherwise "".
func (v *OversizedVolume) State() string {
	switch {
	case v.Reserved == 0 || v.Size < v.Reserved/100*80:
		return ""
	case v.Limited && v.Size >= v.Reserved/100*97: // a file of the log of Postgres, 16 MiB, may not fit
		return "full"
	case v.Size > v.Reserved:
		return "oversized"
	}
	return "filling"
}

// Percent returns how much of the space or of the inodes is used, whichever is more. It is rounded up, as in df.
func (d *Disk) Percent() int {
	return max(percentUsed(int64(d.Free), int64(d.Size)), percentUsed(d.FreeInodes, d.Inodes))
}

func percentUsed(free, all int64) int {
	if all <= 0 {
		return 0
	}
	return 100 - int(100*float64(free)/float64(all))
}

// String describes the use: "83% used, 5 GiB of 30 GiB free".
func (d *Disk) String() string {
	if inodes := percentUsed(d.FreeInodes, d.Inodes); inodes > percentUsed(int64(d.Free), int64(d.Size)) && inodes >= 80 {
		return fmt.Sprintf("%d%% of its inodes used, %d of %d free", inodes, d.FreeInodes, d.Inodes)
	}
	return fmt.Sprintf("%d%% used, %s of %s free", percentUsed(int64(d.Free), int64(d.Size)), d.Free, d.Size)
}

// DiskAtLeast reports whether the node has reported that its disk has a level, or is fuller.
func (n *Node) DiskAtLeast(l DiskLevel) bool { return n.Disk != nil && n.Disk.Level.AtLeast(l) }
