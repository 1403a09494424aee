package state

import (
	"slices"
	"time"

	"slipway/api"
)

// SetVisitorPassword closes an app to visitors for the rest of its life. It is refused if the app has a password.
type SetVisitorPassword struct {
	App api.AppName
	// Created identifies the app, because a preview's name is used again.
	Created  time.Time
	Password api.VisitorPassword
}

// Type is the name of the command in the log.
func (SetVisitorPassword) Type() string { return "set_visitor_password" }

func (cmd SetVisitorPassword) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.VisitorPassword != nil || !a.Created.Equal(cmd.Created) {
		return api.Errorf(api.CodeConflict, "app %s already has a password for its visitors, or was replaced", a.Name)
	}
	a.VisitorPassword = &cmd.Password
	c.saveApp(a)
	return nil
}

// HoldsCopiedData reports whether an app has a copy of real data, so that its visitors must sign in or enter its
// password. That is a preview that was filled from a backup or an import. Seed data does not count.
func (v *View) HoldsCopiedData(a *api.App) bool {
	switch {
	case a.VisitorPassword != nil:
		return true
	case a.Preview == nil || v.older().previewsWithDataAreOpen():
		return false
	}
	return a.Preview.Stage == api.PreviewUnmasked || slices.ContainsFunc(v.Volumes(a.Name), wasFilled)
}

// wasFilled reports whether a volume has been given data from a backup or an import.
func wasFilled(r *api.VolumeRecord) bool {
	return r.Restore != nil && (r.Restore.Backup != "" || r.Restore.Import != nil)
}

// BehindPassword reports whether the visitors of an app must enter its password, because they cannot sign in at the
// console.
func (v *View) BehindPassword(a *api.App) bool {
	return a.VisitorPassword != nil && v.rack.Console == ""
}
