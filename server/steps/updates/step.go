package updates

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/backups"
)

// Step proposes an update each night, for each app that asks for them and has none that waits.
func Step(v *state.View, ch state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	for _, a := range steps.Apps(v, ch) {
		r, ok := v.Release(a.Release)
		if !ok || r.Updates == nil || r.Stopped || a.Deleting || a.Origin != "" || a.Preview != nil ||
			v.TargetRelease(a) != a.Release || state.OnlyPromoted(a) != nil || v.UpdateOf(a.Name) != nil {
			continue
		}
		since := a.UpdateSought
		if since.IsZero() {
			since = r.Created
		}
		if due := backups.NextTurn(api.ServiceKey{App: a.Name}, "", in.Since(since)); in.Now.Before(due) {
			wake = steps.Sooner(wake, due)
			continue
		}
		cmds = append(cmds, state.CreateProposal{Proposal: *Propose(v, a, in.IDs.Proposal(), "rack")})
	}
	return cmds, wake
}

// Propose returns a new update of an app that has an active release. Who asks for it has no part in the images, and so
// may approve it, unless the app wants a second person.
func Propose(v *state.View, a *api.App, id api.ProposalID, author string) *state.Proposal {
	p := &state.Proposal{Proposal: api.Proposal{
		ID: id, App: a.Name, Change: api.ProposedChange{Kind: api.ProposeUpdate}, Author: author, Asked: true,
		Summary: "look for new images", Build: v.ActiveBuild(a), Irreversible: true, Trial: &api.Trial{},
		Private: true, // a process may print its variables when it fails
	}}
	if a.Pipeline != nil && a.Pipeline.Approval {
		p.Authors = append(state.AsChoosers(imageChoosers(v, a)...), author)
	}
	p.Basis = v.Basis(a, &p.Change)
	return p
}

// imageChoosers returns who has named the images that an app runs, as far as its builds go back. They may be able to
// push to those names.
func imageChoosers(v *state.View, a *api.App) (names []string) {
	runs, ok := v.Build(v.ActiveBuild(a))
	if !ok {
		return nil
	}
	for _, spec := range runs.Services {
		if spec.Image == "" || spec.Resource != "" {
			continue
		}
		first := runs
		for b := range v.SourceBuilds(a.Name) {
			has := slices.ContainsFunc(b.Services, func(s api.ServiceSpec) bool { return s.Image == spec.Image })
			if has && !first.Precedes(b) {
				first = b
			}
		}
		names = slices.Concat(names, []string{first.Author}, first.Authors)
	}
	return names
}
