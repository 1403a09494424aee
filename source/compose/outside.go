package compose

import (
	"slices"
	"strconv"

	"slipway/api/pattern"
)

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
