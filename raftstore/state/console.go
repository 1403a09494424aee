package state

import (
	"net/netip"
	"slices"
	"time"

	"slipway/api"
)

// PublishConsole lets the routers serve the console under a label below the domain of the rack; "" ends that. No app
// may have that name meanwhile: it would get the cookies of those who sign in.
type PublishConsole struct{ Name string }

// Type is the name of the command in the log.
func (PublishConsole) Type() string { return "publish_console" }

// ConsoleHost returns the host name under which routers serve the console; "" if they do not.
func (rack Rack) ConsoleHost() string {
	if rack.Console == "" {
		return ""
	}
	return rack.Console + "." + rack.Domain
}

// ConsoleKey names the route of the console.
var ConsoleKey = api.ConsoleKey

// consoleTimeout is how long the console may be silent. Some actions take a while, such as reading an upload.
const consoleTimeout = 10 * time.Minute

// ConsoleRoute returns the route that leads to the servers, if the console is published.
func (v *View) ConsoleRoute() (api.Route, bool) {
	r := api.Route{Key: ConsoleKey, Hosts: []string{v.rack.ConsoleHost()}, Scheme: api.SchemeHTTPS, Redirect: true,
		Timeout: consoleTimeout, Redirects: v.rack.Redirects(v.rack.Console)}
	for s := range v.Servers() {
		if at, err := netip.ParseAddrPort(s.Registry); err == nil && !at.Addr().IsUnspecified() { // routers look up no names
			r.Targets = append(r.Targets, api.Target{Process: api.ProcessID("server-" + s.ID), Addr: s.Registry})
		}
	}
	return r, v.rack.Console != ""
}

// changeConsoleRoute tells routers of a change to the servers or to the domain, if they serve the console.
func (c *change) changeConsoleRoute() {
	if c.rack.Console != "" {
		c.changeTable()
	}
}

// checkConsoleHost returns an error if one of the names that an app asks for is that of the console.
func (v *View) checkConsoleHost(hosts ...string) *api.Error {
	if host := v.rack.ConsoleHost(); host != "" && slices.Contains(hosts, host) {
		return api.Errorf(api.CodeConflict, "host %s belongs to the console; choose another name, or let an admin move "+
			"the console: slipway console publish NAME", host)
	}
	return nil
}

func (cmd PublishConsole) apply(c *change) *api.Error {
	before, rack := c.rack, c.rack
	rack.Console = cmd.Name
	if rack == before {
		return nil
	}
	c.saveRack(rack)
	if rack.Console == "" {
		c.event("console.unpublished", "", before.ConsoleHost(), "")
	} else if err := c.checkPublished(rack); err != nil {
		return err
	} else {
		c.event("console.published", "", rack.ConsoleHost(), "")
	}
	c.changeTable()
	return nil
}

// checkPublished returns an error if the routers of a rack cannot serve its console.
func (c *change) checkPublished(rack Rack) *api.Error {
	if rack.Domain == "" || rack.HTTPSPort == 0 {
		return api.Errorf(api.CodeConflict,
			"the console needs a domain and HTTPS, and the rack lacks one of them; see: slipway rack")
	}
	if route, _ := c.ConsoleRoute(); len(route.Targets) == 0 {
		return api.Errorf(api.CodeConflict, "routers reach servers by IP address, and no server has told one; "+
			"start them with an IP address in --registry-addr, see: slipway rack servers")
	}
	return nil
}
