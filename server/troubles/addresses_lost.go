package troubles

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// lostAddresses finds the services of an app at whose default addresses an app of another team answers. It does not
// name that app. Within a team, moving an address is an ordinary way to replace one app with another.
func (s *search) lostAddresses(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok {
		return
	}
	main := state.MainOf(r.Services)
	for i := range r.Services {
		spec := &r.Services[i]
		if !spec.Routed() {
			continue
		}
		lost := s.v.LostAddresses(api.ServiceKey{App: a.Name, Service: spec.Name}, main)
		lost = slices.DeleteFunc(lost, func(h *state.Host) bool {
			owner, ok := s.v.App(h.App)
			return ok && owner.Team == a.Team
		})
		if len(lost) == 0 {
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleDomain, App: a.Name, Object: string(spec.Name), State: "taken",
			Since: lost[0].Since, Summary: "another app answers at an address of " + string(spec.Name),
			Advice: "To take an address back, you need access to both apps. Otherwise, ask an admin.",
		}
		for _, h := range lost {
			t.Evidence = append(t.Evidence, h.Name+" belongs to another app")
			t.Next = append(t.Next, command("", "domains", "move", h.Name, string(a.Name)))
		}
		s.add(t)
	}
}
