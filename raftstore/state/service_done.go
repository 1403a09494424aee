package state

import (
	"slices"

	"slipway/api"
)

// noteDone takes back the copy of a service that may end, when it has exited with 0 by itself. That is part of the
// report, or the scheduler would replace the copy first.
func (c *change) noteDone(p *api.Process) {
	spec, described := c.Spec(p.Release, p.Service)
	if !described || !spec.MayEnd() || p.Kind != api.KindService || p.Desired != api.DesiredRun {
		return
	}
	a, exists := c.App(p.App)
	s, err := c.service(p.Key())
	if !exists || err != nil || s.Scaled(spec.Scale).Count != 1 || p.Created.Before(s.RestartAt) ||
		!c.SameProcesses(p.Release, c.TargetRelease(a), p.Service) {
		return
	}
	s.Done, s.Want, s.Waiting = true, nil, ""
	c.saveService(s)
	c.event("service.done", p.App, p.Key().String(), string(p.ID)+" has exited with 0, and is not started again")
}

// undoDone lets the services of an app run again that have done their work.
func (c *change) undoDone(app api.AppName) {
	for _, s := range slices.Collect(c.Services(app)) {
		if again := *s; s.Done {
			again.Done = false
			c.saveService(again)
		}
	}
}
