package state

import (
	"fmt"
	"time"

	"slipway/api"
)

// Rack has the settings of the rack.
type Rack struct {
	Name      string
	ClusterID string
	Domain    string // apps have their addresses below it, see View.Address
	HTTPPort  int    // of the routers
	HTTPSPort int
	Created   time.Time
	// Network is the address range of processes, with a /24 for each node; "" if nodes choose their own, as in a rack
	// of one machine.
	Network string
	// Console is the label below Domain under which routers serve the console; "" if they do not.
	Console string `json:",omitzero" since:"12"`
	// FormerConsole is the host name that the console had last. A router with an old table still sends requests for it.
	FormerConsole string `json:",omitzero" since:"12"`
	// Closed means that all apps are closed, see api.App.
	Closed bool `json:",omitzero" since:"12"`
	// Closing is how far an upgraded rack is with closing its apps by default. ConfigureRack keeps it.
	Closing ClosingStage `json:",omitzero" since:"16"`
	// Encryption is how nodes send the packets of processes. ConfigureRack keeps it.
	Encryption api.EncryptionPhase `json:",omitzero" since:"12"`
	// Unencrypted means that an admin has switched the encryption off, so the rack does not switch it on by itself.
	Unencrypted bool `json:",omitzero" since:"16"`
	// Former are the domains that the rack had before, the last one first.
	Former api.Texts `json:",omitzero" since:"13"`
	// DomainSet means that an admin has set Domain. The flags of the servers no longer change it then.
	DomainSet bool `json:",omitzero" since:"13"`
	// Catalogues is nil until an admin changes them.
	Catalogues *[]api.Catalogue `json:",omitempty" since:"13"`
	// Settings is nil until PutSettings.
	Settings *api.RackSettings `json:",omitempty" since:"13"`
	// Release has the files that the rack was installed or upgraded from; nil if it keeps none.
	Release *api.KeptRelease `json:",omitempty" since:"13"`
	// UserNamespaces holds while Settings has none. It is "" in racks that are older than user namespaces.
	UserNamespaces api.UserNamespaces `json:",omitzero" since:"13"`
	// LeasesExtended is the time of the last ExtendLeases, for as long as a node may hold an extended lease.
	LeasesExtended time.Time `json:",omitzero" since:"15"`
}

// ConfigureRack stores the rack's own settings.
type ConfigureRack struct{ Rack Rack }

// Type is the name of the command in the log.
func (ConfigureRack) Type() string { return "configure_rack" }

// Rack returns the settings of the rack.
func (v *View) Rack() Rack { return v.rack }

// apply stores the settings of the rack.
func (cmd ConfigureRack) apply(c *change) *api.Error {
	what := "rack.changed"
	if c.Rack().ClusterID == "" {
		what = "rack.created"
	}
	cmd.Rack.Console, cmd.Rack.FormerConsole = c.rack.Console, c.rack.FormerConsole // only PublishConsole changes it
	cmd.Rack.Closed, cmd.Rack.Catalogues = c.rack.Closed, c.rack.Catalogues
	cmd.Rack.Encryption, cmd.Rack.Settings = c.rack.Encryption, c.rack.Settings
	cmd.Rack.Former, cmd.Rack.DomainSet = c.rack.Former, c.rack.DomainSet
	cmd.Rack.UserNamespaces, cmd.Rack.Release = c.rack.UserNamespaces, c.rack.Release
	cmd.Rack.LeasesExtended, cmd.Rack.Closing = c.rack.LeasesExtended, c.rack.Closing
	cmd.Rack.Unencrypted = c.rack.Unencrypted
	if c.rack.DomainSet {
		cmd.Rack.Domain = c.rack.Domain
	} else if !c.older().formerDomainsAreDropped() && cmd.Rack.Domain != c.rack.Domain {
		former := c.rack.without(cmd.Rack.Domain)
		cmd.Rack.Former = api.TextsOf(former[:min(len(former), formerDomainsMax)])
	}
	c.saveRack(cmd.Rack)
	c.changeConsoleRoute()
	c.event(what, "", c.Rack().Name, "")
	return nil
}

// saveRack stores the settings of the rack.
func (c *change) saveRack(r Rack) {
	if host := c.rack.ConsoleHost(); host != "" && host != r.ConsoleHost() {
		r.FormerConsole = host
	}
	old := c.rack
	c.rack = r
	c.changes.All = true
	switch {
	case r.Domain != old.Domain && !c.older().onlySetDomainClaims():
		c.claimDomain()
	case r.Console != old.Console:
		c.claimConsole()
	}
}

// URL returns where clients reach a host of the rack. It prefers HTTPS, and omits the default port of a scheme.
func (rack Rack) URL(domain string) string {
	scheme, port, implied := "https", rack.HTTPSPort, 443
	if port == 0 {
		scheme, port, implied = "http", rack.HTTPPort, 80
	}
	if port == implied || port == 0 {
		return scheme + "://" + domain
	}
	return fmt.Sprintf("%s://%s:%d", scheme, domain, port)
}
