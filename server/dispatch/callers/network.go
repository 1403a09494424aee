package callers

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
)

// Question is what somebody asks about the network.
type Question struct {
	App     api.AppName // "" for all
	Visible func(api.AppName) bool
}

// about reports whether the answer has what concerns an app.
func (q Question) about(app api.AppName) bool { return (q.App == "" || q.App == app) && q.Visible(app) }

// undeclaredPort stands for a port that no manifest declares.
var undeclaredPort = isolation.Port{}

// Describe returns the rules of a policy, and the calls that nodes have counted.
func Describe(v *state.View, p *isolation.Policy, counted []api.Call, q Question) api.Network {
	n := api.Network{ClosedByDefault: p.ByDefault, Closed: p.Closed, Rules: []api.AllowRule{}, Confined: []api.AppName{},
		Calls: []api.Call{}, Allowances: []api.AllowRule{}, Needed: []api.AllowRule{}}
	calls := Judge(v, p, counted)
	for a := range v.Apps() {
		if !q.about(a.Name) {
			continue
		}
		if a.Confined {
			n.Confined = append(n.Confined, a.Name)
		}
		if r, ok := v.Release(v.TargetRelease(a)); ok {
			n.Rules = append(n.Rules, q.rules(p, r)...)
			n.Allowances = append(n.Allowances, q.allowances(p, r)...)
		}
	}
	for _, allowance := range n.Allowances {
		if k := (api.ServiceKey{App: allowance.App, Service: allowance.Service}); !Shared(v, k) { // it has no manifest
			n.Needed = append(n.Needed, q.rule(k, AllowList(p, calls, k)))
		}
	}
	calls = slices.DeleteFunc(calls, func(c api.Call) bool { return !q.about(c.App) && !q.about(c.FromApp) })
	n.Calls = append(n.Calls, merge(v, calls, q.Visible)...)
	return n
}

// Judge adds up the calls that nodes have counted, and says why each would be refused now.
func Judge(v *state.View, p *isolation.Policy, counted []api.Call) []api.Call {
	calls := merge(v, counted, nil)
	for i := range calls {
		calls[i].Refusal = string(refusal(v, p, &calls[i]))
	}
	return calls
}

// refusal returns why a call would be refused now. Nodes count neither its port nor whether it went through a router,
// so where those decide, the answer follows what has happened to the call lately.
func refusal(v *state.View, p *isolation.Policy, c *api.Call) isolation.Reason {
	from, to := api.ServiceKey{App: c.FromApp, Service: c.FromService}, c.Callee()
	why := p.RefusesConnection(from, to, undeclaredPort)
	a, _ := v.App(to.App) // merge has left out the apps that are gone
	spec, _ := v.Spec(v.TargetRelease(a), to.Service)
	public := spec != nil && spec.Port.Number != 0 && !spec.Internal
	switch {
	case why == isolation.ByPort:
		if d, ok := v.Deployment(a.Deployment); !c.RefusedLately(c.Last()) || ok && d.Created.After(c.LastRefused) {
			return isolation.None // it uses a declared port, or that deployment may have declared its port
		}
	case public && c.LastPassed.After(c.LastRefused) && p.RefusesRequest(from, to, false) == isolation.None:
		return isolation.None
	}
	return why
}

// Cause says why a call is refused.
func Cause(c *api.Call) string {
	return map[isolation.Reason]string{
		isolation.ByManifest:   "the service's allow list does not name the caller",
		isolation.ByApp:        "an admin has closed the app",
		isolation.ByRack:       "an admin has closed the rack",
		isolation.ByTeam:       "the two apps are not in the same team",
		isolation.Confined:     "the caller may call no other app",
		isolation.ByDefault:    "the service declares no port for other apps",
		isolation.ByPort:       "the service does not declare the port that was called",
		isolation.ByProtection: "the service has a login or a whitelist",
		isolation.ByNetwork:    "one of the services is only on internal networks",
	}[isolation.Reason(c.Refusal)]
}

// AllowList returns the apps that the allow list of a service must name, so that none loses its access. The calls are
// those of Judge.
func AllowList(p *isolation.Policy, calls []api.Call, k api.ServiceKey) []api.AppName {
	apps, listed := p.Apps[k.App].Allow[k.Service]
	if listed {
		return apps
	}
	apps = slices.Clone(p.Apps[k.App].Allowances[k.Service])
	for _, c := range calls {
		if c.Callee() == k && c.Passed > 0 && (c.Refusal == "" || c.Refusal == string(isolation.ByPort)) {
			apps = append(apps, c.FromApp)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(apps)))
}

// rules returns those of the services of a release that a manifest, a team or an admin closes.
func (q Question) rules(p *isolation.Policy, r *api.Release) (rules []api.AllowRule) {
	app := p.Apps[r.App]
	for i := range r.Services {
		name := r.Services[i].Name
		if by := p.Restriction(api.ServiceKey{App: r.App, Service: name}); by != isolation.None {
			rule := api.AllowRule{App: r.App, Service: name, By: string(by),
				Allow: append([]api.AppName{}, app.Allow[name]...)} // its own manifest names these
			rule.Linked, rule.Hidden = q.visible(app.Linked)
			rules = append(rules, rule)
		}
	}
	return rules
}

// allowances returns those that are in effect for the services of a release.
func (q Question) allowances(p *isolation.Policy, r *api.Release) (rules []api.AllowRule) {
	for i := range r.Services {
		k := api.ServiceKey{App: r.App, Service: r.Services[i].Name}
		if apps := p.Apps[k.App].Allowances[k.Service]; len(apps) > 0 && !r.Services[i].Closed {
			rules = append(rules, q.rule(k, apps))
		}
	}
	return rules
}

func (q Question) rule(k api.ServiceKey, apps []api.AppName) api.AllowRule {
	rule := api.AllowRule{App: k.App, Service: k.Service}
	rule.Allow, rule.Hidden = q.visible(apps)
	return rule
}

func (q Question) visible(apps []api.AppName) (visible []api.AppName, hidden int) {
	visible = slices.DeleteFunc(append([]api.AppName{}, apps...), func(a api.AppName) bool { return !q.Visible(a) })
	return visible, len(apps) - len(visible)
}

// merge adds up the calls between the same services, and sorts them by the service that is called. Without visible, it
// leaves out those of apps and services that are gone. With it, it takes away the names of the apps that are not.
func merge(v *state.View, calls []api.Call, visible func(api.AppName) bool) []api.Call {
	sums := map[api.Call]api.Call{}
	for _, c := range calls {
		switch {
		case visible == nil && !settle(v, &c):
			continue
		case visible != nil && !visible(c.FromApp):
			c.FromApp, c.FromService = "", ""
		case visible != nil && !visible(c.App):
			c.App, c.Service = "", ""
		}
		key := api.Call{FromApp: c.FromApp, FromService: c.FromService, App: c.App, Service: c.Service, Refusal: c.Refusal}
		sum := sums[key]
		c.Passed, c.Refused = c.Passed+sum.Passed, c.Refused+sum.Refused
		if sum.LastPassed.After(c.LastPassed) {
			c.LastPassed = sum.LastPassed
		}
		if sum.LastRefused.After(c.LastRefused) {
			c.LastRefused = sum.LastRefused
		}
		sums[key] = c
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b api.Call) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service), cmp.Compare(a.FromApp, b.FromApp),
			cmp.Compare(a.FromService, b.FromService), cmp.Compare(a.Refusal, b.Refusal))
	})
}

// settle reports whether a call is between apps that exist, and not between earlier ones with their names. It turns the
// name of the standbys of a database into that of the database.
func settle(v *state.View, c *api.Call) bool {
	from, ok := v.App(c.FromApp)
	to, also := v.App(c.App)
	if !ok || !also || c.Last().Before(from.NameSince()) || c.Last().Before(to.NameSince()) {
		return false
	}
	if c.LastPassed.Before(from.NameSince()) || c.LastPassed.Before(to.NameSince()) {
		c.Passed = 0
	}
	if _, ok = v.Service(api.ServiceKey{App: c.App, Service: c.Service}); !ok {
		c.Service = api.ServiceName(strings.TrimSuffix(string(c.Service), string(api.ServiceName("").Reads())))
		_, ok = v.Service(api.ServiceKey{App: c.App, Service: c.Service})
	}
	return ok
}
