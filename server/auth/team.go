package auth

import (
	"slipway/api"
)

// Limited reports whether the identity is for some apps or teams only. Apps alone does not tell.
func (i Identity) Limited() bool { return len(i.Apps)+len(i.Teams) > 0 }

// checkFree judges a request of a team's token for a name that no app has; false for other requests. A free name
// belongs to nobody, so only a call that creates an app gets through, and that checks the team itself.
func (i Identity) checkFree(app api.AppName, creates bool) (free bool, err error) {
	if len(i.Teams) == 0 || i.store == nil || app == "" {
		return false, nil
	}
	v := i.store.View()
	t, known := v.Token(i.Token)
	if _, exists := v.App(app); exists || !known || v.ReachesName(t.As(i.least), app) {
		return false, nil
	}
	if creates {
		return true, nil
	}
	var own []string
	for a := range v.Apps() {
		if v.RoleIn(t, a) != "" {
			own = append(own, string(a.Name))
		}
	}
	return true, api.NotFoundSee("app", string(app), own, "slipway apps")
}

// checkStill returns an error if an app that a stream is about has left the teams of its caller.
func (i Identity) checkStill(app api.AppName) error {
	if i.store == nil || !i.Limited() {
		return nil
	}
	if _, exists := i.store.View().App(app); !exists {
		return nil
	}
	return i.CheckAccess(app)
}
