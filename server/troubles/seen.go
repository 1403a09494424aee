package troubles

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/server/steps"
)

// seen finds the services whose copies have shown their nodes a port or files that the manifest lacks.
func (s *search) seen(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok {
		return
	}
	for i := range r.Services {
		spec := &r.Services[i]
		copies := s.noticed(api.ServiceKey{App: a.Name, Service: spec.Name})
		s.strays(a, spec, copies)
		s.port(a, spec, copies)
	}
}

// straysShown is how many processes a trouble names.
const straysShown = 5

// strays finds the data of a service that no volume keeps.
func (s *search) strays(a *api.App, spec *api.ServiceSpec, copies []*api.Process) {
	t := api.Trouble{Kind: api.TroubleFiles, App: a.Name, Object: string(spec.Name), State: "unkept",
		Summary: fmt.Sprintf("%s is storing data outside a volume", spec.Name)}
	var all []api.Stray
	for _, p := range copies {
		own, kept := s.v.Seen(p).Strays, len(s.v.KeptStrays(p, s.Now)) > 0
		if len(own) == 0 || !p.Live() && s.Now.Sub(ended(p)) >= s.v.StraysKept(p) || len(t.Evidence) == straysShown {
			continue
		}
		if all == nil {
			t.Since = p.Created
		}
		all, t.Evidence = append(all, own...), append(t.Evidence, steps.Strays(s.v, p, own))
		if kept {
			t.State = "left"
			t.Summary = fmt.Sprintf("an earlier copy of %s left data behind outside a volume", spec.Name)
			t.Next = append(t.Next, api.RescueCommand(a.Name, spec.Name, p.ID))
		}
	}
	if all == nil {
		return
	}
	t.Advice = steps.StrayAdvice(a.Name, spec, all, steps.HoldsManifest(s.v, a.Release))
	if t.Advice != "" && t.Next != nil { // until then, they are refused
		t.Advice, t.Next = t.Advice+". Then run: "+strings.Join(t.Next, "; "), nil
	}
	s.add(t)
}

// noticed returns the copies of a service about which their nodes have noticed something, the oldest first.
func (s *search) noticed(k api.ServiceKey) (copies []*api.Process) {
	service, ok := s.v.Service(k)
	if !ok {
		return nil
	}
	for id := range service.Seen {
		if p, ok := s.v.Process(id); ok {
			copies = append(copies, p)
		}
	}
	slices.SortFunc(copies, func(a, b *api.Process) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return copies
}

// port finds a service whose URL leads to a port that does not speak HTTP.
func (s *search) port(a *api.App, spec *api.ServiceSpec, copies []*api.Process) {
	for _, p := range copies {
		wrong, advice := steps.PortAdvice(s.v.Seen(p), spec, steps.HoldsManifest(s.v, a.Release))
		if wrong != "" && p.Ready && s.v.SameProcesses(p.Release, a.Release, p.Service) {
			s.add(api.Trouble{Kind: api.TroublePort, App: a.Name, Object: string(spec.Name), State: "wrong", Since: p.Created,
				Summary: fmt.Sprintf("the URL for %s points to the wrong port", spec.Name), Urgent: true,
				Evidence: []string{wrong}, Advice: advice + "."})
			return
		}
	}
}
