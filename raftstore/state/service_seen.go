package state

import (
	"reflect"

	"slipway/api"
)

// Seen returns what the node of a copy has noticed about it; nil for nothing.
func (v *View) Seen(p *api.Process) *api.Seen {
	if !isCopy(p) {
		return nil
	}
	if s, ok := v.Service(p.Key()); ok {
		return s.Seen[p.ID]
	}
	return nil
}

// noteSeen stores that, and forgets it of the processes that the rack no longer has.
func (c *change) noteSeen(p *api.Process, seen *api.Seen) {
	if reflect.DeepEqual(seen, c.Seen(p)) || !isCopy(p) {
		return
	}
	s, err := c.service(p.Key())
	if err != nil {
		return // the service is gone
	}
	before := s.Seen
	if old := before[p.ID]; old != nil && old.KeptUnder != "" && seen != nil { // a node does not know of renames
		seen = new(*seen)
		seen.KeptUnder = old.KeptUnder
	}
	s.Seen = map[api.ProcessID]*api.Seen{}
	for id, other := range before {
		if _, ok := c.Process(id); ok && id != p.ID {
			s.Seen[id] = other
		}
	}
	if !seen.IsZero() {
		s.Seen[p.ID] = seen
		if seen.Inherited != "" && s.Inherited != api.VolumesUsed {
			s.Inherited = seen.Inherited
		}
	}
	if len(s.Seen) == 0 {
		s.Seen = nil
	}
	c.saveService(s)
}

func isCopy(p *api.Process) bool { return p.Kind == api.KindService || p.Kind == api.KindStandby }
