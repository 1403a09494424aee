package state

import (
	"slices"

	"slipway/api"
)

// StoppedForMove reports whether a move to or from AWS has stopped an app's services, or is stopping them.
func (v *View) StoppedForMove(a *api.App) bool {
	r, ok := v.Release(v.TargetRelease(a))
	return ok && !r.Stopped && slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return s.Scale.Stopped })
}

// PausedForMove reports whether a move to or from AWS has paused an app's requests.
func (v *View) PausedForMove(a *api.App) bool {
	return slices.ContainsFunc(a.Pauses.All(), func(p api.Pause) bool {
		return p.Reason == api.ReasonMoving || v.older().showsMove(p)
	})
}

// MovingBuild returns the unfinished build with which one of an app's databases moves; nil for none.
func (v *View) MovingBuild(app api.AppName) *api.Build {
	for b := range v.BuildsOpen() {
		if b.App == app && b.Options.Moves != "" {
			return b
		}
	}
	return nil
}

// Deploys reports whether an app has a deployment in progress, or a MovingBuild that will lead to one.
func (v *View) Deploys(a *api.App) bool {
	d, ok := v.Deployment(a.Deployment)
	return ok && !d.Status.Ended() || v.MovingBuild(a.Name) != nil
}
