package compose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/manifest/values"
	"slipway/source/draft"
)

// A Compose file that is written for a reverse proxy tells that proxy who may use a service. The router replaces the
// proxy, so the service gets a URL only if the router can enforce all of that. followLabels decides whether labels
// alone publish a service.

// guard is what a proxy is told about the access to a service.
type guard struct {
	logins   map[string]string // bcrypt hashes by user
	networks string            // a marked text with the allowed addresses, separated by commas
	gaps     []gap
	// host and port say where the proxy serves the service; both may be unknown.
	host string
	port uint32
	// served means that Traefik serves all paths of the service over HTTP, under a host that may be public. scheme is the
	// protocol that it speaks to the service, if the labels name one.
	served bool
	scheme string
}

// gap is a restriction that the router cannot take over.
type gap struct {
	label, why string
	needs      protection
	unset      string // the variable that the label lacks, if that is the reason
}

// protection is a set of the manifest's keys that restrict access.
type protection int

const (
	byPassword protection = 1 << iota
	byForwardAuth
	byAddress

	byLogin    = byPassword | byForwardAuth
	byAnything = byLogin | byAddress
)

// example returns what to write under extension.
func (p protection) example() string {
	switch p {
	case byAddress:
		return "{whitelist: [CIDR]}"
	case byForwardAuth:
		return "{http: {forwardAuth: {url: URL}}}"
	case byAnything:
		return "{whitelist: [CIDR]} or {http: {auth: {USER: PASSWORD_VARIABLE}}}"
	}
	return "{http: {auth: {USER: PASSWORD_VARIABLE}}}"
}

// ownProtection returns what a service has under extension.
func ownProtection(s types.ServiceConfig) (p protection) {
	own, _ := s.Extensions[extension].(map[string]any)
	http, _ := own["http"].(map[string]any)
	if hasKey(own, "whitelist") {
		p |= byAddress
	}
	if hasKey(http, "auth") {
		p |= byPassword
	}
	if hasKey(http, "forwardAuth") { // it is stronger than a password, so it can replace one
		p |= byLogin
	}
	return p
}

func (g *guard) cannot(label string, needs protection, why string) {
	g.gaps = append(g.gaps, gap{label: label, why: why, needs: needs})
}

// addLogins takes the users of one password check.
func (g *guard) addLogins(label string, hashes map[string]string) {
	for _, user := range sortedKeys(hashes) {
		if _, affordable := values.PasswordHash(hashes[user]); !affordable {
			g.cannot(label, byPassword, "has a password hash that is not bcrypt with a cost of up to 12 (htpasswd -nB makes one)")
			return
		}
	}
	switch {
	case len(hashes) == 0:
		g.cannot(label, byPassword, "names no users")
	case g.logins != nil && fmt.Sprint(g.logins) != fmt.Sprint(hashes):
		g.cannot(label, byPassword, "is a second password check")
	default:
		g.logins = hashes
	}
}

// addNetworks takes an allow-list, which is a marked text.
func (g *guard) addNetworks(v *variables, label, networks string) {
	for entry := range strings.SplitSeq(v.value(networks), ",") {
		if _, ok := values.ParseNet(strings.TrimSpace(entry)); !ok {
			g.cannot(label, byAddress, "is not a list of addresses")
			return
		}
	}
	if g.networks != "" && g.networks != networks {
		g.cannot(label, byAddress, "is a second allow-list")
		return
	}
	g.networks = networks
}

// read returns the value of a label that decides about access. It is not complete if the label lacks a variable.
func (g *guard) read(v *variables, label, text string, needs protection) (value string, complete bool) {
	complete = true
	value = v.replace(text, func(r reference) string {
		if !r.set && r.operator == "" {
			g.gaps, complete = append(g.gaps, gap{label: label, needs: needs, unset: r.name}), false
		}
		return r.value
	})
	return value, complete
}

// guardOf reads what a service tells any proxy, without the gaps that its own keys close.
func (c *converter) guardOf(s types.ServiceConfig) *guard {
	g, labels := &guard{}, c.labelsOf(s)
	c.readTraefik(g, labels)
	c.readCaddy(g, labels)
	c.readNginxProxy(g, s)
	for _, key := range sortedKeys(labels) {
		if restricting.MatchString(key) && !knownLabel.MatchString(key) && !isOff(c.vars.value(labels[key])) {
			g.cannot(key, byAnything, "seems to restrict access")
		}
	}
	own := ownProtection(s)
	g.gaps = slices.DeleteFunc(g.gaps, func(x gap) bool { return own&x.needs != 0 })
	return g
}

var (
	// restricting matches the labels with which other proxies restrict access, such as swag_auth.
	restricting = pattern.New(`(^|[._-])((basic|forward|tiny)?_?auth(elia|entik)?|sso|oidc|ssl_verify_client|label_file|` +
		`(ip)?(allow|white|deny|black)[_-]?list|allowed[_-]?ips|access[._-]?(list|policy|groups?))([._\[-]|$)`)
	// knownLabel matches those that have their own readers, and those of dashboards and monitors.
	knownLabel = pattern.New(`^(traefik\.|caddy(_\d+)?(\.|$)|(homepage|glance|kuma|diun|wud|ofelia|org|com\.docker)\.)`)
)

func isOff(value string) bool {
	return slices.Contains([]string{"false", "off", "no", "0", "none"}, strings.ToLower(value))
}

// labelsOf returns the labels of a service as marked texts. Proxies ignore the case of keys, except in Caddy's.
func (c *converter) labelsOf(s types.ServiceConfig) map[string]string {
	all := map[string]string{}
	add := func(labels map[string]string) {
		for _, key := range sortedKeys(labels) {
			name := strings.TrimSpace(c.vars.value(key))
			if !strings.HasPrefix(name, "caddy") {
				name = strings.ToLower(name)
			}
			all[name] = labels[key]
		}
	}
	for _, path := range s.LabelFiles {
		add(c.readLabelFile(path))
	}
	add(s.Labels)
	if s.Deploy != nil {
		add(s.Deploy.Labels)
	}
	return all
}

// readLabelFile returns the labels in a file. One that cannot be read may restrict access.
func (c *converter) readLabelFile(path string) map[string]string {
	text, err := "", error(nil)
	if _, err = c.inside(path); err == nil {
		text, err = readFile(path)
	}
	if err != nil {
		return map[string]string{"label_file": ""}
	}
	labels := parseRaw(text)
	for key, value := range labels {
		value = strings.TrimSpace(value)
		labels[key] = strings.Trim(value, "'")
		if !strings.HasPrefix(value, "'") {
			labels[key] = c.vars.marked(strings.Trim(value, `"`))
		}
	}
	return labels
}

// allServices includes those that do not run, because a file's own proxy is usually switched off with a profile.
func (c *converter) allServices() []types.ServiceConfig {
	all := slices.Clone(c.services)
	for _, name := range sortedKeys(c.project.DisabledServices) {
		all = append(all, c.project.DisabledServices[name])
	}
	return all
}

// write gives a service the keys that enforce the guard, unless it has its own.
func (g *guard) write(v *variables, t *draft.Table, s types.ServiceConfig) {
	own := ownProtection(s)
	if g.networks != "" && own&byAddress == 0 {
		t.Text("whitelist", v.text(g.networks, s.Name, "whitelist"))
	}
	for _, user := range sortedKeys(g.logins) {
		if own&byPassword == 0 {
			t.Table("http").Table("auth").Text(v.text(user), g.logins[user])
		}
	}
}

// explain says why the router cannot take the proxy's place, and what to write. The guard has a gap.
func (g *guard) explain() string {
	x := g.gaps[0]
	if x.unset != "" {
		return fmt.Sprintf("%s needs the variable %s; add it to .env, or write $$ for a dollar sign", x.label, x.unset)
	}
	return fmt.Sprintf("%s %s, and the router cannot enforce that. To publish the service, protect it with %s: %s, or "+
		"remove that restriction", x.label, x.why, extension, x.needs.example())
}
