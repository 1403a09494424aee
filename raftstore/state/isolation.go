package state

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// CloseNetwork closes an app to calls of other apps, or opens it. Without an app, it does that for all of them.
// Outgoing means the calls that the app makes instead. Closing also removes the allowances.
type CloseNetwork struct {
	App      api.AppName `json:",omitzero"`
	Outgoing bool        `json:",omitzero"`
	Closed   bool        `json:",omitzero"`
}

// Type is the name of the command in the log.
func (CloseNetwork) Type() string { return "close_network" }

func (cmd CloseNetwork) apply(c *change) *api.Error {
	event := "network.opened"
	if cmd.Closed {
		event = "network.closed"
	}
	if err := c.checkIsolation(cmd.Closed); err != nil {
		return err
	}
	if cmd.App == "" {
		for _, name := range c.AppNames() {
			c.dropAllowances(api.AppName(name), func(api.Allowance) bool { return cmd.Closed })
		}
		if rack := c.rack; rack.Closed != cmd.Closed {
			rack.Closed = cmd.Closed
			c.saveRack(rack)
			c.event(event, "", rack.Name, "calls between all apps")
		}
		return nil
	}
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	setting, what := &a.Closed, "calls from other apps"
	if cmd.Outgoing {
		setting, what = &a.Confined, "calls to other apps"
	}
	if *setting != cmd.Closed {
		*setting = cmd.Closed
		c.saveApp(a)
		c.event(event, a.Name, string(a.Name), what)
	}
	c.dropAllowances(a.Name, func(api.Allowance) bool { return cmd.Closed && !cmd.Outgoing })
	return nil
}

// Closes reports whether an app has a team, is closed or confined, or has a closed service in a release that runs or
// is deployed.
func (v *View) Closes(a *api.App) bool {
	return a.Team != "" || a.Closed || a.Confined || v.releaseCloses(a.Release) || v.releaseCloses(v.TargetRelease(a))
}

func (v *View) releaseCloses(id api.ReleaseID) bool {
	r, ok := v.Release(id)
	return ok && hasClosed(r)
}

func hasClosed(r *api.Release) bool {
	for i := range r.Services {
		if r.Services[i].Closed {
			return true
		}
	}
	return false
}

// namedMax is how many nodes an error names.
const namedMax = 3

// checkIsolation refuses a change that closes something while a node would let every call through.
func (c *change) checkIsolation(closes bool) *api.Error {
	if !closes {
		return nil
	}
	var nodes []string
	for n := range c.Nodes() {
		if why := noIsolation(n); why != "" && n.Capacity.CPU > 0 { // one that never started runs nothing
			nodes = append(nodes, fmt.Sprintf("%s (%s)", n.Name, why))
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	slices.Sort(nodes)
	if len(nodes) > namedMax {
		nodes = append(nodes[:namedMax], fmt.Sprintf("and %d more", len(nodes)-namedMax))
	}
	return api.Errorf(api.CodeConflict,
		"nothing can be closed while a node cannot keep apps apart: %s; upgrade or remove it, see: slipway nodes",
		strings.Join(nodes, ", "))
}

// checkIsolates refuses a node that would let every call through while something is closed.
func (c *change) checkIsolates(n *api.Node) *api.Error {
	why := noIsolation(n)
	if why == "" {
		return nil
	}
	closed := c.rack.Closed
	for a := range c.Apps() {
		closed = closed || c.Closes(a)
	}
	if !closed {
		return nil
	}
	return api.Errorf(api.CodeConflict, "the rack has closed apps, and node %s cannot keep apps apart: %s; "+
		"upgrade it, and run slipwayd check there, or open what is closed, see: slipway apps network", n.Name, why)
}
