package state

import (
	"fmt"
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// SetScale sets the override of a service; nil resets it. With Keep, fields that Override leaves out keep the
// values of the earlier override.
type SetScale struct {
	Key      api.ServiceKey
	Override *api.ScaleOverride
	Keep     bool `json:",omitempty"`
}

// Autoscale sets the number of copies that the load requires.
type Autoscale struct {
	Key    api.ServiceKey
	Count  int
	Reason string
}

// SetWant stores which copies the rollout wants to be alive.
type SetWant struct {
	Key  api.ServiceKey
	Want []api.Want
}

// RestartService replaces the processes created before the entry's time, at the pace of a
// rollout.
type RestartService struct{ Key api.ServiceKey }

// Type names of the commands in the log.
func (SetScale) Type() string       { return "set_scale" }
func (Autoscale) Type() string      { return "autoscale" }
func (SetWant) Type() string        { return "set_want" }
func (RestartService) Type() string { return "restart_service" }

// Service returns the record of a service.
func (v *View) Service(k api.ServiceKey) (*api.Service, bool) {
	return table.Get(v.services, k.String())
}

// Services iterates over the services of an app.
func (v *View) Services(app api.AppName) iter.Seq[*api.Service] {
	return table.Values(v.services, string(app)+"/")
}

// AllServices iterates over the services of all apps.
func (v *View) AllServices() iter.Seq[*api.Service] { return table.Values(v.services, "") }

// WaitingServices iterates over the services with copies that could not be placed.
func (v *View) WaitingServices() iter.Seq[*api.Service] {
	return table.Joined(v.waiting, "", v.services)
}

// AgentServices iterates over the services that have a copy on each node.
func (v *View) AgentServices() iter.Seq[*api.Service] { return table.Joined(v.agents, "", v.services) }

// saveService stores the record of a service.
func (c *change) saveService(s api.Service) {
	c.older().explainService(&s)
	put(c, &c.services, s.Key.String(), &s)
	set(c, &c.waiting, s.Waiting != "", s.Key.String(), s.Key.String())
	agent := false
	for _, w := range s.Want {
		spec, ok := c.Spec(w.Release, s.Key.Service)
		agent = agent || ok && spec.Agent
	}
	set(c, &c.agents, agent, s.Key.String(), s.Key.String())
	c.changes.MarkService(s.Key)
}

// eraseService removes the record of a service.
func (c *change) eraseService(k api.ServiceKey) {
	drop(c, &c.services, k.String())
	drop(c, &c.waiting, k.String())
	drop(c, &c.agents, k.String())
	c.changes.MarkService(k)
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

func (cmd SetScale) apply(c *change) *api.Error {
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
	if Resized(s.Override, next) {
		s.RestartAt = c.at // resources are set when a copy is created
	}
	s.Override, s.Done = next, false
	if err := c.CheckScale(s.Key.App, s); err != nil {
		return err
	}
	c.saveService(s)
	c.event("service.scaled", s.Key.App, s.Key.String(), "")
	return nil
}

func (cmd Autoscale) apply(c *change) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	before, reason := s.Auto, cmd.Reason
	s.Auto = &api.AutoCount{Count: cmd.Count, Reason: cmd.Reason, At: c.at}
	c.capCopies(&s)
	if s.Auto.Quota != "" {
		reason += "; " + s.Auto.Quota
	}
	c.saveService(s)
	// While the quota holds it back, autoscaling asks again and again.
	if s.Auto.Quota == "" || before == nil || before.Quota == "" || before.Count != s.Auto.Count {
		c.event("service.autoscaled", s.Key.App, s.Key.String(), fmt.Sprintf("to %d: %s", s.Auto.Count, reason))
	}
	return nil
}

// Resized reports whether two overrides give a copy different resources.
func Resized(a, b *api.ScaleOverride) bool {
	var x, y api.ScaleOverride
	if a != nil {
		x = *a
	}
	if b != nil {
		y = *b
	}
	return x.CPU != y.CPU || x.Memory != y.Memory
}

func (cmd SetWant) apply(c *change) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	if !s.Done { // or the rollout has decided before that
		s.Want = slices.Clone(cmd.Want)
	}
	if len(s.Want) == 0 {
		s.Waiting = ""
	}
	c.saveService(s)
	return nil
}

func (cmd RestartService) apply(c *change) *api.Error {
	s, err := c.service(cmd.Key)
	if err != nil {
		return err
	}
	for _, r := range c.RecordedVolumes(cmd.Key) {
		if err := c.refusal(api.OpRestart, r); err != nil {
			return err
		}
	}
	s.RestartAt, s.Done = c.at, false
	c.saveService(s)
	c.event("service.restarted", s.Key.App, s.Key.String(), "")
	return nil
}
