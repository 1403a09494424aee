package proposals

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// involved returns everybody who has chosen a part of what a proposal deploys. next is its outline, and running is the
// release that it replaces. state.ApproveProposal refuses these names, and nothing else decides who may approve.
func (rn *Runner) involved(v *state.View, a *api.App, p *state.Proposal, running, next *api.Release) ([]string, error) {
	changers, err := rn.variableAuthors(v, running, next)
	if err != nil {
		return nil, err
	}
	names := slices.Concat(p.Authors, sharedAuthors(v, a, running, next))
	back := p.Change.Kind == api.ProposeRollback
	sameCode := func(r *api.Release) bool { return r.Build == next.Build }
	sameVariables := func(r *api.Release) bool { return r.EnvDigest == next.EnvDigest }
	if b, ok := v.Build(next.Build); ok && b.ID != running.Build && (!back || !wasLive(v, a, sameCode)) {
		names = slices.Concat(names, buildAuthors(b), buildChoosers(v, a, b), manifestEditors(v, running, b))
	}
	switch {
	case !back:
		names = append(names, changers...)
	case !p.Change.CodeOnly && !wasLive(v, a, sameVariables):
		names = append(append(names, next.Author), changers...)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// wasLive reports whether an app has run a release that matches, as far as its history goes back.
func wasLive(v *state.View, a *api.App, matches func(*api.Release) bool) bool {
	has := func(id api.ReleaseID) bool {
		r, ok := v.Release(id)
		return ok && matches(r)
	}
	for d := range v.Deployments(a.Name) {
		if d.Status == api.DeploySucceeded && (has(d.Release) || has(d.Previous)) {
			return true
		}
	}
	return false
}

func buildAuthors(b *api.Build) []string { return append([]string{b.Author}, b.Authors...) }

// buildChoosers returns who has put a build in place of another: in a release of the app, or by deploying it anywhere.
// Changing the variables of a build that is already there is no choice of that build.
func buildChoosers(v *state.View, a *api.App, b *api.Build) (names []string) {
	for r := range v.Releases(a.Name) {
		if r.Build == b.ID && releases.Before(v, r).Build != b.ID {
			names = append(names, r.Author)
		}
	}
	for d := range v.Deployments(b.App) {
		r, known := v.Release(d.Release)
		before, replaced := v.Release(d.Previous)
		if known && r.Build == b.ID && (!replaced || before.Build != b.ID) {
			names = append(names, d.Author)
		}
	}
	return names
}

// variableAuthors returns who has set or removed a variable that differs between running and next. Each release starts
// from the variables of the one before, so that may have been in any release that waits between them. Variables are
// compared as they were written: a release that only picks up a new shared value is not its author's change.
func (rn *Runner) variableAuthors(v *state.View, running, next *api.Release) (names []string, err error) {
	if running.ID == "" { // everybody may have helped to set the app up
		return nil, nil
	}
	live, err := rn.cfg.Releases.Written(running)
	if err != nil {
		return nil, err
	}
	var final map[string]string
	carried := false // changes that were saved before running was made, as before a rollback, may still wait
	for r := range v.Releases(running.App) {
		if next.Number != 0 && r.Number > next.Number {
			continue
		}
		if r.Number <= running.Number && !carried {
			break
		}
		carried = carried || r.ID == releases.CarriedID(releases.Before(v, r).ID)
		after, err1 := rn.cfg.Releases.Written(r)
		before, err2 := rn.cfg.Releases.Written(releases.Before(v, r))
		if err := cmp.Or(err1, err2); err != nil {
			return nil, err
		}
		if final == nil {
			final = map[string]string{}
			maps.Copy(final, after)
		}
		goesOut := func(name string) bool {
			return differs(name, before, after) && !differs(name, after, final) && differs(name, live, final)
		}
		if slices.ContainsFunc(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after)), goesOut) {
			names = slices.Concat(names, []string{r.Author}, authorsBehind(v, r))
		}
	}
	return names, nil
}

// differs reports whether a variable has another value in a than in b, or is set in only one of them.
func differs(name string, a, b map[string]string) bool {
	first, inA := a[name]
	second, inB := b[name]
	return inA != inB || first != second
}

// authorsBehind returns the authors of the build for which a release's variables were set. A commit can bring
// variables, and their release then has only the name that the commit claims.
func authorsBehind(v *state.View, r *api.Release) (names []string) {
	for b := range v.SourceBuilds(r.App) {
		if b.Created.Before(r.Created) {
			break
		}
		names = nil
		if b.Author == r.Author {
			names = b.Authors
		}
	}
	return names
}

// sharedAuthors returns who has set the shared values that an app does not run with yet.
func sharedAuthors(v *state.View, a *api.App, running, next *api.Release) (names []string) {
	for reference := range next.Shared {
		shared, ok := v.SharedFor(a, reference)
		if !ok || running.ID == "" {
			continue
		}
		version, used := running.Shared[reference]
		if used && version != shared.Version || !used && shared.Changed.After(running.Created) {
			names = append(names, shared.Author)
		}
	}
	return names
}

// sharedSince returns a shared variable whose value in a release was set after its proposal was made; "" for none. A
// value from a secret store does not count, because no user of the rack has chosen it.
func sharedSince(v *state.View, a *api.App, p *state.Proposal, r *api.Release) (first string) {
	for reference, version := range r.Shared {
		shared, ok := v.SharedFor(a, reference)
		if ok && strings.HasPrefix(reference, api.SharedPrefix) && shared.Version == version &&
			shared.Changed.After(p.Created) && (first == "" || reference < first) {
			first = reference
		}
	}
	return first
}

// manifestEditors returns who has edited the held manifest of a build since the running one. Such an edit stays in the
// app when its own proposal is rejected, and goes out with the next build of anybody.
func manifestEditors(v *state.View, running *api.Release, b *api.Build) (names []string) {
	base, ok := v.Build(running.Build)
	if !ok || !isHeld(b) {
		return nil
	}
	if origin, ok := v.Build(base.Promoted); ok && origin.App == b.App {
		base = origin
	}
	var later *api.Build
	for earlier := range v.SourceBuilds(b.App) {
		if b.Precedes(earlier) || !isHeld(earlier) || earlier.Status == api.BuildFailed {
			continue
		}
		if later != nil && editRemains(earlier, later, b) {
			names = append(names, buildAuthors(later)...)
		}
		if later = earlier; !base.Precedes(later) {
			break
		}
	}
	return names
}

// editRemains reports whether a user has edited a manifest between two builds, and the final build may have that edit.
// It has not if all the lines that the edit added are gone again.
func editRemains(before, after, final *api.Build) bool {
	derived := before.Stored != nil && after.Stored != nil && after.Stored.Derived != ""
	if before.Manifest == after.Manifest || derived && reflect.DeepEqual(before.Stored.Edits, after.Stored.Edits) {
		return false
	}
	has := func(b *api.Build) func(string) bool {
		lines := strings.Split(b.Manifest, "\n")
		return func(line string) bool { return slices.Contains(lines, line) }
	}
	added := slices.DeleteFunc(strings.Split(after.Manifest, "\n"), has(before))
	return len(added) == 0 || slices.ContainsFunc(added, has(final))
}
