package api

import (
	"cmp"
	"fmt"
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
	RoleAdmin    = "admin"    // everything
	RoleDeployer = "deployer" // everything inside its apps
	RoleProposer = "proposer" // reads as a viewer, and proposes changes that a person must approve
	RoleViewer   = "viewer"   // reads, without environment values
)

// UserRole reports whether tokens with the role belong to people, and not to machines of the rack.
func UserRole(role string) bool {
	return role == RoleAdmin || role == RoleDeployer || role == RoleProposer || role == RoleViewer
}

// Token is an access token without its secret.
type Token struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Role    string    `json:"role"`           // admin, deployer, viewer; join-server, join-agent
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
