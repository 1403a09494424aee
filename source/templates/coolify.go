package templates

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"strconv"
	"strings"

	"slipway/api/pattern"
)

// The variables that Coolify fills. An address has a name that the template chooses, and perhaps a port.
var (
	coolifyAddress = pattern.New(`^SERVICE_(URL|FQDN)_(\w+?)(?:_(\d+))?$`)
	coolifySecret  = pattern.New(`^SERVICE_([A-Z0-9]+?)(?:_(32|64|128))?_\w+$`)
	coolifyName    = pattern.New(`^SERVICE_NAME_(\w+)$`)
)

// coolified applies what Coolify does to a Compose file.
type coolified struct {
	*project
	set map[string]string
	// owners has the service of each name of an address, and paths what follows its URL.
	owners, paths map[string]string
}

// coolify applies the variables of Coolify. port is the one that the template names at its top.
func (p *project) coolify(port string, set map[string]string) {
	c := &coolified{p, set, map[string]string{}, map[string]string{}}
	c.routeAll(cmp.Or(port, "80"))
	for _, s := range p.services() {
		if s.get("restart") == nil {
			s.set("restart", text("unless-stopped"))
		}
		s.remove("env_file")
		for key, value := range s.get("environment").entries() {
			if coolifyAddress.MatchString(key) && !strings.Contains(value.String(), "$") ||
				value.Tag == "!!null" && strings.HasPrefix(key, "SERVICE_") {
				s.get("environment").set(key, text("${"+key+"}"))
			}
		}
		for _, item := range s.get("volumes").items() {
			if content := item.get("content"); content != nil {
				p.files[path.Clean(p.mountOf(item).source)] = escape(content.String())
			}
		}
	}
	p.root.rewrite(func(text string) string { return replaceVariables(text, 0, c.learn) })
	p.root.rewrite(func(text string) string { return replaceVariables(text, 0, c.replace) })
	for name, value := range p.inline {
		p.inline[name] = replaceVariables(value, 0, c.replace)
	}
	for name, content := range maps.Clone(p.files) {
		p.files[name] = c.fillFile(content)
	}
}

// routeAll gives an address to each service that has the name of one in its environment.
func (c *coolified) routeAll(port string) {
	for _, withPort := range []bool{true, false} {
		for name, s := range c.services() {
			for key, value := range s.get("environment").entries() {
				m := coolifyAddress.FindStringSubmatch(key)
				if m == nil || withPort != (m[3] != "") || strings.Contains(value.String(), "$") {
					continue
				}
				if _, routed := c.ports[name]; withPort || !routed && c.owners[m[2]] == "" {
					c.route(name, cmp.Or(m[3], port))
				}
				c.owners[m[2]] = cmp.Or(c.owners[m[2]], name)
				if strings.HasPrefix(value.String(), "/") {
					c.paths[m[2]] = strings.TrimSuffix(value.String(), "/")
				}
			}
		}
	}
	for name, s := range c.services() { // a value may be the only place that names it
		s.rewrite(func(text string) string {
			return replaceVariables(text, 0, func(v variable) string {
				m := coolifyAddress.FindStringSubmatch(v.name)
				if m != nil && c.owners[m[2]] == "" && (m[2] == variableName(name) || c.first == "") {
					c.owners[m[2]] = name
					c.route(name, cmp.Or(c.ports[name], m[3], port))
				}
				return v.written
			})
		})
	}
}

// learn gives a variable its value: a secret, or its first default, which holds for the whole file.
func (c *coolified) learn(v variable) string {
	_, known := c.Env[v.name]
	switch secret := c.secret(v.name); {
	case known || c.inline[v.name] != "" || coolifyAddress.MatchString(v.name):
	case secret != "":
		c.Env[v.name], c.secrets[secret] = secret, true
	case v.operand == "" || strings.HasSuffix(v.operator, "+"):
	case strings.Contains(v.operand, "$"):
		c.inline[v.name] = v.operand
	case !strings.HasSuffix(v.operator, "?") || !strings.Contains(v.operand, " "): // else it says what is missing
		c.Env[v.name] = v.operand
	}
	return v.written
}

// secret returns a new value for a variable whose name asks for one; "" for others.
func (c *coolified) secret(name string) string {
	m := coolifySecret.FindStringSubmatch(name)
	if m == nil {
		return ""
	}
	n, _ := strconv.Atoi(cmp.Or(m[2], "32")) // digits
	switch m[1] {
	case "USER", "LOWERCASEUSER":
		return randomText(16)
	case "PASSWORD", "BASE64":
		return randomText(n)
	case "PASSWORDWITHSYMBOLS":
		return randomText(n-3) + "A7_"
	case "REALBASE64":
		return randomBase64(n)
	case "HEX":
		return randomHex(n)
	case "SUPABASEANON", "SUPABASESERVICE":
		const key = "SERVICE_PASSWORD_JWT"
		c.learn(variable{name: key})
		role := map[string]string{"SUPABASEANON": "anon", "SUPABASESERVICE": "service_role"}[m[1]]
		return signedToken(cmp.Or(c.set[key], c.Env[key]), fmt.Sprintf(`{"iss":"supabase","iat":%d,"exp":%d,"role":%q}`,
			c.now.Unix(), c.now.AddDate(100, 0, 0).Unix(), role))
	}
	return ""
}

// replace puts the variables of the rack in the place of those for addresses and names.
func (c *coolified) replace(v variable) string {
	if m := coolifyName.FindStringSubmatch(v.name); m != nil {
		for name := range c.services() {
			if variableName(name) == m[1] {
				return escape(name)
			}
		}
	}
	m := coolifyAddress.FindStringSubmatch(v.name)
	if m == nil {
		return v.written
	}
	switch service := cmp.Or(c.owners[m[2]], c.first); {
	case service == "":
		return ""
	case m[1] == "FQDN":
		return addressOf("HOST", service)
	default:
		return addressOf("URL", service) + escape(c.paths[m[2]])
	}
}

// fillFile lets a file have the secrets and the addresses that it names. Its other dollars are its own.
func (c *coolified) fillFile(escaped string) string {
	return inFile.ReplaceAllStringFunc(escaped, func(written string) string {
		name := word.FindString(written)
		if _, known := c.Env[name]; !known && !coolifyAddress.MatchString(name) {
			return written
		}
		return c.replace(variable{name: name, written: "${" + name + "}"})
	})
}

var inFile = pattern.New(`\$\$(\{SERVICE_\w+\}|SERVICE_\w+)`)
