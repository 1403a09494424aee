package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// AddedDomain is a host name that an app asks for without a release. Host says who owns it. These names are in no
// stored route, so that a change of the route of their service costs the log nothing for them.
type AddedDomain struct {
	App     api.AppName     `json:"app"`
	Host    string          `json:"host"`
	Service api.ServiceName `json:"service"`
	// Added is when a user last added it.
	Added time.Time `json:"added"`
}

// AddDomains lets a service answer at more host names. It adds all of them or none.
type AddDomains struct {
	Key   api.ServiceKey
	Hosts []string
}

// RemoveDomains removes added host names: all of them or none.
type RemoveDomains struct {
	App   api.AppName
	Hosts []string
}

// Type names of the commands in the log.
func (AddDomains) Type() string    { return "add_domains" }
func (RemoveDomains) Type() string { return "remove_domains" }

// AddedDomain returns a host name that was added to an app.
func (v *View) AddedDomain(app api.AppName, host string) (*AddedDomain, bool) {
	return table.Get(v.domains, string(app)+"/"+host)
}

// AddedDomains iterates over the host names that were added to an app, by name.
func (v *View) AddedDomains(app api.AppName) iter.Seq[*AddedDomain] {
	return table.Values(v.domains, string(app)+"/")
}

// domainTable adds to a route table the added host names that their apps own.
func (v *View) domainTable(t *api.RouteTable) {
	at := map[api.ServiceKey]int{}
	for d := range table.Values(v.domains, "") {
		if !v.ServesHost(d.App, d.Host) {
			continue
		}
		key := api.ServiceKey{App: d.App, Service: d.Service}
		i, known := at[key]
		if !known {
			i, at[key] = len(t.Added), len(t.Added)
			t.Added = append(t.Added, api.AddedHosts{Key: key})
		}
		t.Added[i].Hosts = append(t.Added[i].Hosts, d.Host)
	}
}

func (c *change) saveDomain(d AddedDomain) {
	put(c, &c.domains, string(d.App)+"/"+d.Host, &d)
	c.changeTable()
}

func (c *change) eraseDomain(d *AddedDomain) {
	drop(c, &c.domains, string(d.App)+"/"+d.Host)
	c.changeTable()
}

func (cmd AddDomains) apply(c *change) *api.Error {
	a, err := c.app(cmd.Key.App)
	if err != nil {
		return err
	}
	if a.Deleting {
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	}
	if err := c.checkClaim(claim{app: &a, hosts: cmd.Hosts}); err != nil {
		return err
	}
	before := table.Len(c.domains)
	c.event("domain.added", a.Name, cmd.Key.String(), someHosts(cmd.Hosts))
	for _, host := range cmd.Hosts {
		c.saveDomain(AddedDomain{App: a.Name, Host: host, Service: cmd.Key.Service, Added: c.at})
		c.lookAgain(host)
	}
	if now := table.Len(c.domains); now > api.AddedDomainsMax && now > before {
		return api.Errorf(api.CodeExhausted,
			"the rack would have %d added domains, the limit is %d; nothing was added: remove some with slipway domains remove",
			now, api.AddedDomainsMax)
	}
	c.settleQuietly(cmd.Hosts, a.Name)
	return nil
}

// lookAgain ends the wait of a name for its certificate, unless the CA has refused it. Users add a name again when its
// DNS record is there.
func (c *change) lookAgain(host string) {
	if r, ok := c.Certificate(host); ok && r.Automatic && r.Failures == 0 && !r.Next.IsZero() {
		again := *r
		again.Next = time.Time{}
		c.saveCertificate(again)
	}
}

func (cmd RemoveDomains) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	for _, host := range cmd.Hosts {
		d, added := c.AddedDomain(a.Name, host)
		if added {
			c.eraseDomain(d)
			continue
		}
		if wants, _ := c.Asks(a.Name, host); wants {
			return api.Errorf(api.CodeConflict,
				"host %s was not added: it is an address of app %s, or in its manifest; nothing was removed", host, a.Name)
		}
		return api.Errorf(api.CodeNotFound, "app %s has no host %s; nothing was removed, see: slipway domains -a %s",
			a.Name, host, a.Name)
	}
	c.event("domain.removed", a.Name, string(a.Name), someHosts(cmd.Hosts))
	c.settleQuietly(cmd.Hosts, a.Name)
	return nil
}

// settleQuietly is settleHosts with events only for names that move between apps. The command has one for all.
func (c *change) settleQuietly(hosts []string, app api.AppName) {
	before := len(c.happened)
	c.settleHosts(hosts, app)
	moves := slices.DeleteFunc(c.happened[before:], func(e api.Event) bool { return e.Type != "domain.moved" })
	c.happened = c.happened[:before+len(moves)]
}

// someHosts names the first of some host names.
func someHosts(hosts []string) string {
	const named = 10
	if len(hosts) <= named {
		return strings.Join(hosts, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(hosts[:named], ", "), len(hosts)-named)
}
