package state

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/apps"
	"slipway/raftstore/state/access"
)

// app returns a copy of an app, which the caller may change.
func (c *change) app(name api.AppName) (api.App, *api.Error) {
	if a, ok := c.App(name); ok {
		return *a, nil
	}
	return api.App{}, api.NotFound("app", string(name), c.AppNames())
}

func (c *change) createApp(cmd CreateApp) *api.Error {
	if _, ok := c.App(cmd.App.Name); ok {
		return api.Errorf(api.CodeConflict, "app %q exists already", cmd.App.Name)
	}
	if err := c.CheckAddresses(cmd.App.Name); err != nil {
		return err
	}
	a := cmd.App
	a.Created, a.NextRelease, a.Volumes = c.At, 1, c.volumeDirFor(a.Name)
	c.SaveApp(a)
	access.BindNewApp(&c.Change, &a)
	c.Event("app.created", a.Name, string(a.Name), "")
	return nil
}

func (c *change) deleteApp(cmd DeleteApp) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Locked {
		return api.Errorf(api.CodeConflict, "app %q is locked; unlock it first: slipway apps unlock -a %s", a.Name, a.Name)
	}
	a.Deleting = true
	c.SaveApp(a)
	for _, d := range slices.Collect(c.DeploymentsOpen()) {
		if d.App == a.Name {
			end := *d
			end.Status, end.Ended, end.Cause = api.DeployCancelled, c.At, "the app was deleted"
			c.SaveDeployment(end)
		}
	}
	for _, s := range slices.Collect(c.Services(a.Name)) {
		gone := *s
		gone.Want = nil
		c.SaveService(gone)
	}
	for _, t := range slices.Collect(c.Timers(a.Name)) {
		c.EraseTimer(t)
	}
	c.settleApp(a.Name)
	c.Event("app.deleted", a.Name, string(a.Name), "")
	return nil
}

func (c *change) markApp(cmd apps.Command) *api.Error {
	a, err := c.app(cmd.Name())
	if err != nil {
		return err
	}
	if event, object, message := cmd.Mark(&a); event != "" {
		c.SaveApp(a)
		c.Event(event, a.Name, object, message)
	}
	return nil
}

// service returns a copy of a service, which the caller may change. It is empty if the service has no record yet, but
// is part of the active release or a newer one.
func (c *change) service(k api.ServiceKey) (api.Service, *api.Error) {
	if s, ok := c.Service(k); ok {
		s := *s
		s.Want = slices.Clone(s.Want)
		return s, nil
	}
	a, err := c.app(k.App)
	if err != nil {
		return api.Service{}, err
	}
	var known []string
	for r := range c.Releases(a.Name) {
		for i := range r.Services {
			if r.Services[i].Name == k.Service {
				return api.Service{Key: k}, nil
			}
			known = append(known, string(r.Services[i].Name))
		}
		if r.ID == a.Release {
			break
		}
	}
	return api.Service{}, api.NotFound("service", string(k.Service), known)
}

func (c *change) setScale(cmd SetScale) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	if o := cmd.Override; o != nil && o.Count != nil && (*o.Count < 0 || *o.Count > 1_000_000) {
		return api.Errorf(api.CodeInvalid, "service %s: count %d is out of range 0 to 1000000", cmd.Key, *o.Count)
	}
	next := cmd.Override
	if cmd.Keep {
		next = next.Over(s.Override)
	}
	if resized(s.Override, next) {
		s.RestartAt = c.At // resources are set when a copy is created
	}
	s.Override = next
	c.SaveService(s)
	c.Event("service.scaled", s.Key.App, s.Key.String(), "")
	return nil
}

func (c *change) autoscale(cmd Autoscale) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	s.Auto = &api.AutoCount{Count: cmd.Count, Reason: cmd.Reason, At: c.At}
	c.SaveService(s)
	c.Event("service.autoscaled", s.Key.App, s.Key.String(), fmt.Sprintf("to %d: %s", cmd.Count, cmd.Reason))
	return nil
}

// resized reports whether two overrides give a copy different resources.
func resized(a, b *api.ScaleOverride) bool {
	var x, y api.ScaleOverride
	if a != nil {
		x = *a
	}
	if b != nil {
		y = *b
	}
	return x.CPU != y.CPU || x.Memory != y.Memory
}

func (c *change) setWant(cmd SetWant) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	s.Want = slices.Clone(cmd.Want)
	if len(s.Want) == 0 {
		s.Waiting = ""
	}
	c.SaveService(s)
	return nil
}

func (c *change) restartService(cmd RestartService) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	s.RestartAt = c.At
	c.SaveService(s)
	c.Event("service.restarted", s.Key.App, s.Key.String(), "")
	return nil
}

// setRoutes replaces the routes of an app. A target that stays keeps the version in which it was added. If the routes
// are equal, nothing changes, not even the version.
func (c *change) setRoutes(cmd SetRoutes) *api.Error {
	since := map[string]uint64{}
	old := c.Routes(cmd.App)
	for _, r := range old {
		for _, t := range r.Targets {
			since[targetKey(r.Key, t)] = t.Since
		}
	}
	routes := slices.Clone(cmd.Routes)
	for i := range routes {
		routes[i].Targets = slices.Clone(routes[i].Targets)
		for j, t := range routes[i].Targets {
			routes[i].Targets[j].Since = c.Index()
			if at, ok := since[targetKey(routes[i].Key, t)]; ok {
				routes[i].Targets[j].Since = at
			}
		}
	}
	if c.equalRoutes(old, routes) {
		return nil
	}
	c.SaveRoutes(cmd.App, routes)
	return nil
}

func targetKey(k api.ServiceKey, t api.Target) string {
	return strings.Join([]string{k.String(), string(t.Process), t.Addr}, " ")
}

// equalRoutes ignores the limit of WebSockets before FormatBalancers, as released versions do.
func (c *change) equalRoutes(a, b []api.Route) bool {
	return slices.EqualFunc(a, b, func(x, y api.Route) bool {
		if c.Format() < FormatBalancers {
			x.WebSocketTimeout = y.WebSocketTimeout
		}
		return x.SameSettings(&y) && slices.Equal(x.Targets, y.Targets)
	})
}
