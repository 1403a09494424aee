package risks

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/scheduler"
	"slipway/scheduler/whatif"
)

// Rack is what the risks follow from.
type Rack struct {
	View    *state.View
	Servers []api.Server
	Data    []Data
	// InBucket means that the bucket has a state of the rack that the recovery key opens.
	InBucket bool
	In       scheduler.Input
}

// simulatedMax is for how many places the scheduler is asked. Each costs a pass over all nodes.
const simulatedMax = 200

// Of returns the risk of each zone, node and server, and of each database and cache at AWS. It has only the apps that
// visible accepts.
func Of(r *Rack, visible func(api.AppName) bool) []api.Risk {
	all := []api.Risk{}
	services := slices.Collect(r.View.AllServices())
	leased := r.View.Leased()
	for i, p := range places(r.View, r.Servers) {
		risk := api.Risk{Kind: p.kind, Name: p.name, Rack: r.fate(&p), Unchecked: i >= simulatedMax && len(p.nodes) > 0,
			Nodes: []string{}, Servers: []string{}, Down: []api.Outage{}, Unplaced: []api.Unplaced{}, Data: []api.DataRisk{}}
		for _, n := range p.nodes {
			risk.Nodes = append(risk.Nodes, r.View.NodeName(n.ID))
		}
		for _, s := range p.servers {
			risk.Servers = append(risk.Servers, s.Called())
		}
		if !risk.Unchecked && len(p.nodes) > 0 {
			risk.Unplaced = append(risk.Unplaced, unplaced(r.View, services, api.Change{}, &p, r.In)...)
		}
		for i := range r.Data {
			if d := &r.Data[i]; p.has(d.Record.Current.Node) && visible(d.Record.App) {
				loss := d.risk(&p, risk.Rack)
				loss.Advice = r.advice(d.Record, &p, risk.Rack)
				risk.Data = append(risk.Data, loss)
			}
		}
		if risk.Rack != api.RackGoesOn {
			risk.Leased = leasedNames(r.View, leased, visible)
		}
		risk.Down = append(risk.Down, r.outages(&p, &risk, leased)...)
		risk.Down = slices.DeleteFunc(risk.Down, func(o api.Outage) bool { return !visible(o.App) })
		risk.Unplaced = slices.DeleteFunc(risk.Unplaced, func(u api.Unplaced) bool { return !visible(u.App) })
		all = append(all, risk)
	}
	return append(all, r.atAWS(visible)...)
}

// unplaced returns the copies for which the other nodes have no room. Those with volumes wait for their data
// instead, and those with a copy on each node need no other.
func unplaced(
	v *state.View, services []*api.Service, first api.Change, p *place, in scheduler.Input,
) (all []api.Unplaced) {
	for _, s := range whatif.Lose(v, services, first, p.ids(), in) {
		spec, ok := v.SpecFor(api.ServiceKey{App: s.App, Service: s.Service})
		if s.App == first.App {
			i := slices.IndexFunc(first.Deploy, func(spec api.ServiceSpec) bool { return spec.Name == s.Service })
			if ok = i >= 0; ok {
				spec = &first.Deploy[i]
			}
		}
		if ok && !spec.Pinned() && !spec.Agent {
			all = append(all, api.Unplaced{App: s.App, Service: s.Service, Copies: s.Missing, Why: s.Waiting})
		}
	}
	return all
}

// leasedNames returns the sorted names of the singletons and timers that some leased processes belong to.
func leasedNames(v *state.View, leased []*api.Process, visible func(api.AppName) bool) (names []string) {
	for _, q := range leased {
		j, isTask := v.Job(q.Job())
		switch {
		case !visible(q.App):
		case isTask:
			names = append(names, fmt.Sprintf("timer %s/%s", q.App, j.Timer))
		case q.Kind == api.KindTimer:
			names = append(names, fmt.Sprintf("timer %s/%s", q.App, q.Run.Timer))
		default:
			names = append(names, "singleton "+q.Key().String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// What ends an outage.
const (
	untilReplaced     = "it has started on another node"
	untilFailover     = "a standby has taken over"
	untilRoom         = "a node has capacity for it"
	untilRestored     = "you restore its data"
	untilAutoRestored = "the rack has restored its data on another node"
	untilForced       = "you force a failover"
	untilRecovered    = "you recover the rack"
)

// outages returns the services that have a ready copy now, and would have none that works.
func (r *Rack) outages(p *place, risk *api.Risk, leased []*api.Process) (all []api.Outage) {
	down := map[api.ServiceKey]api.Outage{}
	for _, n := range p.nodes {
		for q := range r.View.ProcessesOn(n.ID) {
			if _, known := down[q.Key()]; !known && serves(q) && !r.servesOutside(q.Key(), p) {
				down[q.Key()] = r.outage(q.Key(), p, risk)
			}
		}
	}
	for _, q := range leased { // only a leader renews a lease
		if risk.Rack != api.RackGoesOn && serves(q) {
			down[q.Key()] = api.Outage{App: q.App, Service: q.Service, Until: untilRecovered}
		}
	}
	for i := range r.Data { // a primary waits for its standbys until the leader lets it go on alone
		if d := &r.Data[i]; risk.Rack != api.RackGoesOn && !p.has(d.Record.Current.Node) && d.losesAllStandbys(p) {
			down[d.Record.Key()] = api.Outage{App: d.Record.App, Service: d.Record.Service, Until: untilRecovered}
		}
	}
	for _, k := range slices.SortedFunc(maps.Keys(down), byName) {
		r.addUsers(down, down[k])
	}
	for _, k := range slices.SortedFunc(maps.Keys(down), byName) {
		all = append(all, down[k])
	}
	return all
}

func byName(a, b api.ServiceKey) int { return cmp.Compare(a.String(), b.String()) }

func serves(q *api.Process) bool { return q.Kind == api.KindService && q.Ready }

func (r *Rack) servesOutside(k api.ServiceKey, p *place) bool {
	for q := range r.View.LiveOf(k) {
		if serves(q) && !p.has(q.Node) {
			return true
		}
	}
	return false
}

// outage returns how the outage of a service ends.
func (r *Rack) outage(k api.ServiceKey, p *place, risk *api.Risk) api.Outage {
	o := api.Outage{App: k.App, Service: k.Service}
	home := r.View.HomeOf(k)
	data := slices.IndexFunc(r.Data, func(d Data) bool {
		return d.Record.Key() == home && p.has(d.Record.Current.Node) && !d.Record.PerNode
	})
	lacks := slices.IndexFunc(risk.Unplaced, func(u api.Unplaced) bool { return u.App == k.App && u.Service == k.Service })
	switch spec, ok := r.View.SpecFor(k); {
	case risk.Rack != api.RackGoesOn:
		o.Until = untilRecovered
	case data >= 0 && r.Data[data].failsOver(p):
		o.Until, o.Heals = untilFailover, true
	case data >= 0 && len(r.Data[data].standbysOutside(p)) > 0:
		o.Until = untilForced
	case data >= 0 && ok && r.autoRestore(r.Data[data].Record, p).Backup != "":
		o.Until, o.Heals = untilAutoRestored, true
	case data >= 0 && ok && spec.Pinned():
		o.Until = untilRestored
	case ok && spec.Agent, lacks >= 0 && risk.Unplaced[lacks].Copies >= r.wanted(k):
		o.Until = untilRoom
	default:
		o.Until, o.Heals = untilReplaced, true
	}
	return o
}

func (r *Rack) wanted(k api.ServiceKey) (n int) {
	if s, ok := r.View.Service(k); ok {
		for _, w := range s.Want {
			n += w.Count
		}
	}
	return n
}

// addUsers adds the services that use a resource that is down, unless their own outage lasts as long.
func (r *Rack) addUsers(down map[api.ServiceKey]api.Outage, of api.Outage) {
	for s := range r.View.Services(of.App) {
		spec, ok := r.View.SpecFor(s.Key)
		if !ok || r.wanted(s.Key) == 0 || !slices.ContainsFunc(spec.Resources, func(link string) bool {
			return spec.LinkedService(link) == of.Service
		}) {
			continue
		}
		if own, known := down[s.Key]; !known || own.Heals && !of.Heals {
			down[s.Key] = api.Outage{App: of.App, Service: s.Key.Service, Heals: of.Heals,
				Until: string(of.Service.Resource()) + " is back"}
		}
	}
}
