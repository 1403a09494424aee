package state

import (
	"iter"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Registry is the login for a registry outside the rack. The password is encrypted with the servers' keyring.
type Registry struct {
	Server   string // as returned by api.RegistryServer
	Username string
	Sealed   []byte
	Changed  time.Time // set by Apply
}

// Registries returns the logins for registries outside the rack, by server.
func (v *View) Registries() iter.Seq[*Registry] { return table.Values(v.registries, "") }

// RegistryServers returns the servers of all logins.
func (v *View) RegistryServers() []string { return table.Keys(v.registries) }

// Registry returns the login for a server.
func (v *View) Registry(server string) (*Registry, bool) { return table.Get(v.registries, server) }

func (c *change) saveRegistry(r Registry) { put(c, &c.registries, r.Server, &r) }

func (c *change) eraseRegistry(server string) { drop(c, &c.registries, server) }

// registriesMax is the maximum number of logins. It is limited because every build gets all of them.
const registriesMax = 100

// Commands about the registries that builds pull from.
type (
	// PutRegistry stores a login, and replaces an earlier one for the same server.
	PutRegistry struct{ Registry Registry }
	// RemoveRegistry deletes a login.
	RemoveRegistry struct{ Server string }
)

// Type names of the commands in the log.
func (PutRegistry) Type() string    { return "put_registry" }
func (RemoveRegistry) Type() string { return "remove_registry" }

func (cmd PutRegistry) apply(c *change) *api.Error {
	r := cmd.Registry
	_, known := c.Registry(r.Server)
	what := "registry.added"
	switch {
	case r.Server == "" || r.Username == "" || len(r.Sealed) == 0:
		return api.Errorf(api.CodeInvalid, "a registry needs a server, a username and a password")
	case known:
		what = "registry.changed"
	case len(c.RegistryServers()) >= registriesMax:
		return api.Errorf(api.CodeExhausted,
			"the rack has the logins of %d registries, the limit; remove one: slipway rack registries remove SERVER", registriesMax)
	}
	r.Changed = c.at
	c.saveRegistry(r)
	c.event(what, "", r.Server, "user "+r.Username)
	return nil
}

func (cmd RemoveRegistry) apply(c *change) *api.Error {
	r, ok := c.Registry(cmd.Server)
	if !ok {
		return api.NotFoundSee("registry", cmd.Server, c.RegistryServers(), "slipway rack registries")
	}
	c.eraseRegistry(cmd.Server)
	c.event("registry.removed", "", r.Server, "user "+r.Username)
	return nil
}
