package state

import (
	"cmp"

	"slipway/api"
)

// UserNamespaces returns which processes run in a user namespace.
func (v *View) UserNamespaces() api.UserNamespaces {
	return cmp.Or(v.Settings().UserNamespaces, v.rack.UserNamespaces, api.NamespacesAsked)
}

// NamespaceOf returns the user namespace for a new process of a service; nil for none. Strangers write the manifest of
// a fork, so nothing in it can do without one, and it shares no ID with its team.
func (v *View) NamespaceOf(app *api.App, spec *api.ServiceSpec) *api.Users {
	users, fork := &api.Users{Owner: "app/" + string(app.Name)}, app.Preview != nil && app.Preview.Fork
	if app.Team != "" && !fork {
		users.Owner = "team/" + string(app.Team)
	}
	asks := spec.Security.DisableHostUsers != nil && *spec.Security.DisableHostUsers
	users.Required = asks || v.UserNamespaces() == api.NamespacesRequired
	suits := spec.NeedsHostUsers() == "" && !spec.LikesHostUsers()
	if users.Required || fork || suits && v.UserNamespaces() == api.NamespacesDefault {
		return users
	}
	return nil
}

// checkHostUsers returns an error if the rack requires user namespaces, and a service cannot run in one.
func (v *View) checkHostUsers(app api.AppName, services []api.ServiceSpec) *api.Error {
	if v.UserNamespaces() != api.NamespacesRequired {
		return nil
	}
	for i := range services {
		if why := services[i].NeedsHostUsers(); why != "" {
			return api.Errorf(api.CodeConflict, "user_namespaces: required does not go with service %s of %s, because %s; "+
				"change its manifest, or the settings of the rack", services[i].Name, app, why)
		}
	}
	return nil
}

// checkNodeUsers returns an error if the rack requires user namespaces, and a node has none.
func (v *View) checkNodeUsers(n *api.Node) *api.Error {
	if v.UserNamespaces() != api.NamespacesRequired || n.HasUserNamespaces() {
		return nil
	}
	return api.Errorf(api.CodeConflict, "user_namespaces: required does not go with node %s, which has none; its log says "+
		"why: upgrade its agent and its kernel, or change the settings of the rack", n.Name)
}

// checkAllUsers returns an error if the rack requires user namespaces, and something that runs could not start again.
func (v *View) checkAllUsers() *api.Error {
	for n := range v.Nodes() {
		if err := v.checkNodeUsers(n); err != nil {
			return err
		}
	}
	for a := range v.Apps() {
		for _, id := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
			if r, ok := v.Release(id); ok {
				if err := v.checkHostUsers(a.Name, r.Services); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// defaultUserNamespaces makes them the default of a new rack: one that has neither a node nor an app yet.
func (c *change) defaultUserNamespaces() {
	for range c.Nodes() {
		return
	}
	for range c.Apps() {
		return
	}
	if rack := c.rack; rack.ClusterID != "" {
		rack.UserNamespaces = api.NamespacesDefault
		c.saveRack(rack)
	}
}
