package state

import (
	"iter"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// DrainsMax is the maximum number of log drains. Every node runs all of them.
const DrainsMax = 20

// LogDrain sends the logs of apps to a target outside the rack. Name, App and URL are as in api.Drain.
type LogDrain struct {
	Name    string
	App     api.AppName `json:",omitempty"`
	URL     string
	Rack    bool      `json:",omitempty" since:"7"` // also sends the logs of servers, agents and routers
	Sealed  []byte    // the api.DrainTarget, encrypted with the servers' keyring
	Created time.Time // set by Apply, as Version, which changes with the log drain
	Version uint64
}

// Commands about log drains.
type (
	// PutLogDrain stores a log drain. It replaces the one with the same name, whose place in the logs it keeps.
	PutLogDrain    struct{ Drain LogDrain }
	RemoveLogDrain struct{ Name string }
)

// Type names of the commands in the log.
func (PutLogDrain) Type() string    { return "put_drain" }
func (RemoveLogDrain) Type() string { return "remove_drain" }

// Drain returns a log drain.
func (v *View) Drain(name string) (*LogDrain, bool) { return table.Get(v.drains, name) }

// DrainNames returns the names of all log drains.
func (v *View) DrainNames() []string { return table.Keys(v.drains) }

// Drains returns the log drains, by name.
func (v *View) Drains() iter.Seq[*LogDrain] { return table.Values(v.drains, "") }

func (c *change) saveDrain(r LogDrain) { put(c, &c.drains, r.Name, &r) }

func (c *change) eraseDrain(name string) { drop(c, &c.drains, name) }

func (cmd PutLogDrain) apply(c *change) *api.Error { return c.putDrain(cmd.Drain) }

func (c *change) putDrain(r LogDrain) *api.Error {
	old, known := c.Drain(r.Name)
	_, exists := c.App(r.App)
	what := "drain.added"
	r.Created, r.Version, c.value = c.at, c.Index(), r.Name
	switch {
	case r.Name == "" || r.URL == "" || len(r.Sealed) == 0:
		return api.Errorf(api.CodeInvalid, "a drain needs a name and a URL")
	case r.App != "" && !exists:
		return api.NotFoundSee("app", string(r.App), nil, "slipway apps")
	case !known && len(c.DrainNames()) >= DrainsMax:
		return api.Errorf(api.CodeExhausted, "the rack has %d drains, the limit; remove one: slipway rack drains remove NAME",
			DrainsMax)
	case known && old.App == r.App:
		r.Created = old.Created
	}
	if known {
		what = "drain.changed"
	}
	c.saveDrain(r)
	c.event(what, r.App, r.Name, "sends lines to "+r.URL)
	return nil
}

func (cmd RemoveLogDrain) apply(c *change) *api.Error { return c.removeDrain(cmd.Name) }

func (c *change) removeDrain(name string) *api.Error {
	r, ok := c.Drain(name)
	if !ok {
		return api.NotFoundSee("drain", name, c.DrainNames(), "slipway rack drains")
	}
	c.eraseDrain(name)
	c.event("drain.removed", r.App, name, "sent lines to "+r.URL)
	return nil
}
