package compose

import (
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"
)

// writeNetworks writes which services connect with each other, and which reach nothing outside the app. If all services
// share a network with all others, the manifest needs no networks.
func (c *converter) writeNetworks() {
	separates := c.separates()
	for _, s := range c.services {
		t := c.top.Table(c.sectionOf(s.Name)).Table(c.names[s.Name])
		if separates {
			t.Some("networks", c.networksOf(s))
		}
		if c.isolated(s) {
			t.Flag("isolated", true)
		}
	}
	c.noteNetworks()
}

// networksOf returns the keys of the networks of a service. Keys with the same name are one network, as in Docker.
func (c *converter) networksOf(s types.ServiceConfig) (keys []string) {
	all := sortedKeys(c.project.Networks)
	for _, key := range sortedKeys(s.Networks) {
		name := c.vars.value(c.project.Networks[key].Name)
		same := func(other string) bool { return c.vars.value(c.project.Networks[other].Name) == name }
		if i := slices.IndexFunc(all, same); name != "" && i >= 0 {
			key = all[i]
		}
		keys = appendNew(keys, key)
	}
	return keys
}

// separates reports whether two services have no network in common.
func (c *converter) separates() bool {
	var seen [][]string
	for _, s := range c.services {
		own := c.networksOf(s)
		shared := func(key string) bool { return slices.Contains(own, key) }
		if len(own) == 0 {
			continue
		}
		if slices.ContainsFunc(seen, func(other []string) bool { return !slices.ContainsFunc(other, shared) }) {
			return true
		}
		seen = append(seen, own)
	}
	return false
}

// isolated reports whether all networks of a service are internal.
func (c *converter) isolated(s types.ServiceConfig) bool {
	leadsOut := func(key string) bool { return !c.project.Networks[key].Internal }
	return len(s.Networks) > 0 && !slices.ContainsFunc(sortedKeys(s.Networks), leadsOut)
}

// unpublishIsolated drops the ports of the isolated services, because Docker does not publish them either. If a service
// is public already, only its owner knows whether it should stay so.
func (c *converter) unpublishIsolated() {
	for i, s := range c.services {
		if !c.isolated(s) || len(s.Ports) == 0 || c.databases[s.Name] != nil {
			continue
		}
		c.services[i].Ports = nil
		at := c.in(s.Name, "ports")
		if c.memory.public[c.names[s.Name]] {
			c.problem(at, "service %s is public, but all its networks are internal, where Docker publishes no port. To keep it "+
				"public, add a network that is not internal; to make it private, remove its ports", s.Name)
			continue
		}
		c.note(at, "service %s: no port is published, because all its networks are internal", s.Name)
	}
}

// noteNetworks names the networks that lead somewhere else in Docker.
func (c *converter) noteNetworks() {
	for _, name := range sortedKeys(c.project.Networks) {
		if !slices.ContainsFunc(c.services, func(s types.ServiceConfig) bool { return hasKey(s.Networks, name) }) {
			continue
		}
		switch n, at := c.project.Networks[name], c.at("networks", name); {
		case bool(n.External):
			c.note(at, "network %s is external, but connects only this app; a service of another app has the name "+
				"SERVICE.APP, and must list this app under allow", name)
		case !slices.Contains([]string{"", "bridge", "overlay"}, n.Driver):
			c.note(at, "network %s: the driver %s has no effect; services have addresses in the rack only", name, n.Driver)
		}
	}
}

// closeToOthers gives each service that publishes nothing an empty allow list. A rack closes these by default, but not
// before its upgrade is finished. An app from before these lists gets none, because they would end its allowances.
func (c *converter) closeToOthers() {
	own, _ := c.project.Extensions[extension].(map[string]any)
	delete(own, "open") // files for version 0.6 may have it
	for _, s := range c.services {
		t := c.top.Table(c.sectionOf(s.Name)).Table(c.names[s.Name])
		keys, _ := s.Extensions[extension].(map[string]any)
		offers := t.Has("port") || c.hasBalancer(s) || hasKey(keys, "allow") || hasKey(keys, "port")
		if c.memory.Closed && !offers && !c.runsOnce(s) {
			t.Set("allow", &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle})
		}
	}
}
