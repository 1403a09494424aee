package compose

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api"
	"slipway/source/draft"
)

// nameServices gives each service its name in the manifest. It depends on nothing but the name in Compose, so it never
// changes.
func (c *converter) nameServices() {
	owners := map[string]string{}
	var renamed []string
	for _, s := range c.services {
		name := s.Name
		if api.CheckName("service", name) != nil {
			name = draft.Name(name)
			renamed = append(renamed, s.Name+" is "+name)
		}
		if other, ok := owners[name]; ok {
			c.problem(c.in(s.Name), "services %s and %s would both have the name %s; rename one", other, s.Name, name)
		}
		c.names[s.Name], owners[name] = name, s.Name
	}
	if len(renamed) > 0 {
		c.note(place{}, "in commands, %s; services reach each other under both names", list(renamed))
	}
}

// aliases returns the names under which others reach a service. The first is its name in Compose.
func (c *converter) aliases(s types.ServiceConfig) []string {
	names := []string{s.ContainerName, c.hostname(s)}
	for _, network := range sortedKeys(s.Networks) {
		if n := s.Networks[network]; n != nil {
			names = append(names, n.Aliases...)
		}
	}
	for _, other := range c.services {
		for _, link := range other.Links {
			if target, alias, _ := strings.Cut(link, ":"); target == s.Name {
				names = append(names, alias)
			}
		}
	}
	all := []string{s.Name}
	for _, name := range names {
		value := c.vars.value(name)
		same := func(alias string) bool { return strings.EqualFold(c.vars.value(alias), value) }
		owner := slices.IndexFunc(c.services, func(o types.ServiceConfig) bool {
			return o.Name != s.Name && strings.EqualFold(c.names[o.Name], value)
		})
		switch {
		case owner >= 0:
			c.note(c.in(s.Name), "service %s is not reached as %s, which is the name of another service", s.Name,
				c.vars.spelled(name))
		case value != "" && !slices.ContainsFunc(all, same):
			all = append(all, name)
		}
	}
	return all
}

// hostname returns the host name of a service as a marked text; "" if it has none.
func (c *converter) hostname(s types.ServiceConfig) string {
	if c.vars.value(s.Hostname) == "" {
		return ""
	}
	return s.Hostname
}

// writeNames writes how a service is named, and how it finds others.
func (c *converter) writeNames(t *draft.Table, s types.ServiceConfig) {
	aliases := slices.DeleteFunc(c.aliases(s), func(name string) bool { return name == c.names[s.Name] })
	t.Some("aliases", c.vars.texts(aliases, s.Name, "alias"))
	if name := c.hostname(s); name != "" {
		t.Text("hostname", c.vars.text(strings.TrimSuffix(name+"."+s.DomainName, "."), s.Name, "hostname"))
	} else if s.DomainName != "" {
		t.Text("hostname", c.names[s.Name]+"."+s.DomainName)
	}
	for _, name := range sortedKeys(s.ExtraHosts) {
		addresses, at := s.ExtraHosts[name], c.in(s.Name, "extra_hosts")
		if _, err := netip.ParseAddr(addresses[0]); err != nil {
			c.note(at, "service %s: %s does not resolve, because a process cannot reach its node", s.Name, name)
			continue
		}
		t.Table("hosts").Text(name, addresses[0])
		if len(addresses) > 1 {
			c.note(at, "service %s: %s has only its first address", s.Name, name)
		}
	}
	c.writeDNS(t, s)
}

func (c *converter) writeDNS(t *draft.Table, s types.ServiceConfig) {
	const serversMax = 2
	if len(s.DNS) > 0 {
		t.Table("dnsConfig").Texts("nameservers", s.DNS[:min(len(s.DNS), serversMax)])
	}
	if len(s.DNS) > serversMax {
		c.note(c.in(s.Name, "dns"), "service %s asks only the first %d servers under dns", s.Name, serversMax)
	}
	searches := slices.DeleteFunc(slices.Clone(s.DNSSearch), func(s string) bool { return s == "." })
	if len(searches) > 0 {
		t.Table("dnsConfig").Texts("searches", searches)
	}
	for _, option := range s.DNSOpts {
		if n, err := strconv.ParseInt(strings.TrimPrefix(option, "ndots:"), 10, 32); err == nil {
			t.Table("dnsConfig").Number("ndots", n)
		} else {
			c.note(c.in(s.Name, "dns_opt"), "service %s: dns_opt %s has no effect", s.Name, option)
		}
	}
}
