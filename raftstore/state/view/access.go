package view

import (
	"iter"
	"time"

	"slipway/api"
)

// Registry is the login for a registry outside the rack. The password is encrypted with the servers' keyring.
type Registry struct {
	Server   string // as returned by api.RegistryServer
	Username string
	Sealed   []byte
	Changed  time.Time // set by Apply
}

// Registries returns the logins for registries outside the rack, by server.
func (v *View) Registries() iter.Seq[*Registry] { return v.registries.Values("") }

// RegistryServers returns the servers of all logins.
func (v *View) RegistryServers() []string { return v.registries.Keys() }

// Registry returns the login for a server.
func (v *View) Registry(server string) (*Registry, bool) { return v.registries.Get(server) }

// Token is an access token of a user, a node or a builder. Only a hash of the secret is kept.
type Token struct {
	ID      string
	Name    string
	Role    string // admin, deployer, viewer, node, builder
	Apps    []api.AppName
	Hash    []byte // SHA-256 of the secret
	Created time.Time
	Expires time.Time // zero for never
	// Pins is the fingerprint of the authority that a join token names; "" in all others.
	Pins string `json:",omitempty"`
	// Lives are the apps that the names in Apps mean, also deleted ones. Apply sets them.
	Lives []Life `json:",omitempty" since:"12"`
}

// Rack has the settings of the rack.
type Rack struct {
	Name      string
	ClusterID string
	Domain    string // of the routes: <service>.<app>.<domain>
	HTTPPort  int    // of the routers
	HTTPSPort int
	Created   time.Time
	// Network is the address range of processes, with a /24 for each node; "" if nodes choose their own, as in a rack
	// of one machine.
	Network string
}
