package state

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// A claim is a set of host names at which an app or the console is about to answer. checkClaim is the only place that
// decides whether it may.
//
// Nothing can get a name without a claim. saveApp makes one for each new app name, and saveRack for a new domain or
// console name, whichever command calls them. An app asks for other names only by a deployment or with AddDomains.
type claim struct {
	// app is the claimant. It has no name if the claimant is the console.
	app *api.App
	// hosts are names that the claimant asks for, and services are the ones that ask, if a release does.
	hosts    []string
	services []api.ServiceSpec
	// addresses means that the app claims everything that its name gives it below the rack's domain.
	addresses bool
}

// checkClaim returns an error if a claim includes a name that belongs to the console or to another app, which may be a
// deleted one.
func (v *View) checkClaim(c claim) *api.Error {
	switch {
	case c.addresses:
		return v.addressTaken(c.app)
	case c.app.Name == "":
		return v.consoleHostTaken(c.hosts[0])
	}
	if err := v.checkConsoleHost(c.hosts...); err != nil {
		return err
	}
	if conflict := v.FirstConflict(c.app.Name, c.hosts); conflict != nil {
		return conflict.APIError(v, c.app.Name, c.services)
	}
	return nil
}

// claim makes Apply reject the current command if a claim is refused.
func (c *change) claim(names claim) {
	if c.refused == nil {
		c.refused = c.checkClaim(names)
	}
}

// claimDomain claims the addresses of all apps, and that of the console, below the rack's domain.
func (c *change) claimDomain() {
	for a := range c.Apps() {
		c.claim(claim{app: a, addresses: true})
	}
	for _, k := range c.keepers() {
		if _, exists := c.App(k.app.Name); !exists {
			c.refused = cmp.Or(c.refused, c.addressHeld(k.app.Name, k.app.ShortAddresses))
		}
	}
	c.claimConsole()
}

// claimConsole claims the host name of the console, if it is published.
func (c *change) claimConsole() {
	if host := c.rack.ConsoleHost(); host != "" {
		c.claim(claim{app: &api.App{}, hosts: []string{host}})
	}
}

// consoleHostTaken returns an error if an app has the name at which the console is to answer.
func (v *View) consoleHostTaken(host string) *api.Error {
	const remedy = "choose another name for the console: slipway console publish NAME"
	if owner, name := v.OtherOwner("", host); owner != "" {
		return api.Errorf(api.CodeConflict, "host %s belongs to app %s; %s", name, owner, remedy)
	}
	if kept := v.KeptFrom("", host); len(kept) > 0 {
		return api.Errorf(api.CodeConflict, "host %s is reserved for the deleted app %s; %s", host, kept[0].Name, remedy)
	}
	return nil
}

// addressTaken returns an error if one of the addresses that an app gets from its name belongs to someone else.
func (v *View) addressTaken(a *api.App) *api.Error {
	if v.older().hostsHaveNoOwner() {
		return nil
	}
	var namesakes []*DeletedApp
	if _, exists := v.App(a.Name); !exists {
		namesakes = slices.Collect(v.DeletedAppsNamed(a.Name))
	}
	returns := slices.ContainsFunc(namesakes, func(d *DeletedApp) bool {
		return AppID(&d.App) == AppID(a) && d.App.Created.Equal(a.Created)
	})
	if v.rack.Domain == "" && !returns {
		return nil
	}
	err := cmp.Or(v.checkConsoleHost(string(a.Name)+"."+v.rack.Domain), v.checkServiceLabel(a.Name))
	switch {
	case err != nil, returns: // an undeleted app may lack an address, because its data matters more
		return err
	case v.older().hostsAreUnreserved(), len(namesakes) > 0: // a successor may keep the clashes of older formats
		return v.addressHeld(a.Name, false)
	}
	return cmp.Or(v.addressHeld(a.Name, a.ShortAddresses), v.addressKept(a), v.addressHasDomain(a.Name))
}

// addressHeld returns an error if another app owns APP.DOMAIN or a name below it, or with labels, a name of the form
// APP--SERVICE.DOMAIN.
func (v *View) addressHeld(app api.AppName, labels bool) *api.Error {
	address := string(app) + "." + v.rack.Domain
	for h := range table.Values(v.hosts, hostKey(address)) {
		if h.App != "" && h.App != app && (within(h.Name, address) || labels && v.isLabelOf(h.Name, app)) {
			return api.Errorf(api.CodeConflict, "app %s would answer at %s, and host %s belongs to app %s: "+
				"choose another name, or take the host out of the manifest of app %s and deploy that first",
				app, address, h.Name, h.App, h.App)
		}
	}
	return nil
}

// isLabelOf reports whether a host has the form APP--SERVICE.DOMAIN, and is not the address of an app with that name.
func (v *View) isLabelOf(host string, app api.AppName) bool {
	label, below := strings.CutSuffix(host, "."+v.rack.Domain)
	name, _, found := strings.Cut(label, labelSeparator)
	_, isApp := v.App(api.AppName(label))
	return below && found && name == string(app) && !isApp && !strings.Contains(label, ".")
}

// addressHasDomain returns an error if the names below an app's address include the rack's domain, or a former one.
func (v *View) addressHasDomain(app api.AppName) *api.Error {
	for _, outer := range v.rack.Domains() {
		for _, inner := range v.rack.Domains() {
			if within(inner, string(app)+"."+outer) {
				return api.Errorf(api.CodeConflict, "the addresses of app %s below %s would clash with those of the apps "+
					"below %s; choose another name or domain, see: slipway rack domain", app, outer, inner)
			}
		}
	}
	return nil
}

// addressKept returns an error if a deleted app keeps one of the addresses of another app.
func (v *View) addressKept(a *api.App) *api.Error {
	if a.Deleting {
		return nil
	}
	address := string(a.Name) + "." + v.rack.Domain
	isAddress := func(host string) bool { return within(host, address) || a.ShortAddresses && v.isLabelOf(host, a.Name) }
	_, exists := v.App(a.Name)
	for _, k := range v.keepers() {
		if k.app.Name == a.Name {
			continue
		}
		if !exists && k.usesLabel(string(a.Name)) || k.app.Team != a.Team && slices.ContainsFunc(k.domains(), isAddress) {
			return api.Errorf(api.CodeConflict, "an address of app %s, such as %s, is reserved for a deleted app that "+
				"can still be restored; choose another name", a.Name, address)
		}
	}
	return nil
}

// within reports whether a host is a domain, or a name below it.
func within(host, domain string) bool { return host == domain || strings.HasSuffix(host, "."+domain) }

// LostAddresses returns the addresses of a service in an app's active release that another app owns.
func (v *View) LostAddresses(key api.ServiceKey, main api.ServiceName) (lost []*Host) {
	names := []string{LongLabels(key), v.labelFor(key, main)}
	if key.Service == main {
		names = slices.Insert(names, 0, string(key.App))
	}
	for _, labels := range names {
		h, recorded := v.HostRecord(labels + "." + v.rack.Domain)
		if !recorded || h.App == "" || h.App == key.App {
			continue
		}
		if own, ok := v.AddressOf(h.Name); ok && own.Name == key.App {
			lost = append(lost, h)
		}
	}
	return lost
}

// AnotherAnswers reports whether the requests for a host name go to another app.
func (v *View) AnotherAnswers(app api.AppName, host string) bool {
	owner := v.Host(host).App
	if owner == "" {
		_, parent, _ := strings.Cut(host, ".")
		_, recorded := v.HostRecord(host)
		return recorded && !slices.Contains([]api.AppName{"", app}, v.Host("*."+parent).App)
	}
	return owner != app
}
