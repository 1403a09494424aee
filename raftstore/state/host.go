package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Host is a host name that releases ask for, and the one app that owns it. The addresses of an app under the rack's
// domain belong to it without a record, unless other apps ask for them.
type Host struct {
	Name string `json:"name"`
	// App is the owner; "" if there is none, or if only a wildcard of an app covers the name.
	App   api.AppName `json:"app,omitempty"`
	Since time.Time   `json:"since,omitzero"`
	// To is the app that gets the name as soon as its active release asks for it; "" for none.
	To api.AppName `json:"to,omitempty"`
	// Asks are the other apps whose releases ask for the name, in the order in which they asked. One of them gets it
	// when App no longer wants it.
	Asks []api.AppName `json:"asks,omitempty"`
}

// hostKey reverses the labels of a name, so that the names of a domain are next to each other.
func hostKey(host string) string {
	labels := strings.Split(host, ".")
	slices.Reverse(labels)
	return strings.Join(labels, ".")
}

// Hosts iterates over the names that have a record, sorted by domain.
func (v *View) Hosts() iter.Seq[*Host] { return table.Values(v.hosts, "") }

// HostRecord returns the record of a name, if it has one.
func (v *View) HostRecord(name string) (*Host, bool) { return table.Get(v.hosts, hostKey(name)) }

// Host returns the owner of a name and the apps that ask for it, whether or not it has a record.
func (v *View) Host(name string) Host {
	if h, ok := v.HostRecord(name); ok {
		return *h
	}
	h := Host{Name: name}
	if a, ok := v.AddressOf(name); ok {
		h.App, h.Since = a.Name, a.Created
	}
	return h
}

// ServesHost reports whether an app owns a name its release asks for.
func (v *View) ServesHost(app api.AppName, host string) bool {
	return v.older().hostsHaveNoOwner() || v.Host(host).App == app && host != v.rack.ConsoleHost()
}

// Asks reports whether an app wants a name, and whether its active release does: then it can serve the name at once.
// Otherwise only a release that is being deployed asks for it.
func (v *View) Asks(app api.AppName, host string) (wants, active bool) {
	a, ok := v.App(app)
	if !ok || a.Deleting {
		return false, false
	}
	if _, added := v.AddedDomain(app, host); added {
		return true, true
	}
	if own, ok := v.AddressOf(host); ok && own.Name == app || v.asksIn(a.Release, host) {
		return true, true
	}
	d, ok := v.Deployment(a.Deployment)
	return ok && !d.Status.Ended() && v.asksIn(d.Release, host), false
}

func (v *View) asksIn(release api.ReleaseID, host string) bool {
	r, ok := v.Release(release)
	return ok && slices.Contains(HostsOf(r.Services), host)
}

// HostService returns the service of an app that serves a name, or will serve it; "" for none.
func (v *View) HostService(app api.AppName, host string) api.ServiceName {
	a, ok := v.App(app)
	if !ok {
		return ""
	}
	releases := []api.ReleaseID{a.Release}
	if d, ok := v.Deployment(a.Deployment); ok {
		releases = append(releases, d.Release)
	}
	for _, id := range releases {
		r, ok := v.Release(id)
		for i := 0; ok && i < len(r.Services); i++ {
			s := &r.Services[i]
			key, main := api.ServiceKey{App: app, Service: s.Name}, MainOf(r.Services)
			if s.Routed() && (slices.Contains(HostsOf(r.Services[i:i+1]), host) || v.isAddress(host, key, main)) {
				return s.Name
			}
		}
	}
	if d, added := v.AddedDomain(app, host); added {
		return d.Service
	}
	return ""
}

// HostConflict is a name that an app asks for and another app owns.
type HostConflict struct {
	Host string
	Name string // the owner's name: Host, or one that overlaps it
	// Owner is "" if a deleted app keeps the name.
	Owner api.AppName
}

// HostConflict returns the first name because of which an app cannot deploy these services, or nil. An app that asked
// for the name before another one got it can still be deployed, without the name.
func (v *View) HostConflict(app api.AppName, services []api.ServiceSpec) *HostConflict {
	return v.FirstConflict(app, HostsOf(services))
}

// FirstConflict returns the first of some names that an app cannot ask for, or nil.
func (v *View) FirstConflict(app api.AppName, hosts []string) *HostConflict {
	if v.older().hostsHaveNoOwner() {
		return nil
	}
	var kept *reservations
	for _, host := range hosts {
		if h := v.Host(host); h.App == app || h.To == app || slices.Contains(h.Asks, app) {
			continue
		}
		if owner, name := v.OtherOwner(app, host); owner != "" {
			return &HostConflict{host, name, owner}
		}
		if kept == nil {
			kept = v.reservationsAgainst(app)
		}
		if len(kept.of(host)) > 0 {
			return &HostConflict{Host: host, Name: host}
		}
	}
	return nil
}

// CheckHosts returns an error if an app cannot deploy these services, because of a host name or a port.
func (v *View) CheckHosts(app api.AppName, services []api.ServiceSpec) *api.Error {
	if err := v.checkClaim(claim{app: &api.App{Name: app}, hosts: HostsOf(services), services: services}); err != nil {
		return err
	}
	_, err := v.PortConflict(app, services)
	return err
}

// APIError says who owns the name and what the user can do. services are those that ask for it; nil if it is added.
func (c *HostConflict) APIError(v *View, app api.AppName, services []api.ServiceSpec) *api.Error {
	whose, how, arg := "app "+string(c.Owner), "belongs to", c.Host
	if s := v.HostService(c.Owner, c.Name); s != "" {
		whose += " (service " + string(s) + ")"
	}
	if c.Name != c.Host {
		how = "meets " + c.Name + " of"
	}
	if c.Owner == "" {
		how, whose = "is reserved for", "a deleted app that can still be restored"
	}
	if strings.HasPrefix(arg, "*") {
		arg = "'" + arg + "'" // a shell would expand it
	}
	for i := range services {
		if slices.ContainsFunc(services[i].Paths, func(p api.HostPath) bool { return p.Host == c.Host }) {
			whose += ", with all its paths"
			break
		}
	}
	remedy := "take it out of the manifest of app " + string(app)
	if services == nil {
		remedy = "nothing was added: leave it out"
	}
	return api.Errorf(api.CodeConflict, "host %s %s %s; %s, or hand it over: slipway domains move %s %s",
		c.Host, how, whose, remedy, arg, app)
}

// OtherOwner returns another app that owns a name, or one that overlaps it. A wildcard overlaps the names it covers.
func (v *View) OtherOwner(app api.AppName, host string) (owner api.AppName, name string) {
	h := v.Host(host)
	if other := cmp.Or(h.App, h.To); other != "" {
		if other == app {
			other = ""
		}
		return other, host
	}
	parent, wild := strings.CutPrefix(host, "*.")
	if !wild {
		_, parent, _ = strings.Cut(host, ".")
		if w := v.Host("*." + parent); w.App != app {
			return w.App, w.Name
		}
		return "", ""
	}
	below := hostKey(parent) + "."
	for key, h := range table.All(v.hosts, below) {
		if !strings.Contains(key[len(below):], ".") && h.App != "" && h.App != app {
			return h.App, h.Name
		}
	}
	if parent == v.rack.Domain || !v.older().formerDomainsAreOpen() && slices.Contains(v.rack.Domains(), parent) {
		for a := range v.Apps() {
			if a.Name != app && !a.Deleting {
				return a.Name, string(a.Name) + "." + parent
			}
		}
	}
	return "", ""
}

// HostsOf lists the names that services ask for, in addition to the addresses of their app.
func HostsOf(services []api.ServiceSpec) (hosts []string) {
	for i := range services {
		if !services[i].Routed() {
			continue
		}
		for _, d := range services[i].Domains {
			if d = strings.ToLower(d); !slices.Contains(hosts, d) {
				hosts = append(hosts, d)
			}
		}
		for _, p := range services[i].Paths {
			if p.Host != "" && !slices.Contains(hosts, p.Host) {
				hosts = append(hosts, p.Host)
			}
		}
		for _, r := range services[i].Redirects {
			if !slices.Contains(hosts, r.From) {
				hosts = append(hosts, r.From)
			}
		}
	}
	return hosts
}

func (c *change) saveHost(h Host) { put(c, &c.hosts, hostKey(h.Name), &h) }

func (c *change) eraseHost(name string) { drop(c, &c.hosts, hostKey(name)) }

// MoveHost moves a host name to another app. The app gets it when its active release asks for it: at once, or with its
// next deployment. Until then the name stays where it is. If App already owns the name, the command cancels a move
// that has not happened yet.
type MoveHost struct {
	Host string
	App  api.AppName
}

// Type is the name of the command in the log.
func (MoveHost) Type() string { return "move_host" }

func (cmd MoveHost) apply(c *change) *api.Error {
	if c.older().hostsHaveNoOwner() {
		return api.Errorf(api.CodeConflict,
			"host names have no owners yet in this rack; finish its upgrade: slipway rack upgrade --finish")
	}
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	host := strings.ToLower(cmd.Host)
	h := c.Host(host)
	if h.App == a.Name {
		if h.To == "" {
			return api.Errorf(api.CodeConflict, "host %s belongs to app %s already", host, a.Name)
		}
		h.To = ""
		c.putHost(h)
		c.event("domain.stays", a.Name, host, "")
		return nil
	}
	owner, _ := c.OtherOwner(a.Name, host)
	if kept := c.KeptFrom(a.Name, host); owner == "" && len(kept) > 0 {
		owner = kept[0].Name
	}
	if owner == "" {
		return api.Errorf(api.CodeConflict,
			"host %s belongs to nobody, so there is nothing to move: write it under domain: in the manifest of app %s and deploy that", host, a.Name)
	}
	h.To = a.Name
	c.putHost(h)
	c.event("domain.moving", a.Name, host, "from app "+string(owner))
	c.settleHosts([]string{host}, a.Name)
	return nil
}

// settleHosts decides again who owns some names, after an app has changed which names it asks for.
func (c *change) settleHosts(hosts []string, app api.AppName) {
	if c.older().hostsHaveNoOwner() {
		return
	}
	for _, host := range hosts {
		c.settleHost(host, app)
	}
}

// settleHost decides who owns a name. The owner keeps it while it asks for it, unless the name can move now.
func (c *change) settleHost(host string, app api.AppName) {
	old := c.Host(host)
	h := Host{Name: host, App: old.App, Since: old.Since, To: old.To}
	known := old.Asks
	if app != old.App && !slices.Contains(known, app) {
		known = append(slices.Clip(known), app)
	}
	if own, ok := c.AddressOf(host); ok && own.Name != old.App && !slices.Contains(known, own.Name) {
		known = append([]api.AppName{own.Name}, known...)
	}
	for _, other := range known {
		if wants, _ := c.Asks(other, host); wants {
			h.Asks = append(h.Asks, other)
		}
	}
	stays, _ := c.Asks(old.App, host)
	if _, active := c.Asks(h.To, host); active {
		h.App, h.To = h.To, ""
		if stays {
			h.Asks = append(h.Asks, old.App)
		}
	} else if !stays {
		h.App = c.nextOwner(old, c.withoutReserved(old, h))
	}
	if h.App == h.To {
		h.To = ""
	}
	h.Asks = slices.DeleteFunc(h.Asks, func(a api.AppName) bool { return a == h.App })
	if h.App != old.App {
		h.Since = c.at
		c.tellHost(old, h)
	}
	c.putHost(h)
	if h.App != old.App {
		c.settleCovered(host)
	}
}

// withoutReserved returns a name's record without the apps that go on waiting for it, because a deleted app keeps it.
// An app that asks for the first time is not among them, since its claim has been checked.
func (c *change) withoutReserved(old, h Host) Host {
	own, isAddress := c.AddressOf(h.Name)
	h.Asks = slices.DeleteFunc(slices.Clone(h.Asks), func(app api.AppName) bool {
		waits := slices.Contains(old.Asks, app) && app != h.To && !(isAddress && own.Name == app)
		return waits && len(c.reservationsAgainst(app).of(h.Name)) > 0
	})
	return h
}

// wildcardOwner returns the app that owns the wildcard which covers a name, or "".
func (c *change) wildcardOwner(host string) api.AppName {
	if strings.HasPrefix(host, "*.") || c.older().wildcardsReserveNothing() {
		return ""
	}
	_, parent, _ := strings.Cut(host, ".")
	return c.Host("*." + parent).App
}

// settleCovered decides again who owns the names that wait under a wildcard, after that has changed its owner.
func (c *change) settleCovered(host string) {
	parent, wild := strings.CutPrefix(host, "*.")
	if !wild || c.older().wildcardsReserveNothing() {
		return
	}
	for _, h := range slices.Collect(table.Values(c.hosts, hostKey(parent)+".")) {
		if _, above, _ := strings.Cut(h.Name, "."); above == parent && h.Name != host && h.App == "" && len(h.Asks) > 0 {
			c.settleHost(h.Name, h.Asks[0])
		}
	}
}

// nextOwner returns the app that gets a name when its owner no longer wants it: the one it was to move to, or else the
// first that asked. If only another app's wildcard serves the name, it does so until the move. An app that is undeleted
// can ask for such a name without one.
func (c *change) nextOwner(old, h Host) api.AppName {
	own, isAddress := c.AddressOf(h.Name)
	switch covers := c.wildcardOwner(h.Name); {
	case old.App == "" && isAddress && !c.older().hostsAreUnreserved():
		return own.Name
	case old.App == "" && covers != "" && slices.Contains(h.Asks, covers):
		return covers
	case old.App == "" && covers != "":
		return ""
	case old.App != "" && slices.Contains(h.Asks, h.To):
		return h.To
	case len(h.Asks) > 0 && h.Asks[0] != h.To:
		return h.Asks[0]
	case len(h.Asks) > 1:
		return h.Asks[1]
	}
	return ""
}

// tellHost records that a name has a new owner, and marks both apps as changed, so that their routes are updated.
func (c *change) tellHost(old, h Host) {
	for _, app := range []api.AppName{old.App, h.App} {
		if app != "" {
			c.changes.MarkApp(app)
		}
		if _, added := c.AddedDomain(app, h.Name); added { // no route changes with it
			c.changeTable()
		}
	}
	switch {
	case h.App == "":
		c.event("domain.freed", old.App, h.Name, "")
	case old.App == "":
		c.event("domain.taken", h.App, h.Name, "")
	default:
		c.event("domain.moved", h.App, h.Name, "from app "+string(old.App))
	}
}

// putHost stores a record, or deletes one that contains nothing but the default owner.
func (c *change) putHost(h Host) {
	own, _ := c.AddressOf(h.Name)
	if h.To == "" && len(h.Asks) == 0 && (h.App == "" || own != nil && own.Name == h.App) {
		c.eraseHost(h.Name)
		return
	}
	c.saveHost(h)
}

// hostsIn lists the names that some releases ask for.
func (c *change) hostsIn(releases ...api.ReleaseID) (hosts []string) {
	for _, id := range releases {
		if r, ok := c.Release(id); ok {
			hosts = append(hosts, HostsOf(r.Services)...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// settleApp decides again who owns every name that concerns an app.
func (c *change) settleApp(app api.AppName) {
	if c.older().hostsHaveNoOwner() {
		return
	}
	a, ok := c.App(app)
	if !ok {
		return
	}
	hosts := c.hostsIn(a.Release)
	if d, ok := c.Deployment(a.Deployment); ok {
		hosts = append(hosts, c.hostsIn(d.Release)...)
	}
	for d := range c.AddedDomains(app) {
		hosts = append(hosts, d.Host)
	}
	for h := range c.Hosts() {
		own, _ := c.AddressOf(h.Name)
		if h.App == app || h.To == app || slices.Contains(h.Asks, app) || own != nil && own.Name == app {
			hosts = append(hosts, h.Name)
		}
	}
	slices.Sort(hosts)
	for _, host := range slices.Compact(hosts) {
		if h := c.Host(host); a.Deleting && h.To == app {
			h.To = ""
			c.putHost(h)
		}
		c.settleHost(host, app)
	}
}

// assignHosts gives an owner to every name that releases ask for, when a rack begins to record owners. It is the app
// whose route came first, because routers send the requests there.
func (c *change) assignHosts() {
	for _, r := range c.RouteTable().Routes {
		for _, host := range r.Hosts {
			if h, known := c.HostRecord(host); !known || h.App == "" {
				c.saveHost(Host{Name: host, App: r.Key.App, Since: c.at})
			}
		}
	}
	for a := range c.Apps() {
		c.settleApp(a.Name)
	}
}
