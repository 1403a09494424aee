package compose

import (
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
)

// closeToOthers keeps other apps from the services that publish nothing, as the network of a project does. Files count
// on that: many have a database without a password.
func (c *converter) closeToOthers() {
	own, _ := c.project.Extensions[extension].(map[string]any)
	open, told := own["open"].(bool)
	delete(own, "open") // it is no key of the manifest
	if told {
		c.memory.Closed = !open
	}
	var private []string
	for _, s := range c.services {
		t := c.top.Table(c.sectionOf(s.Name)).Table(c.names[s.Name])
		keys, _ := s.Extensions[extension].(map[string]any)
		if t.Has("port") || c.hasBalancer(s) || hasKey(keys, "allow") || hasKey(keys, "port") || c.runsOnce(s) {
			continue
		}
		private = append(private, s.Name)
		if c.memory.Closed {
			t.Set("allow", &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle})
		}
	}
	if !c.memory.Closed && !told && len(private) > 0 {
		c.warn(place{}, "other apps can call %s, which Docker would not allow. See who does with slipway apps network, and then "+
			"add %s: {open: false} at the top of the file; or true, to keep it so", list(private), extension)
	}
}

var (
	// ownAddress matches the variables in which apps have the address that their users type.
	ownAddress = pattern.New(`(?i)(URL|URI|ORIGINS?|DOMAIN|HOSTNAME|SERVER_NAME)$`)
	onThisHost = pattern.New(`^(https?://)?(localhost|127\.0\.0\.1)(?::(\d+))?(/|$)`)
)

// warnOfLocalhost names the other variables that may lead browsers to a port which a URL of the rack replaces.
func (c *converter) warnOfLocalhost(urls map[string]port) {
	app := c.vars.environment()
	for _, s := range c.services {
		var names []string
		for name, text := range c.environment(s) {
			value := app[name]
			if text != nil {
				value = c.vars.value(*text)
			}
			if c.replaced[[2]string{s.Name, name}] {
				continue
			}
			m := onThisHost.FindStringSubmatch(value)
			if m != nil && ownAddress.MatchString(name) && slices.ContainsFunc(sortedKeys(urls), func(of string) bool {
				return m[3] == strconv.Itoa(int(urls[of].listen)) || m[3] == strconv.Itoa(int(urls[of].Target)) || m[3] == ""
			}) {
				names = append(names, name)
			}
		}
		if len(names) > 0 && c.databases[s.Name] == nil {
			c.warn(c.in(s.Name, "environment"), "service %s: links and logins will lead to localhost, which is in %s. Write "+
				"${SERVICE_URL} there, or ${SERVICE_HOST} for only the name; ${SERVICE_URL_NAME} is that of the service NAME",
				s.Name, list(names))
		}
	}
}
