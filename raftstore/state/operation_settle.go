package state

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// The restore or upgrade of a database is done when its clients reach it on the new data. If they never do, it goes
// back.

// awaitsAnswer reports whether the last restore or upgrade of a record is announced as done only when it settles.
func awaitsAnswer(r *api.VolumeRecord) bool { return r.Resource != "" && r.Restore.Course != nil }

// announceUse records the event of a restore or an upgrade whose data have come into use.
func (c *change) announceUse(r *api.VolumeRecord) {
	if !awaitsAnswer(r) {
		c.announceDone(r)
		return
	}
	into := r.Restore.Into
	c.event(restoreWord(r)+".switched", r.App, r.Name(),
		fmt.Sprintf("it starts on generation %d, on node %s", into.Number, into.NodeName))
}

func (c *change) announceSettled(r *api.VolumeRecord, late bool) {
	switch {
	case !awaitsAnswer(r):
	case late:
		c.event(restoreWord(r)+".unready", r.App, r.Name(), "its new data is in use, but it does not answer")
	default:
		c.announceDone(r)
	}
}

func (c *change) announceDone(r *api.VolumeRecord) {
	into := r.Restore.Into
	where := fmt.Sprintf("as generation %d on node %s", into.Number, into.NodeName)
	if r.Restore.Patch() != nil {
		where = "with its newest patch release"
	}
	text := into.Source() + " is in use, " + where
	if up := r.Restore.Upgrade; up != nil {
		text = strings.TrimSuffix(fmt.Sprintf("%s runs, %s; %s", up.To.Image, where, r.Restore.Message), "; ")
	}
	c.event(restoreWord(r)+".done", r.App, r.Name(), text)
}

// restoreWord returns what the events of the last restore, upgrade or import of a record are called.
func restoreWord(r *api.VolumeRecord) string { return string(r.Restore.Kind()) }

// DataBefore returns the generation that an Unsettled restore or upgrade of a database can go back to without a loss;
// nil if there is none. No client has reached the new data then. One part of the restore of a whole app never goes
// back, because the others stay.
func (v *View) DataBefore(r *api.VolumeRecord) *api.Generation {
	if id, _ := Unsettled(r); id == "" || r.Restore == nil || id != RestoreID(r) || !awaitsAnswer(r) ||
		r.Restore.Set != "" || r.Current.Number != r.Restore.Into.Number || v.reached(r) {
		return nil
	}
	if g := r.Replaced(); g != nil && g.Missing.IsZero() && len(g.Used) > 0 && v.keeps(g.Node) {
		return g
	}
	return nil
}

// reached reports whether clients may have reached a database on the generation in use.
func (v *View) reached(r *api.VolumeRecord) bool {
	for p := range v.ProcessesOf(r.Key()) {
		if p.Kind == api.KindService && p.Generation == r.Current.Number && (Endpoint(p) != "" || !p.ReadyAt.IsZero()) {
			return true
		}
	}
	return false
}

// checkStarted refuses an operation that builds on the data of a database which has not started on them yet. It would
// take the place of the one that brought them, which would then count as done and could no longer go back.
func (v *View) checkStarted(r *api.VolumeRecord) *api.Error {
	id, _ := Unsettled(r)
	if v.older().unstartedDataIsReplaceable() || id == "" || r.Restore == nil || id != RestoreID(r) || v.reached(r) {
		return nil
	}
	return v.busy(r.App, &api.Blocker{Kind: r.Restore.Kind(), ID: id, Text: r.Name() + " is starting on its new data"})
}

// goBack fails a restore or an upgrade whose data are in use. They are kept for a day.
func (c *change) goBack(r *api.VolumeRecord, why string) *api.Error {
	if RestartsForPatch(r) {
		return c.undoPatch(r, why)
	}
	found := c.DataBefore(r)
	if found == nil {
		return api.Errorf(api.CodeConflict, "%s cannot go back to its previous data", r.Name())
	}
	g := *found
	r.Restore.Status, r.Restore.Message, r.Restore.Ended = api.RestoreFailed, why, c.at
	amend(&r.Restore.Course, because(api.ReasonWentBack))
	r.Older = slices.DeleteFunc(r.Older, func(other api.Generation) bool { return other.Number == g.Number })
	c.event(restoreWord(r)+".failed", r.App, r.Name(), fmt.Sprintf("%s; it goes back to generation %d", why, g.Number))
	c.endHistory(r)
	c.use(r, g, "it goes back to its previous data")
	return nil
}
