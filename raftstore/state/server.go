package state

import (
	"cmp"
	"fmt"
	"iter"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Commands about servers.
type (
	// PutServer stores what a server reports about itself. Joined keeps its first value.
	PutServer struct{ Server api.Server }
	// RemoveServer removes the record of a server that has left the quorum.
	RemoveServer struct{ ID string }
)

// Type names of the commands in the log.
func (PutServer) Type() string    { return "put_server" }
func (RemoveServer) Type() string { return "remove_server" }

func (cmd PutServer) apply(c *change) *api.Error {
	s := cmd.Server
	if s.ID == "" || s.Raft == "" {
		return api.Errorf(api.CodeInvalid, "a server must have an ID and an address")
	}
	if err := c.readable(&s); err != nil {
		return err
	}
	s.Leader, s.Voter, s.Status, s.Contact = false, false, "", time.Time{}
	s.Lacks = nil
	old, known := c.Server(s.ID)
	s.Joined = c.at
	if known {
		s.Joined = old.Joined
	}
	for other := range c.Servers() {
		if other.ID != s.ID && other.Raft == s.Raft { // it came back with another ID
			c.eraseServer(other.ID)
		}
	}
	c.saveServer(s)
	switch {
	case !known:
		c.event("server.joined", "", s.ID, s.Name)
	case old.Version != s.Version:
		c.event("server.upgraded", "", s.ID, s.Name+": from "+old.Version+" to "+s.Version)
	}
	return nil
}

func (cmd RemoveServer) apply(c *change) *api.Error {
	s, ok := c.Server(cmd.ID)
	if !ok {
		return api.NotFound("server", cmd.ID, nil)
	}
	c.eraseServer(cmd.ID)
	c.remember("server/"+s.ID, s.Name) // its certificate is no longer accepted
	c.event("server.removed", "", s.ID, s.Name)
	return nil
}

// Servers returns the servers on record, by ID.
func (v *View) Servers() iter.Seq[*api.Server] { return table.Values(v.servers, "") }

// Server returns a server on record.
func (v *View) Server(id string) (*api.Server, bool) { return table.Get(v.servers, id) }

// ServersBehind returns the names of the servers on record that do not read a format.
func (v *View) ServersBehind(format uint32) (names []string) {
	for s := range v.Servers() {
		if !s.Formats.Reads(format) {
			names = append(names, fmt.Sprintf("%s (%s)", s.Called(), cmp.Or(s.Version, "version not told")))
		}
	}
	return names
}

// ServerRemoved reports whether a server was removed from the rack.
func (v *View) ServerRemoved(server string) bool {
	_, ok := table.Get(v.removed, "server/"+server)
	return ok
}

func (c *change) saveServer(s api.Server) {
	put(c, &c.servers, s.ID, &s)
	c.changeConsoleRoute()
}

// eraseServer removes a server, with the report about its certificate.
func (c *change) eraseServer(id string) {
	drop(c, &c.servers, id)
	drop(c, &c.holdings, "server/"+id)
	c.changeConsoleRoute()
}
