package callers

import (
	"errors"
	"net/netip"
	"slices"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
)

// Evidence is what the nodes know about the calls between apps.
type Evidence struct {
	Calls   []api.Call
	Surveys []isolation.Survey
}

// Awaited returns the nodes whose calls an upgraded rack should learn before it closes its apps, each with the reason
// why it has not told them. silent has the nodes that were asked in vain. A node that cannot keep apps apart has
// counted no calls, and refuses none, so the others do not wait for it.
func Awaited(v *state.View, silent map[api.NodeID]string) map[api.NodeID]string {
	all := map[api.NodeID]string{}
	for n := range v.Nodes() {
		switch {
		case v.Rack().Closing != state.ClosingCollects, n.NoIsolation() != "":
		case n.Capacity.CPU == 0: // it has never started
		case n.Status != api.NodeReady:
			all[n.ID] = "it is " + string(n.Status)
		case api.ParseLevel(n.Attributes[api.AttributeLevel]) <= api.OldestLevel:
			all[n.ID] = "it still runs slipway " + n.Version
		case silent[n.ID] != "":
			all[n.ID] = silent[n.ID]
		}
	}
	return all
}

// use is the use of a service by another app.
type use struct {
	from api.AppName
	to   api.ServiceKey
}

// Allowances returns what the apps of an upgraded rack need so that their calls go on when it is closed by default.
// These are the calls that nodes have counted, the connections that are open, and the services that releases name.
// A call that the open rack refuses, or that the closed one lets through, gets no allowance.
//
// After an error, the result only lacks what a release that could not be decrypted names.
func (r *Reader) Allowances(v *state.View, e Evidence) (map[api.AppName][]api.Allowance, error) {
	open, openErr := r.Policy(v.AtStage(state.ClosingCollects), state.Everything())
	closed, closedErr := r.Policy(v.AtStage(state.ClosingDone), state.Everything())
	found := map[api.AppName][]api.Allowance{}
	keep := func(u use, port isolation.Port) {
		from, allowance := api.ServiceKey{App: u.from}, api.Allowance{From: u.from, Service: u.to.Service}
		if open.RefusesConnection(from, u.to, port) == isolation.None &&
			closed.RefusesConnection(from, u.to, port) != isolation.None && !slices.Contains(found[u.to.App], allowance) {
			found[u.to.App] = append(found[u.to.App], allowance)
		}
	}
	uses, namedErr := r.namedServices(v)
	for _, c := range merge(v, e.Calls, nil) {
		if c.Passed > 0 {
			uses = append(uses, use{c.FromApp, c.Callee()})
		}
	}
	listeners := e.listeners(v)
	for _, u := range uses {
		if len(listeners[u.to]) == 0 {
			keep(u, undeclaredPort)
		}
		for _, port := range listeners[u.to] { // these uses have no port, so any that answers may be meant
			keep(u, port)
		}
	}
	e.eachConnection(v, keep)
	return found, errors.Join(openErr, closedErr, namedErr)
}

// listeners returns the ports on which the processes of each service listen.
func (e Evidence) listeners(v *state.View) map[api.ServiceKey][]isolation.Port {
	all := map[api.ServiceKey][]isolation.Port{}
	for _, survey := range e.Surveys {
		for id, ports := range survey.Listeners {
			if p, ok := v.Process(id); ok {
				all[p.Key()] = append(all[p.Key()], ports...)
			}
		}
	}
	return all
}

// eachConnection passes on the open connections between live processes.
func (e Evidence) eachConnection(v *state.View, yield func(use, isolation.Port)) {
	owners := map[netip.Addr]api.ServiceKey{}
	for p := range v.LiveProcesses() {
		if addr, err := netip.ParseAddr(state.Address(p)); err == nil {
			owners[addr] = p.Key()
		}
	}
	for _, survey := range e.Surveys {
		for _, c := range survey.Connections {
			if from, to := owners[c.From], owners[c.To]; from.App != "" && to.App != "" {
				yield(use{from.App, to}, c.Port)
			}
		}
	}
}
