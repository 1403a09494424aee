package releases

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// DescribeStart tells how the next release of an app differs from the active one, and what it leaves out. It returns
// nil if the newest release is the active one, and nothing has failed lately.
func (mk *Maker) DescribeStart(v *state.View, a *api.App) (*api.NextRelease, error) {
	s, err := mk.Start(v, a.Name)
	if err != nil {
		return nil, err
	}
	active, ok := v.Release(a.Release)
	if !ok {
		active = &api.Release{App: a.Name}
	}
	live, err := mk.Env(active)
	if err != nil {
		return nil, err
	}
	next := &api.NextRelease{
		Build: s.Code().Build, EnvNames: slices.Sorted(maps.Keys(manifest.WithoutFileValues(s.Env))),
		NotLive: NewChanges(live, s.Env).Diff(), Outdated: s.Outdated && !HasFailed(v, s.Newest),
	}
	if d, ok := v.Deployment(a.Deployment); ok && didNotGoLive(d) {
		if r, ok := v.Release(d.Release); ok && r.Build != next.Build && r.Build != active.Build {
			next.FailedBuild = r.Number
		}
	}
	if next.Failed, err = mk.leftOut(v, s); s.Newest.ID == active.ID && len(next.Failed) == 0 {
		return nil, err
	}
	return next, err
}

// leftOut returns the changes of variables that have failed to deploy, and that nobody has set again. It looks back
// past one successful deployment, so that the next git push does not hide a secret that never went live.
func (mk *Maker) leftOut(v *state.View, s Start) (all []api.FailedVariables, err error) {
	if s.Live == nil {
		return nil, nil
	}
	successes, listed := 0, map[string]bool{}
	for d := range v.Deployments(s.Live.App) {
		if d.Status == api.DeploySucceeded {
			if successes++; successes > 1 {
				break
			}
		}
		tried, stored := v.Release(d.Release)
		before, ok := v.Release(d.Previous)
		if !stored || !ok || !didNotGoLive(d) {
			continue
		}
		failed, err := mk.failedChanges(v, before, tried)
		if err != nil {
			return nil, err
		}
		changes := failed.Without(func(name string) bool { return listed[name] || !sameValue(name, s.Env, failed.From) })
		for _, name := range changes.Names() {
			listed[name] = true
		}
		if !changes.Empty() {
			all = append(all,
				api.FailedVariables{Number: tried.Number, Changes: changes.Diff(), CanPromote: tried.Number > s.Live.Number})
		}
	}
	return all, nil
}

// CarriedID returns the ID of the release that keeps what was waiting when made was created. It depends only on made,
// so others can find it.
func CarriedID(made api.ReleaseID) api.ReleaseID {
	sum := sha256.Sum256([]byte(made))
	return api.NewIDs(binary.BigEndian.Uint64(sum[:])).Release()
}
