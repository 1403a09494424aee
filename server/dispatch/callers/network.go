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

// Describe returns the rules of a policy, and the calls that nodes have counted.
func Describe(v *state.View, p *isolation.Policy, counted []api.Call, q Question) api.Network {
	n := api.Network{Closed: p.Closed, Rules: []api.AllowRule{}, Confined: []api.AppName{}, Calls: []api.Call{}}
	for a := range v.Apps() {
		if !q.about(a.Name) {
			continue
		}
		if a.Confined {
			n.Confined = append(n.Confined, a.Name)
		}
		if r, ok := v.Release(v.TargetRelease(a)); ok {
			n.Rules = append(n.Rules, q.rules(p, r)...)
		}
	}
	calls := merge(v, counted, nil)
	n.Needed = q.needed(v, p, calls)
	calls = slices.DeleteFunc(calls, func(c api.Call) bool { return !q.about(c.App) && !q.about(c.FromApp) })
	for i := range calls {
		c := &calls[i]
		c.Refusal = string(p.Refuses(c.FromApp, api.ServiceKey{App: c.App, Service: c.Service}))
	}
	n.Calls = append(n.Calls, merge(v, calls, q.Visible)...)
	return n
}

// rules returns those of the closed services of a release.
func (q Question) rules(p *isolation.Policy, r *api.Release) (rules []api.AllowRule) {
	app := p.Apps[r.App]
	for i := range r.Services {
		name := r.Services[i].Name
		if by := p.ClosedBy(api.ServiceKey{App: r.App, Service: name}); by != isolation.None {
			rule := api.AllowRule{App: r.App, Service: name, By: string(by),
				Allow: append([]api.AppName{}, app.Allow[name]...)} // its own manifest names these
			rule.Linked, rule.Hidden = q.visible(app.Linked)
			rules = append(rules, rule)
		}
	}
	return rules
}

func (q Question) visible(apps []api.AppName) (visible []api.AppName, hidden int) {
	visible = slices.DeleteFunc(append([]api.AppName{}, apps...), func(a api.AppName) bool { return !q.Visible(a) })
	return visible, len(apps) - len(visible)
}

// needed returns the lists for the services that have none, so that the calls which have passed go on when they are
// closed. Those who were only refused get no place, and a shared resource needs no list.
func (q Question) needed(v *state.View, p *isolation.Policy, calls []api.Call) []api.AllowRule {
	lists := map[api.ServiceKey][]api.AppName{}
	for _, c := range calls {
		to := api.ServiceKey{App: c.App, Service: c.Service}
		if c.Passed > 0 && q.about(c.App) && p.ClosedBy(to) != isolation.ByManifest && !Shared(v, to) &&
			p.Refuses(c.FromApp, to) != isolation.Confined && !slices.Contains(lists[to], c.FromApp) {
			lists[to] = append(lists[to], c.FromApp)
		}
	}
	rules := []api.AllowRule{}
	for to, apps := range lists {
		rule := api.AllowRule{App: to.App, Service: to.Service}
		rule.Allow, rule.Hidden = q.visible(apps)
		rules = append(rules, rule)
	}
	slices.SortFunc(rules, func(a, b api.AllowRule) int {
		return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service))
	})
	return rules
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
