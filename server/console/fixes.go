package console

import (
	"fmt"
	"net/url"
	"slices"

	"slipway/api"
)

// fix is a button that opens the form for ending a trouble.
type fix struct{ Label, Address string }

// fixes returns the buttons of a trouble, the most promising first. A trouble that has a cause gets none, because it
// ends with that cause.
func (l *call) fixes(t *api.Trouble) (all []fix) {
	if t.App == "" || t.Cause != "" {
		return nil
	}
	offer := func(label, form, value string) {
		all = append(all, fix{label, appPath(t.App, form) + url.QueryEscape(value)})
	}
	if u := t.Undo; u != nil && u.Cancel {
		offer("Cancel deployment", "cancel", "")
	} else if u != nil {
		offer(fmt.Sprintf("Roll back to v%d", u.Number), "rollback?release=", string(u.Release))
	}
	switch {
	case t.Kind == api.TroubleService && t.Reason == api.ReasonOutOfMemory:
		offer("Add memory", "scale?service=", t.Object)
	case t.Kind == api.TroubleService && t.Reason == api.ReasonUnhealthy:
		offer("Restart", "restart?service=", t.Object)
	case t.Kind == api.TroublePort && t.State == "wrong":
		offer("Set port", "manifest/port?service=", t.Object)
	case t.Kind == api.TroubleTimer && t.State == "failed":
		offer("Run again", "timers/run?timer=", t.Object)
	case t.Kind == api.TroubleBackup && t.State != "unstored" && l.isDatabase(t.App, t.Object):
		offer("Back up now", "data/backup?resource=", t.Object)
	}
	if len(all) == 0 || !l.deploysTo(t.App) {
		return nil
	}
	return all
}

// isDatabase reports whether a name is that of an app's resource. The troubles of backups can also name volumes.
func (l *call) isDatabase(app api.AppName, name string) bool {
	resources, _ := l.rack.Resources(l, app) // the page can do without a button
	return slices.ContainsFunc(resources, func(r api.ResourceInfo) bool { return string(r.Name) == name })
}

// deploysTo reports whether the caller may change an app that they can see. A token can have another role for each.
func (l *call) deploysTo(app api.AppName) bool {
	if len(l.who.Also) == 0 || app == l.app() {
		return l.deploys()
	}
	info, err := l.rack.App(l, app)
	return err == nil && api.RoleRank(info.Role) >= api.RoleRank(api.RoleDeployer)
}
