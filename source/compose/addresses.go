package compose

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
	"slipway/source/draft"
)

// A Compose file tells an app that browsers reach it at localhost and a published port. On a rack, that port has become
// a URL.

var (
	// publicAddress matches the variables that usually have the address that users type.
	publicAddress = pattern.New(`(?i)(^|_)((APP|AUTH|BASE|CALLBACK|CLIENT|EXTERNAL|FRONTEND|HOST|NEXTAUTH|PUBLIC|REDIRECT|` +
		`ROOT|SITE|WEB|WEBAPP|WEBSITE)_?UR[LI]|ORIGINS?)$|^URL$|^(NEXT_PUBLIC|NUXT_PUBLIC|PUBLIC|REACT_APP|VITE)_\w*UR[LI]$`)
	// innerAddress matches those among them that programs use.
	innerAddress = pattern.New(`(?i)LOCAL|INTERNAL|PRIVATE|HEALTH|LISTEN|BIND|PROXY|UPSTREAM`)
	localURL     = pattern.New(`^https?://localhost(?::(\d+))?(/[\w./-]*)?$`)
)

// replaceLocalhost gives the URLs of the rack to the variables that lead browsers to a published port.
func (c *converter) replaceLocalhost(urls map[string]port) {
	for _, s := range c.services {
		if c.databases[s.Name] != nil || s.NetworkMode != "" { // there, localhost may be another service
			continue
		}
		env := c.environment(s)
		for _, name := range sortedKeys(env) {
			variable, value := c.sourceOfValue(name, env[name])
			address := c.rackAddress(s, name, value, urls)
			if address == "" || !c.replaceValue(s, name, variable, address) {
				continue
			}
			c.note(c.in(s.Name, "environment"), "service %s: %s is %s instead of localhost; to keep an address inside "+
				"the container, write 127.0.0.1", s.Name, name, address)
			c.replaced[[2]string{s.Name, name}] = true
		}
	}
}

// sourceOfValue returns the value of a service's variable, and the variable of the app that has all of it, if any.
// The value is "" if it is made of several parts.
func (c *converter) sourceOfValue(name string, text *string) (variable, value string) {
	if text == nil {
		value, has := c.vars.app[name]
		if offered, isOffered := c.vars.offered[name]; isOffered && !has {
			value = offered
		}
		return name, value
	}
	switch marks := mark.FindAllString(*text, -1); {
	case len(marks) == 0:
		return "", *text
	case marks[0] == *text:
		variable = c.vars.replace(*text, func(r reference) string {
			if strings.HasSuffix(r.operator, "+") {
				return ""
			}
			return r.name
		})
		if variable != "" {
			return variable, c.vars.value(*text)
		}
	}
	return "", ""
}

// rackAddress returns what a value stands for on the rack; "" unless it is a URL by which browsers reach a service.
func (c *converter) rackAddress(s types.ServiceConfig, name, value string, urls map[string]port) string {
	m := localURL.FindStringSubmatch(value)
	if m == nil || !publicAddress.MatchString(name) || innerAddress.MatchString(name) {
		return ""
	}
	published := m[1]
	if published == "" {
		published = "80"
	}
	for _, of := range sortedKeys(urls) {
		// Such a name may also stand for another program in the same container.
		neighbor := of != s.Name && strconv.Itoa(int(urls[s.Name].Target)) == published
		if strconv.Itoa(int(urls[of].listen)) == published && !neighbor && c.hasPublicURL(of) {
			return "${SERVICE_URL_" + draft.Variable(c.names[of]) + "}" + m[2]
		}
	}
	return ""
}

// hasPublicURL reports whether the keys under extension leave a service the URL that its port gave it.
func (c *converter) hasPublicURL(service string) bool {
	own, _ := c.project.Services[service].Extensions[extension].(map[string]any)
	return own["internal"] != true && !hasKey(own, "port")
}

// replaceValue gives a service's variable an address, and reports whether it did. What the app has been deployed with,
// or the user has set, stays.
func (c *converter) replaceValue(s types.ServiceConfig, name, variable, address string) bool {
	if variable != "" { // through the app's variable, so that slipway env set can still change it
		_, has := c.vars.app[variable]
		if has || c.deployedWith(`\$\{`+regexp.QuoteMeta(variable)+`\b`) {
			return false
		}
		c.vars.derived[variable] = address
		return true
	}
	if localURL.MatchString(c.deployedValue(s, name)) {
		return false
	}
	c.top.Table(c.sectionOf(s.Name)).Table(c.names[s.Name]).Table("variables").Text(name, address)
	return true
}

// deployedValue returns the value that the app's newest manifest gives a service's variable; "" for none.
func (c *converter) deployedValue(s types.ServiceConfig, name string) string {
	var previous yaml.Node
	if yaml.Unmarshal([]byte(c.options.Previous), &previous) != nil || len(previous.Content) == 0 {
		return ""
	}
	n := previous.Content[0]
	for _, key := range []string{"services", c.names[s.Name], "variables", name} {
		if _, n = child(n, key); n == nil {
			return ""
		}
	}
	if m := movedValue.FindStringSubmatch(n.Value); m != nil {
		return c.vars.app[m[1]]
	}
	return n.Value
}

// deployedWith reports whether the app's newest manifest matches a regular expression.
func (c *converter) deployedWith(expression string) bool {
	found, _ := regexp.MatchString(expression, c.options.Previous) // its variable parts are quoted
	return found
}
