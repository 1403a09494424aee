package api

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// StandbyStatus says what a standby counts for.
type StandbyStatus string

// The statuses of a standby.
const (
	// StandbyCloning copies the primary. What its directory had before is deleted when that has succeeded.
	StandbyCloning StandbyStatus = "cloning"
	// StandbyRewinding was the primary. It undoes what the new primary does not have.
	StandbyRewinding StandbyStatus = "rewinding"
	// StandbyBehind has data, but no commit waits for it, and a failover does not need it.
	StandbyBehind StandbyStatus = "behind"
	// StandbySync may acknowledge commits.
	StandbySync StandbyStatus = "sync"
	// StandbyLeaving acknowledges no more commits, but may still be the only standby with an earlier one.
	StandbyLeaving StandbyStatus = "leaving"
)

// Standby is a copy of a Postgres database that follows its primary, on another node.
type Standby struct {
	Generation
	Status StandbyStatus `json:"status"`
	// Process is its newest process; "" before the first. Failures is how many in a row have failed before that one.
	Process  ProcessID `json:"process,omitempty"`
	Failures int       `json:"failures,omitempty"`
	// Problem says why it does not follow, or only slowly; "" if nothing is known.
	Problem string `json:"problem,omitempty"`
	Reason  Reason `json:"reason,omitzero" since:"13"`
}

// Counts reports whether it may have commits that no other standby has. A failover must hear from all of these.
func (s *Standby) Counts() bool { return s.Status == StandbySync || s.Status == StandbyLeaving }

// Joining reports whether its data cannot be used yet.
func (s *Standby) Joining() bool { return s.Status == StandbyCloning || s.Status == StandbyRewinding }

// Replication is what the rack knows about a database that has had standbys.
type Replication struct {
	// Revision rises with each change of the roles. The settings of every copy follow from it alone, and a copy never goes
	// back to those of an older one. Confirmed is the last revision that the primary was seen to obey.
	Revision  uint64 `json:"revision"`
	Confirmed uint64 `json:"confirmed,omitempty"`
	// Primary is the newest process on the generation in use, and Served the last one that clients could reach.
	Primary ProcessID `json:"primary,omitempty"`
	Served  ProcessID `json:"served,omitempty"`
	// Safe means that every acknowledged commit is on a standby that Counts. Since is when that last changed.
	Safe  bool      `json:"safe,omitempty"`
	Since time.Time `json:"since"`
	// Switch is in progress; nil for none. Aborted is when one was last given up.
	Switch  *Switch   `json:"switch,omitempty"`
	Aborted time.Time `json:"aborted,omitzero"`
	// Problem says why the primary does not take its settings; "" if it does.
	Problem string `json:"problem,omitempty"`
	Reason  Reason `json:"reason,omitzero" since:"13"`
	// Sick is nil unless the primary runs and cannot serve. Relapses is how many primaries in a row were replaced for
	// that, the last one at Relapsed.
	Sick     *Sickness `json:"sick,omitzero" since:"13"`
	Relapses int       `json:"relapses,omitzero" since:"13"`
	Relapsed time.Time `json:"relapsed,omitzero" since:"13"`
	// Strict means that the primary never acknowledges a commit alone. Refusing means that it has been without a standby
	// for so long that writes fail instead of waiting.
	Strict   bool `json:"strict,omitzero" since:"13"`
	Refusing bool `json:"refusing,omitzero" since:"13"`
}

// RelapseWithin is the time within which a primary that falls sick may have the sickness of the one before.
const RelapseWithin = 15 * time.Minute

// Sickness says why a primary that runs cannot serve. It is replaced, never changed.
type Sickness struct {
	Since   time.Time `json:"since,omitzero" since:"13"`
	Problem string    `json:"problem,omitzero" since:"13"`
	// Withheld says why no standby takes over although that would lose nothing; "" if nothing is known against it.
	Withheld string `json:"withheld,omitzero" since:"13"`
}

// Switch is the replacement of a primary by a standby. Until it ends, no primary starts.
type Switch struct {
	Reason string    `json:"reason"`
	Since  time.Time `json:"since"`
	// To is the standby that a planned switch is for; 0 in a failover.
	To int32 `json:"to,omitempty"`
	// Forced means that an admin accepts the loss of commits.
	Forced bool `json:"forced,omitempty"`
	// Sick means that the rack replaces a primary that still runs.
	Sick bool `json:"sick,omitzero" since:"13"`
}

// Switching reports whether a standby is about to become the primary.
func (r *VolumeRecord) Switching() bool { return r.Replication != nil && r.Replication.Switch != nil }

// Standby returns the standby with the number of a generation; nil for none.
func (r *VolumeRecord) Standby(number int32) *Standby {
	if i := slices.IndexFunc(r.Standbys, func(s Standby) bool { return s.Number == number }); i >= 0 {
		return &r.Standbys[i]
	}
	return nil
}

// ExitWasPrimary is the exit code of a standby whose directory is that of a primary. The servers have then been
// restored to an earlier state, and it may have the newest data.
const ExitWasPrimary = 66

// Has reports whether the Problem of a standby has a reason.
func (s *Standby) Has(r Reason) bool { return s.Reason == r }

// Has reports whether the Problem of a primary has a reason.
func (x *Replication) Has(r Reason) bool { return x.Reason == r }

// Newest returns the standby that has newer data than the generation in use, see ReasonNewestData; nil for none.
func (r *VolumeRecord) Newest() *Standby {
	if i := slices.IndexFunc(r.Standbys, func(s Standby) bool { return s.Has(ReasonNewestData) }); i >= 0 {
		return &r.Standbys[i]
	}
	return nil
}

// LowersLimits reports whether a standby has ended because a limit such as max_connections is lower than that of the
// primary. Postgres allows that only if the primary restarts first.
func (p *Process) LowersLimits() bool {
	return slices.ContainsFunc(p.Observed.Lines.All(), func(line string) bool {
		return strings.Contains(line, "is a lower setting than on the")
	})
}

// CanHaveStandbys reports whether a type of resource can have standbys.
func CanHaveStandbys(kind string) bool { return kind == "postgres" || kind == "postgis" }

// Reads returns the name that leads to the standbys of the resource that runs as this service.
func (n ServiceName) Reads() ServiceName { return n + "-read" }

// Pooler returns the name of the service that pools the connections to the resource that runs as this service.
func (n ServiceName) Pooler() ServiceName { return n + "-pool" }

// Zone returns the part of the rack that a node may fail with: its label zone, or else its zone at EC2; "" for none.
func (n *Node) Zone() string { return cmp.Or(n.Labels["zone"], n.Attributes["ec2.zone"]) }

// CopiesInfo describes the copies of a database that should have standbys, or has some.
type CopiesInfo struct {
	// Wanted is how many copies the manifest asks for, with the primary.
	Wanted   int           `json:"wanted"`
	Standbys []StandbyInfo `json:"standbys"`
	// Safe means that a failover would lose no acknowledged commit, and could begin now. Otherwise Why says why not.
	Safe bool   `json:"safe"`
	Why  string `json:"why,omitempty"`
	// Headless means that no primary runs.
	Headless bool `json:"headless,omitempty"`
}

// InStep returns how many copies run and have the last commits, with the primary.
func (c *CopiesInfo) InStep() (n int) {
	if !c.Headless {
		n++
	}
	for _, s := range c.Standbys {
		if s.Status == StandbySync && s.Problem == "" {
			n++
		}
	}
	return n
}

// StandbyInfo describes a standby.
type StandbyInfo struct {
	Node    string        `json:"node"`
	Zone    string        `json:"zone,omitempty"`
	Status  StandbyStatus `json:"status"`
	Process ProcessID     `json:"process,omitempty"`
	Problem string        `json:"problem,omitempty"`
}
