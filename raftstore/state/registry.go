package state

import (
	"cmp"
	"iter"
	"slices"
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
	// Team owns the login; "" stands for the apps without a team.
	Team api.TeamName `json:",omitzero" since:"16"`
	// Sharing is changed only by ShareRegistry.
	Sharing api.RegistrySharing `json:",omitzero" since:"16"`
}

// Key identifies the login in the rack.
func (r *Registry) Key() string { return registryKey(r.Server, r.Team) }

func registryKey(server string, team api.TeamName) string {
	if team == "" {
		return server
	}
	return server + " of team " + string(team)
}

// Registries returns the logins for registries outside the rack, by server and team.
func (v *View) Registries() iter.Seq[*Registry] { return table.Values(v.registries, "") }

// Registry returns the login that a team owns for a server.
func (v *View) Registry(server string, team api.TeamName) (*Registry, bool) {
	return table.Get(v.registries, registryKey(server, team))
}

// RegistriesFor returns the logins that the builds of a team use, one for each server. The team's own login comes
// before one that is shared with it by name, and that before one that is shared with all teams.
func (v *View) RegistriesFor(team api.TeamName) []*Registry {
	const own, byName, withAll, unusable = 0, 1, 2, 3
	rank := func(r *Registry) int {
		switch {
		case r.Team == team:
			return own
		case slices.Contains(r.Sharing.Teams, team):
			return byName
		case r.Sharing.All || v.older().loginsServeAllTeams():
			return withAll
		}
		return unusable
	}
	all := slices.DeleteFunc(slices.Collect(v.Registries()), func(r *Registry) bool { return rank(r) == unusable })
	slices.SortStableFunc(all, func(a, b *Registry) int {
		return cmp.Or(cmp.Compare(a.Server, b.Server), cmp.Compare(rank(a), rank(b)))
	})
	return slices.CompactFunc(all, func(a, b *Registry) bool { return a.Server == b.Server })
}

// registry returns a copy of a login.
func (v *View) registry(server string, team api.TeamName) (Registry, *api.Error) {
	if r, ok := v.Registry(server, team); ok {
		return *r, nil
	}
	return Registry{}, api.NotFoundSee("registry", registryKey(server, team), table.Keys(v.registries),
		"slipway rack registries")
}

func (c *change) saveRegistry(r Registry) { put(c, &c.registries, r.Key(), &r) }

// registriesMax is the maximum number of logins that one team owns. It is limited because each build gets all of them.
const registriesMax = 100

// Commands about the registries that builds pull from.
type (
	// PutRegistry stores a login, and replaces an earlier one of the same server and team. That one's sharing stays.
	PutRegistry struct{ Registry Registry }
	// ShareRegistry sets which other teams may use a login.
	ShareRegistry struct {
		Server  string
		Team    api.TeamName        `json:",omitzero"`
		Sharing api.RegistrySharing `json:",omitzero"`
	}
	// RemoveRegistry deletes a login.
	RemoveRegistry struct {
		Server string
		Team   api.TeamName `json:",omitzero" since:"16"`
	}
)

// Type names of the commands in the log.
func (PutRegistry) Type() string    { return "put_registry" }
func (ShareRegistry) Type() string  { return "share_registry" }
func (RemoveRegistry) Type() string { return "remove_registry" }

func (cmd PutRegistry) apply(c *change) *api.Error {
	r := cmd.Registry
	if _, err := c.team(r.Team); err != nil && r.Team != "" {
		return err
	}
	old, missing := c.registry(r.Server, r.Team)
	owned := slices.DeleteFunc(slices.Collect(c.Registries()), func(other *Registry) bool { return other.Team != r.Team })
	what := "registry.added"
	switch {
	case r.Server == "" || r.Username == "" || len(r.Sealed) == 0:
		return api.Errorf(api.CodeInvalid, "a registry needs a server, a username and a password")
	case missing == nil:
		what = "registry.changed"
	case len(owned) >= registriesMax:
		return api.Errorf(api.CodeExhausted,
			"the rack has the logins of %d registries, the limit; remove one: slipway rack registries remove SERVER", registriesMax)
	}
	r.Changed, r.Sharing = c.at, old.Sharing
	c.saveRegistry(r)
	c.event(what, "", r.Key(), "user "+r.Username)
	return nil
}

func (cmd ShareRegistry) apply(c *change) *api.Error {
	r, err := c.registry(cmd.Server, cmd.Team)
	if err != nil {
		return err
	}
	if cmd.Sharing.All && len(cmd.Sharing.Teams) > 0 {
		return api.Errorf(api.CodeInvalid, "registry %s: share it either with all teams or with some", r.Key())
	}
	for _, team := range cmd.Sharing.Teams {
		if _, err := c.team(team); err != nil {
			return err
		}
	}
	r.Sharing = api.RegistrySharing{All: cmd.Sharing.All,
		Teams: slices.Compact(slices.Sorted(slices.Values(cmd.Sharing.Teams)))}
	c.saveRegistry(r)
	c.event("registry.changed", "", r.Key(), "shared with "+cmp.Or(r.Sharing.String(), "no other team"))
	return nil
}

func (cmd RemoveRegistry) apply(c *change) *api.Error {
	r, err := c.registry(cmd.Server, cmd.Team)
	if err != nil {
		return err
	}
	c.eraseRegistry(&r)
	return nil
}

func (c *change) eraseRegistry(r *Registry) {
	drop(c, &c.registries, r.Key())
	c.event("registry.removed", "", r.Key(), "user "+r.Username)
}

// removeTeamFromRegistries deletes a team's logins, and stops sharing others with it, so that a later team with the
// same name gets none of them.
func (c *change) removeTeamFromRegistries(team api.TeamName) {
	for _, stored := range slices.Collect(c.Registries()) {
		r := *stored
		if r.Team == team {
			c.eraseRegistry(&r)
		} else if i := slices.Index(r.Sharing.Teams, team); i >= 0 {
			r.Sharing.Teams = slices.Concat(r.Sharing.Teams[:i], r.Sharing.Teams[i+1:])
			c.saveRegistry(r)
		}
	}
}

// shareRegistriesWithPresentTeams lets the teams that could use all logins before an upgrade keep using them.
func (c *change) shareRegistriesWithPresentTeams() {
	var teams []api.TeamName
	for t := range c.Teams() {
		teams = append(teams, t.Name)
	}
	for _, stored := range slices.Collect(c.Registries()) {
		r := *stored
		r.Sharing.Teams = teams
		c.saveRegistry(r)
	}
}
