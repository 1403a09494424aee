package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// site is how browsers could reach a service.
type site struct {
	port  // that would get the URL
	guard *guard
	// wanted means that the file publishes it, and needed that it must not stay private: the user has asked for its URL,
	// or the app has it already.
	wanted, needed bool
	// labelled means that only Traefik's labels make it wanted.
	labelled bool
}

// published reports whether the service gets its URL.
func (s site) published() bool { return s.wanted && len(s.guard.gaps) == 0 }

// findSites returns the site of each service that has a port for HTTP.
func (c *converter) findSites() map[string]site {
	sites, anyPublic := map[string]site{}, false
	for _, s := range c.services {
		if c.databases[s.Name] == nil && !c.runsOnce(s) {
			sites[s.Name] = c.siteOf(s)
			anyPublic = anyPublic || sites[s.Name].Target != 0 && !sites[s.Name].private
		}
	}
	c.followLabels(sites)
	local := map[string]uint32{}
	for _, s := range c.services {
		found, name := sites[s.Name], c.names[s.Name]
		if found.private && !found.wanted {
			found = c.withLocalPort(s, found, anyPublic)
			if found.wanted && !found.declared() && !c.options.Local {
				local[name] = found.Target
			}
		}
		found.needed = found.needed || found.wanted && c.memory.urls[name] != ""
		sites[s.Name] = found
		if found.Target == 0 && !found.wanted {
			delete(sites, s.Name)
		}
	}
	c.memory.LocalURLs, c.memory.ListsLocalURLs = local, true
	return sites
}

// siteOf returns the site of a service, which is wanted if its port is public or if it has a domain.
func (c *converter) siteOf(s types.ServiceConfig) site {
	own, _ := s.Extensions[extension].(map[string]any)
	found, ports := site{guard: c.guardOf(s)}, c.portsOf(s)
	if own["internal"] == true || own["internalRouter"] == true {
		found.guard.gaps = nil
	}
	stores := storesData(c.vars.value(s.Image))
	found.port = mainPort(ports, func(p port) bool { return !p.private && (!stores || p.declared()) })
	found.needed = hasKey(own, "domain") || hasKey(own, "port")
	found.wanted = found.Target != 0 || found.needed
	if hasKey(own, "port") {
		return found
	}
	if proxied := c.proxiedPort(s, found); proxied.Target != 0 {
		found.port = proxied
	}
	if found.Target != 0 {
		return found
	}
	found.port = mainPort(ports, func(p port) bool { return p.private && (!stores || p.declared() || found.needed) })
	if found.Target == 0 && len(s.Expose) == 1 && (found.needed || found.guard.host != "" || found.guard.served) {
		found.port = unpublished(portNumber(strings.TrimSuffix(s.Expose[0], "/tcp")))
	}
	return found
}

// proxiedPort returns the port that a proxy sends requests to, if it should have the URL instead of the site's.
func (c *converter) proxiedPort(s types.ServiceConfig, found site) (none port) {
	number, live := found.guard.port, c.memory.urls[c.names[s.Name]]
	if number == 0 || found.Target != 0 && live == strconv.Itoa(int(found.Target)) {
		return none
	}
	p := mainPort(c.portsOf(s), func(p port) bool { return p.Target == number })
	if p.Target == 0 {
		p = unpublished(number)
	}
	if found.Target != 0 && p.private && !found.needed {
		return none
	}
	return p
}

// unpublished returns a port that only a proxy reaches.
func unpublished(number uint32) port {
	return port{types.ServicePortConfig{Target: number, Protocol: "tcp"}, number, true}
}

// withLocalPort decides about a site whose port only the host reaches. It is wanted if it has had its URL since
// version 0.6.0, or if it is the only kind of site in the file and says that it speaks HTTP.
func (c *converter) withLocalPort(s types.ServiceConfig, found site, anyPublic bool) site {
	name, tool := c.names[s.Name], backend.MatchString(c.vars.value(s.Image))
	kept := mainPort(c.portsOf(s), func(p port) bool {
		older := !c.memory.ListsLocalURLs && !anyPublic && c.memory.urls[name] == strconv.Itoa(int(p.Target))
		return older || c.memory.LocalURLs[name] == p.Target || (p.declared() || c.options.Local) && !anyPublic && !tool
	})
	if kept.Target != 0 {
		found.port, found.wanted = kept, true
	}
	return found
}

// protect enforces what a proxy did for a site, or says why the site has no URL.
func (c *converter) protect(s types.ServiceConfig, found site) {
	at := c.in(s.Name, "labels")
	switch {
	case found.published():
		found.guard.write(c.vars, c.top.Table("services").Table(c.names[s.Name]), s)
	case found.needed, found.wanted && slices.ContainsFunc(found.guard.gaps, func(x gap) bool { return x.unset != "" }):
		c.problem(at, "service %s: %s; to keep the service private, add %s: {internal: true}", s.Name,
			found.guard.explain(), extension)
	case found.wanted:
		c.warn(at, "service %s gets no URL: %s", s.Name, found.guard.explain())
	}
}

// howToPublish says what gives a private site a URL.
func (s site) howToPublish() string {
	advice := fmt.Sprintf("add %s: {domain: %s}", extension, cmp.Or(s.guard.host, "HOST"))
	if s.HostIP == "" {
		return fmt.Sprintf("%s, or ports: [%d]", advice, s.Target)
	}
	return fmt.Sprintf("%s, or remove %s from its port", advice, s.HostIP)
}

// noteNoURL says how to publish an app that has no URL. It names the likeliest site.
func (c *converter) noteNoURL(sites map[string]site) {
	likeliest := ""
	for _, name := range sortedKeys(sites) {
		s := sites[name]
		if s.wanted {
			return
		}
		tool := backend.MatchString(c.vars.value(c.project.Services[name].Image))
		if likeliest == "" || !tool && s.rank() > sites[likeliest].rank() {
			likeliest = name
		}
	}
	if likeliest != "" {
		c.warn(c.in(likeliest, "ports"), "the app has no URL, because it publishes no HTTP port to the world; to publish "+
			"service %s, %s", likeliest, sites[likeliest].howToPublish())
	} else if len(c.databases) < len(c.services) {
		c.note(place{}, "no service has a URL, because none publishes a port for HTTP; to give one a URL, add ports: [PORT]")
	}
}
