// Package isolation decides which app may call which service. Servers write a Policy. Nodes enforce it in their
// firewall (agent/firewall), and with a Gate where a program of the node connects in place of the caller.
package isolation

import (
	"cmp"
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
	// ByDefault closes what no manifest has declared. Without it, no App has Services or Allowances.
	ByDefault bool `json:"by_default,omitempty"`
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
	// Allowances has the callers of each service that api.App.Allowances names.
	Allowances map[api.ServiceName][]api.AppName `json:"allowances,omitempty"`
	// Services has only those that are not the zero value.
	Services map[api.ServiceName]Service `json:"services,omitempty"`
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

	ByDefault    Reason = "default"    // the service declares no port for other apps
	ByPort       Reason = "port"       // it declares other ports than the one that was called
	ByProtection Reason = "protection" // it has a login or a whitelist
	ByNetwork    Reason = "network"    // one of the two services is isolated, or they share no network
)

// Refuses returns why the processes of an app may not connect to a service at all; None if they may connect to the
// ports that it declares, or to all. RefusesConnection decides about one port, and RefusesRequest about a router.
func (p *Policy) Refuses(from api.AppName, to api.ServiceKey) Reason {
	return p.unlessExempt(from, to, p.ClosedBy(to))
}

// RefusesConnection returns why a service may not connect to a port of another one; None if it may. Firewalls cannot
// ask for each packet, so they have the same in sets, from Callers and TeamPorts.
func (p *Policy) RefusesConnection(from, to api.ServiceKey, port Port) Reason {
	why := p.refusesSome(from, to)
	if why == ByPort && slices.Contains(p.Service(to).Ports, port) {
		return None
	}
	return why
}

// refusesSome returns why a service may not connect to all ports of another one; None if it may.
func (p *Policy) refusesSome(from, to api.ServiceKey) Reason {
	caller, own := p.Service(from), from.App == to.App
	if own && !caller.meets(p.Service(to)) || !own && caller.Isolated {
		return ByNetwork
	}
	why := p.Refuses(from.App, to)
	if why == None && p.ByDefault && !own && !p.names(to, from.App) {
		return ByPort
	}
	return why
}

// RefusesRequest returns why a router does not pass a request of a service on to a route; None if it does. A public
// URL needs no declaration, and the router asks for its login. But a whitelist that covers the addresses of processes
// cannot tell one app from another, so the service must name the caller.
func (p *Policy) RefusesRequest(from, to api.ServiceKey, whitelisted bool) Reason {
	if p.Service(from).Isolated {
		return p.refusesSome(from, to)
	}
	if why := p.unlessExempt(from.App, to, p.Restriction(to)); why != None || !whitelisted || !p.ByDefault {
		return why
	}
	return p.unlessExempt(from.App, to, ByProtection)
}

// unlessExempt returns the reason for which a service is closed, if that holds for a caller.
func (p *Policy) unlessExempt(from api.AppName, to api.ServiceKey, closed Reason) Reason {
	switch {
	case from == to.App:
		return None
	case p.Apps[from].Confined:
		return Confined
	case p.names(to, from), closed == ByTeam && p.Apps[from].Team == p.Apps[to.App].Team:
		return None
	}
	return closed
}

// names reports whether a service is open to an app by name, which covers all its ports.
func (p *Policy) names(k api.ServiceKey, from api.AppName) bool {
	app := p.Apps[k.App]
	return slices.Contains(app.listed(k.Service), from) || slices.Contains(app.Linked, from)
}

// listed returns the allow list of a service, or else its allowances.
func (a *App) listed(service api.ServiceName) []api.AppName {
	if list, closed := a.Allow[service]; closed {
		return list
	}
	return a.Allowances[service]
}

// ClosedBy returns what closes a service to the apps that it does not name; None if it is open.
func (p *Policy) ClosedBy(k api.ServiceKey) Reason {
	switch s, by := p.Service(k), p.Restriction(k); {
	case !p.ByDefault, by != None && by != ByTeam:
		return by
	case s.Isolated:
		return ByNetwork
	case s.Protected:
		return ByProtection
	case len(s.Ports) == 0:
		return ByDefault
	}
	return ByTeam // the apps without a team count as one
}

// Restriction returns what somebody has chosen that closes a service, and its public URL too; None for nothing.
func (p *Policy) Restriction(k api.ServiceKey) Reason {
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

// ClosedToNodes reports whether the host ports of a service refuse other nodes. Builds have the address of their node,
// and so have processes that leave the rack and come back.
func (p *Policy) ClosedToNodes(k api.ServiceKey) bool {
	s := p.Service(k)
	return p.Restriction(k) != None || s.Protected || s.Isolated
}

// Callers returns who may connect to all ports of a service although it is closed or they are confined. It leaves out
// those that only its team allows. A key without a service stands for all services of the app that are not Separate.
func (p *Policy) Callers(to api.ServiceKey) (callers []api.ServiceKey) {
	callee := p.Apps[to.App]
	for _, app := range slices.Concat([]api.AppName{to.App}, callee.listed(to.Service), callee.Linked) {
		callers = append(callers, api.ServiceKey{App: app})
		for name, s := range p.Apps[app].Services {
			if s.Separate() {
				callers = append(callers, api.ServiceKey{App: app, Service: name})
			}
		}
	}
	slices.SortFunc(callers, func(a, b api.ServiceKey) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service))
	})
	return slices.DeleteFunc(callers, func(from api.ServiceKey) bool { return p.refusesSome(from, to) != None })
}

// TeamPorts returns the ports of a service that its team may connect to, or that all ports are open to its team.
func (p *Policy) TeamPorts(k api.ServiceKey) (ports []Port, all bool) {
	if p.ClosedBy(k) != ByTeam {
		return nil, false
	}
	return p.Service(k).Ports, !p.ByDefault
}

// Guards reports whether the policy may refuse a call.
func (p *Policy) Guards() bool { return p.ByDefault || p.Closed || len(p.Apps) > 0 }

// Restricts reports whether somebody has chosen to keep an app from a public URL or a host port.
func (p *Policy) Restricts() bool {
	for _, app := range p.Apps {
		if app.Closed || app.Confined || app.Team != "" {
			return true
		}
		for name := range app.Allow {
			if s := app.Services[name]; !p.ByDefault || len(s.Ports) > 0 || s.Protected {
				return true
			}
		}
	}
	return p.Closed
}

// confines reports whether any process may call no other app.
func (p *Policy) confines() bool {
	for _, app := range p.Apps {
		if app.Confined {
			return true
		}
		for _, s := range app.Services {
			if s.Isolated {
				return true
			}
		}
	}
	return false
}

// Digest is the same for equal policies.
func (p *Policy) Digest() string {
	doc, _ := json.Marshal(p) // it has only flags and names
	sum := sha256.Sum256(doc)
	return hex.EncodeToString(sum[:])
}
