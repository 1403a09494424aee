package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// Forgotten says that the servers were restored to a time before a switch of a database. Neither the generation in use
// nor the archive has its last commits.
type Forgotten struct {
	// Newest is the standby that has them; nil if no copy that has answered does.
	Newest *api.Standby
	Cause  string
	// Next are the commands that put Newest into use.
	Next []string
}

// ForgottenOf returns what the leader has found out about the roles of a database; nil if they are right.
func (v *View) ForgottenOf(r *api.VolumeRecord) *Forgotten {
	s := r.Newest()
	switch {
	case s != nil && !v.Removed(s.Node):
		f := &Forgotten{Newest: s, Cause: fmt.Sprintf(
			"node %s has the newest data of %s, from a switch that the servers have forgotten", s.NodeName, r.Name())}
		if v.older().revertsSkipStandbys() {
			f.Next = []string{"slipway rack upgrade --finish"}
		}
		f.Next = append(f.Next, api.RevertCommand(r.App, r.Name(), s.Number))
		return f
	case s != nil || r.Replication != nil && r.Replication.Has(api.ReasonRolesForgotten):
		return &Forgotten{Cause: fmt.Sprintf(
			"the servers have forgotten a change of roles of %s, and no copy that answers is its newest primary", r.Name())}
	}
	return nil
}

// KeepsNewest returns the error for whatever would replace the data of a database while a standby has newer ones; nil
// if none has.
func (v *View) KeepsNewest(r *api.VolumeRecord) error {
	f := v.ForgottenOf(r)
	if f == nil || f.Newest == nil {
		return nil
	}
	return api.Errorf(api.CodeConflict, "%s; go on with them first: %s", f.Cause, strings.Join(f.Next, "; then: "))
}

// WhyUnsafe is NoFailover that also knows of roles that the servers have forgotten.
func (v *View) WhyUnsafe(r *api.VolumeRecord) string {
	if f := v.ForgottenOf(r); f != nil {
		return f.Cause
	}
	return v.NoFailover(r)
}

// adoptNewest makes the standby with the newest data the primary again. If its process runs, it goes on: a second one
// must not start on its files. The other copies may have commits of their own, so they are kept for a day.
func (c *change) adoptNewest(r *api.VolumeRecord) {
	const reason = "another copy has newer data"
	newest, x := *r.Newest(), r.Replication
	if r.Moving() {
		c.failMove(r, reason)
	}
	r.Standbys = slices.DeleteFunc(slices.Clone(r.Standbys), func(s api.Standby) bool { return s.Number == newest.Number })
	c.demote(r)
	for _, s := range slices.Backward(slices.Clone(r.Standbys)) {
		c.dismiss(r, s.Number, true, reason)
	}
	r.Current = c.inUseFromNow(r, newest.Generation)
	c.setSafe(r, false)
	x.Revision, x.Primary, x.Served, x.Switch, x.Aborted = x.Revision+1, "", "", nil, time.Time{}
	x.Problem, x.Reason, x.Sick, x.Refusing = "", "", nil, false
	if p, ok := c.Process(newest.Process); ok && p.Live() {
		c.promote(r, p)
	}
	c.saveVolume(*r)
}
