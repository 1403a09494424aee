package troubles

import "slipway/api"

// protectionsShown is how many missing protections a trouble names.
const protectionsShown = 5

// protections finds an app whose live release lacks a protection that its manifest asks for. Such a release was built
// by an earlier version of the rack.
func (s *search) protections(a *api.App) {
	r, ok := s.v.Release(a.Release)
	if !ok || r.Stopped || s.Unprotected == nil {
		return
	}
	missing := s.unprotected(r)
	if len(missing) == 0 {
		return
	}
	s.add(api.Trouble{
		Kind: api.TroublePort, App: a.Name, Object: string(a.Name) + "/protection", State: "unprotected",
		Urgent:   true,
		Summary:  "a protection in the manifest is not in effect, so the app may be open to everyone",
		Evidence: missing[:min(len(missing), protectionsShown)],
		Advice:   "Correct the manifest or set the variable, and deploy the app again.",
		Next:     []string{command(a.Name, "deploy")},
	})
}

// unprotected is Input.Unprotected, remembered for as long as the release is live.
func (s *search) unprotected(r *api.Release) []string {
	k := api.ServiceKey{App: r.App}
	e := s.Memo.entries[k]
	if e == nil || e.release != r.ID {
		missing, err := s.Unprotected(r)
		if err != nil {
			return nil // the next search tries again
		}
		if s.Memo.entries == nil {
			s.Memo.entries = map[api.ServiceKey]*memoEntry{}
		}
		e = &memoEntry{release: r.ID, unprotected: missing}
		s.Memo.entries[k] = e
	}
	e.used = true
	return e.unprotected
}
