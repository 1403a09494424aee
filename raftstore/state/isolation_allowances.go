package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// ClosingStage is how far an upgraded rack is with closing its apps by default.
type ClosingStage string

// The stages, in order.
const (
	// ClosingCollects means that the apps are still open, while the leader asks the nodes which calls they have seen.
	ClosingCollects ClosingStage = "collects"
	// ClosingSettles means that the apps are closed. The leader asks once more, because a call may have passed for the
	// first time after a node had answered.
	ClosingSettles ClosingStage = "settles"
	// ClosingDone is also the stage of a rack that was never open.
	ClosingDone ClosingStage = ""
)

// ClosedByDefault reports whether an app reaches only what was declared for it. On an upgraded rack, that begins when
// the calls between its apps have been recorded as allowances.
func (v *View) ClosedByDefault() bool {
	return !v.older().appsAreOpen() && v.rack.Closing != ClosingCollects
}

// AtStage returns a copy of the view in which the closing has another stage.
func (v *View) AtStage(stage ClosingStage) *View {
	other := *v
	other.rack.Closing = stage
	return &other
}

// beginClosing keeps a rack that has apps open until their calls are recorded.
func (c *change) beginClosing() {
	if rack := c.rack; len(c.AppNames()) > 0 {
		rack.Closing = ClosingCollects
		c.saveRack(rack)
	}
}

// AdvanceClosing records the allowances that a stage of the closing has found, and begins the next stage.
type AdvanceClosing struct {
	From       ClosingStage                    `json:",omitzero"`
	Allowances map[api.AppName][]api.Allowance `json:",omitzero"`
}

// SetAllowance adds an allowance to an app, or removes it.
type SetAllowance struct {
	App       api.AppName   `json:",omitzero"`
	Allowance api.Allowance `json:",omitzero"`
	Allowed   bool          `json:",omitzero"`
}

// Type names of the commands in the log.
func (AdvanceClosing) Type() string { return "advance_closing" }
func (SetAllowance) Type() string   { return "set_allowance" }

func (cmd AdvanceClosing) apply(c *change) *api.Error {
	rack := c.rack
	if rack.Closing != cmd.From || cmd.From == ClosingDone {
		return api.Errorf(api.CodeConflict, "the closing of the apps is not at the stage %q", cmd.From)
	}
	for _, name := range slices.Sorted(maps.Keys(cmd.Allowances)) {
		if a, ok := c.App(name); !ok || a.Closed || rack.Closed { // an admin has closed it since
			continue
		}
		for _, allowance := range cmd.Allowances[name] {
			if c.staying(name) && c.staying(allowance.From) {
				c.addAllowance(name, allowance)
			}
		}
	}
	rack.Closing = ClosingDone
	if cmd.From == ClosingCollects {
		rack.Closing = ClosingSettles
		c.event("network.closed", "", rack.Name, "calls between apps that are not declared and have no allowance")
	}
	c.saveRack(rack)
	return nil
}

// staying reports whether an app exists and is not being deleted.
func (v *View) staying(name api.AppName) bool {
	a, ok := v.App(name)
	return ok && !a.Deleting
}

func (cmd SetAllowance) apply(c *change) *api.Error {
	for _, name := range []api.AppName{cmd.App, cmd.Allowance.From} {
		if !c.staying(name) {
			return api.NotFound("app", string(name), c.AppNames())
		}
	}
	if cmd.App == cmd.Allowance.From {
		return api.Errorf(api.CodeInvalid, "app %s can always call its own services; name another app", cmd.App)
	}
	if cmd.Allowed {
		c.addAllowance(cmd.App, cmd.Allowance)
		return nil
	}
	if !c.dropAllowances(cmd.App, func(a api.Allowance) bool { return a == cmd.Allowance }) {
		return api.Errorf(api.CodeNotFound, "%s has no allowance for %s/%s; see: slipway apps network -a %[2]s",
			cmd.Allowance.From, cmd.App, cmd.Allowance.Service)
	}
	return nil
}

// addAllowance adds an allowance to an app that exists, unless the app has it already.
func (c *change) addAllowance(name api.AppName, allowance api.Allowance) {
	a, _ := c.app(name)
	if at, has := slices.BinarySearchFunc(a.Allowances, allowance, compareAllowances); !has {
		a.Allowances = slices.Insert(slices.Clone(a.Allowances), at, allowance)
		c.saveApp(a)
		c.allowanceEvent("network.opened", name, allowance)
	}
}

// dropAllowances removes some allowances of an app that exists, and reports whether it had any of them.
func (c *change) dropAllowances(name api.AppName, dropped func(api.Allowance) bool) bool {
	a, _ := c.app(name)
	before := a.Allowances
	if !withoutAllowances(&a, dropped) {
		return false
	}
	c.saveApp(a)
	for _, allowance := range before {
		if dropped(allowance) {
			c.allowanceEvent("network.closed", name, allowance)
		}
	}
	return true
}

// allowanceEvent records an event of the rack, because the users of one app may have no right to know the other.
func (c *change) allowanceEvent(event string, name api.AppName, a api.Allowance) {
	c.event(event, "", string(name), fmt.Sprintf("calls from %s to %s/%s", a.From, name, a.Service))
}

// withoutAllowances removes some allowances from a copy of an app's record, and reports whether it had any of them.
func withoutAllowances(a *api.App, dropped func(api.Allowance) bool) bool {
	if !slices.ContainsFunc(a.Allowances, dropped) {
		return false
	}
	if a.Allowances = slices.DeleteFunc(slices.Clone(a.Allowances), dropped); len(a.Allowances) == 0 {
		a.Allowances = nil // as a snapshot restores it
	}
	return true
}

func compareAllowances(a, b api.Allowance) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.From, b.From))
}

// updateAllowances changes the records of all apps, including the deleted ones that can still be restored.
func (c *change) updateAllowances(update func(*api.App) bool) {
	follow(c.Apps(), update, c.saveApp)
	follow(c.DeletedApps(), func(d *DeletedApp) bool { return update(&d.App) }, c.saveDeletedApp)
}

// forgetCaller removes the allowances for an app that is gone, so that the next app with its name does not get them.
func (c *change) forgetCaller(name api.AppName) {
	c.updateAllowances(func(a *api.App) bool {
		return withoutAllowances(a, func(allowance api.Allowance) bool { return allowance.From == name })
	})
}

// followAllowances gives the allowances for a renamed app its new name.
func (r *renaming) followAllowances() {
	r.change.updateAllowances(func(a *api.App) bool {
		changed := inEach(&a.Allowances, func(allowance *api.Allowance) bool { return r.inName(&allowance.From) })
		if changed {
			slices.SortFunc(a.Allowances, compareAllowances)
		}
		return changed
	})
}
