// Package isolation decides which app may call which service. Servers write a Policy. Nodes enforce it in their
// firewall (agent/firewall), and with a Gate where a program of the node connects in place of the caller.
package isolation

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"slipway/api"
)

// Policy has all that decides about calls. The zero value allows each.
type Policy struct {
	// Closed closes all apps.
	Closed bool `json:"closed,omitempty"`
	// Apps has only those that are not the zero value.
	Apps map[api.AppName]App `json:"apps,omitempty"`
}

// App is the part of a policy about one app.
type App struct {
	// Closed and Confined are those of api.App.
	Closed   bool `json:"closed,omitempty"`
	Confined bool `json:"confined,omitempty"`
	// Offline means that it reaches nothing outside the rack either.
	Offline bool `json:"offline,omitempty"`
	// Team is that of api.App. Series is what its quota allows; nodes get it here, and it decides no call.
	Team   api.TeamName `json:"team,omitempty"`
	Series int          `json:"series,omitempty"`
	// Allow has the services that the manifest closes, each with the apps that it lists.
	Allow map[api.ServiceName][]api.AppName `json:"allow,omitempty"`
	// Linked are the apps that link it, if it is a shared resource and closed.
	Linked []api.AppName `json:"linked,omitempty"`
}

// Reason is why a service is closed, or a call is refused.
type Reason string

// The reasons.
const (
	None       Reason = ""
	ByManifest Reason = "manifest"
	ByApp      Reason = "app"
	ByRack     Reason = "rack"
	ByTeam     Reason = "team"     // the service is closed to the apps outside its team
	Confined   Reason = "confined" // the caller may call no other app
)

// Refuses returns why the processes of an app may not call a service; None if they may. Nothing else decides that.
//
// Firewalls cannot ask for each packet. They let a call through unless ClosedBy has a reason for the service, or the
// caller is confined. Of the others, they know those by the Callers of the service, and by its team.
func (p *Policy) Refuses(from api.AppName, to api.ServiceKey) Reason {
	callee := p.Apps[to.App]
	switch {
	case from == to.App:
		return None
	case p.Apps[from].Confined:
		return Confined
	case slices.Contains(callee.Allow[to.Service], from), slices.Contains(callee.Linked, from):
		return None
	case p.ClosedBy(to) == ByTeam && p.Apps[from].Team == callee.Team:
		return None
	}
	return p.ClosedBy(to)
}

// ClosedBy returns what closes a service to the apps that it does not name; None if it is open.
func (p *Policy) ClosedBy(k api.ServiceKey) Reason {
	app := p.Apps[k.App]
	switch _, listed := app.Allow[k.Service]; {
	case listed:
		return ByManifest
	case app.Closed:
		return ByApp
	case p.Closed:
		return ByRack
	case app.Team != "":
		return ByTeam
	}
	return None
}

// Callers returns the apps that may call a service although it is closed or they are confined, sorted. It leaves
// out those that only its team allows.
func (p *Policy) Callers(to api.ServiceKey) []api.AppName {
	app := p.Apps[to.App]
	all := slices.Concat([]api.AppName{to.App}, app.Allow[to.Service], app.Linked)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(from api.AppName) bool { return p.Refuses(from, to) != None })
}

// Guards reports whether the policy may refuse a call.
func (p *Policy) Guards() bool { return p.Closed || len(p.Apps) > 0 }

// Digest is the same for equal policies.
func (p *Policy) Digest() string {
	doc, _ := json.Marshal(p) // it has only flags and names
	sum := sha256.Sum256(doc)
	return hex.EncodeToString(sum[:])
}
