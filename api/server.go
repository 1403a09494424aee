package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Server is one server of a rack.
type Server struct {
	ID   string `json:"id"`
	Name string `json:"name"` // the host name
	// Addr is the address for clients and agents, Registry the one for images and metrics, and Raft the one for the
	// other servers.
	Addr     string `json:"addr"`
	Registry string `json:"registry"`
	Raft     string `json:"raft"`
	Gossip   string `json:"gossip,omitempty"`
	Version  string `json:"version"`
	// Formats are the formats of the replicated log that its program can read.
	Formats Formats   `json:"formats,omitzero"`
	Joined  time.Time `json:"joined"`
	// Leader and Voter are its roles in Raft. Contact is when the leader last heard from it; zero for the leader
	// itself, and for a server that it has never heard from.
	Leader  bool      `json:"leader,omitempty"`
	Voter   bool      `json:"voter,omitempty"`
	Status  string    `json:"status"` // alive, silent
	Contact time.Time `json:"contact,omitzero"`
	// Lacks counts the files that the rack needs and this server does not have. It is nil if the server has not said.
	Lacks *FileCounts `json:"lacks,omitzero" since:"15"`
}

// FileCounts counts the files that servers store. One backup can consist of many files.
type FileCounts struct {
	Images  int `json:"images,omitzero" since:"15"`
	Sources int `json:"sources,omitzero" since:"15"`
	Backups int `json:"backups,omitzero" since:"15"`
}

// String returns a phrase such as "2 images, 1 backup file".
func (c FileCounts) String() string {
	var parts []string
	for _, kind := range []struct {
		count int
		noun  string
	}{{c.Images, "image"}, {c.Sources, "source"}, {c.Backups, "backup file"}} {
		if kind.count == 1 {
			parts = append(parts, "1 "+kind.noun)
		} else if kind.count > 1 {
			parts = append(parts, fmt.Sprintf("%d %ss", kind.count, kind.noun))
		}
	}
	return strings.Join(parts, ", ")
}

// Called returns the name of the server, or its ID if it has no name.
func (s *Server) Called() string { return cmp.Or(s.Name, s.ID) }

// Formats is the range of formats of the replicated log and its snapshots that a program can read. The zero value
// stands for old programs that do not report it, which read the first two.
type Formats struct {
	Oldest uint32 `json:"oldest"`
	Newest uint32 `json:"newest"`
}

// formatsUnsaid is the newest format that programs can read if they do not report what they read.
const formatsUnsaid = 2

// Reads reports whether a format is in the range.
func (f Formats) Reads(format uint32) bool {
	if f == (Formats{}) {
		return format <= formatsUnsaid
	}
	return f.Oldest <= format && format <= f.Newest
}

// Upto returns the newest format in the range.
func (f Formats) Upto() uint32 {
	if f == (Formats{}) {
		return formatsUnsaid
	}
	return f.Newest
}

// String returns the range as "1 to 2".
func (f Formats) String() string { return fmt.Sprintf("%d to %d", max(f.Oldest, 1), f.Upto()) }

// The roles of tokens for people and their programs.
const (
	RoleAdmin     = "admin"      // everything
	RoleTeamAdmin = "team-admin" // a deployer of its teams, who also sets their gates and gives access to them
	RoleDeployer  = "deployer"   // everything inside its apps
	RoleProposer  = "proposer"   // reads as a viewer, and proposes changes that a person must approve
	RoleViewer    = "viewer"     // reads, without environment values
)

// UserRole reports whether tokens with the role belong to people, and not to machines of the rack.
func UserRole(role string) bool { return RoleRank(role) > 0 }

// Roles returns the roles of users, the lowest first. Each may do all that the lower ones may.
func Roles() []string {
	return []string{RoleViewer, RoleProposer, RoleDeployer, RoleTeamAdmin, RoleAdmin}
}

// RoleRank orders the roles of users, from 1. It is 0 for all other texts.
func RoleRank(role string) int { return slices.Index(Roles(), role) + 1 }

// Access is a role for some apps and the apps of some teams. Without any, it is for all apps.
type Access struct {
	Role  string     `json:"role,omitempty" since:"13"`
	Apps  []AppName  `json:"apps,omitempty" since:"13"`
	Teams []TeamName `json:"teams,omitempty" since:"13"`
}

// Limited reports whether it is for some apps or teams only.
func (g Access) Limited() bool { return len(g.Apps)+len(g.Teams) > 0 }

// String returns words such as "proposer of shop,team blog".
func (g Access) String() string {
	return g.Role + " of " + cmp.Or(strings.Join(Token{Apps: g.Apps, Teams: g.Teams}.Scope(), ","), "all apps")
}

// Token is an access token without its secret.
type Token struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Role    string    `json:"role"`           // the highest that it has, see Roles; or join-server, join-agent
	Apps    []AppName `json:"apps,omitempty"` // empty is all apps, unless it has Teams
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`
	// Deleted are those of Apps that were deleted. The token does not reach other apps that have their names now.
	Deleted []AppName `json:"deleted,omitempty"`
	// Person or Job has logged in to get the token. Both are nil for a static token, which an admin has created.
	Person *Person `json:"person,omitempty"`
	Job    *Job    `json:"job,omitempty"`
	// Teams are those whose apps it reaches in addition to Apps, and in which it can create apps.
	Teams []TeamName `json:"teams,omitempty"`
	// Invited is until when its invitation can be accepted; zero if it has been, or if there was none.
	Invited time.Time `json:"invited,omitzero"`
	// Also are its lower roles, for other apps and teams. For each app, the highest role counts.
	Also []Access `json:"also,omitempty"`
	// Creator has created it, and so has seen its secret.
	Creator string `json:"creator,omitempty"`
}

// Limited reports whether the token is for some apps or teams only.
func (t Token) Limited() bool { return len(t.Apps)+len(t.Teams) > 0 }

// Scope names what a token is limited to: its apps, and its teams as "team NAME". It is empty for all apps.
func (t Token) Scope() (names []string) {
	for _, app := range t.Apps {
		names = append(names, string(app))
	}
	for _, team := range t.Teams {
		names = append(names, "team "+string(team))
	}
	return names
}

// Seen returns the token with all that it reaches in any role.
func (t Token) Seen() Token {
	for _, g := range t.Also {
		if !g.Limited() || !t.Limited() {
			t.Apps, t.Teams = nil, nil
			break
		}
		t.Apps, t.Teams = slices.Concat(t.Apps, g.Apps), slices.Concat(t.Teams, g.Teams)
	}
	return t
}
