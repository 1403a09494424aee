package compose

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// caddy-docker-proxy writes a Caddyfile from labels: caddy or caddy_1 is a site, and the keys below it are directives.

var (
	caddySite = pattern.New(`^caddy(_\d+)?$`)
	// caddyOrder matches what only orders directives, or keeps two of them apart.
	caddyOrder     = pattern.New(`^\d+_|_\d+$`)
	caddyUpstreams = pattern.New(`upstreams (?:\w+ )?(\d+)`)
	caddyHost      = pattern.New(`^(?:https?://)?([\w-]+(?:\.[\w-]+)+)`)
	// caddyOutsiders matches a named matcher for all clients but some, with its keys and its value joined by spaces.
	caddyOutsiders = pattern.New(`^not (?:remote_ip|client_ip) (.+)$`)
	caddyByClient  = pattern.New(`\b(remote_ip|client_ip|client_auth)\b`)
)

var (
	harmlessDirectives = strings.Fields(`encode file_server handle_errors header log php_fastcgi rate_limit redir
		request_body request_header reverse_proxy rewrite root templates tls try_files uri vars`)
	// caddyBlocks contain other directives.
	caddyBlocks = []string{"handle", "handle_path", "route"}
)

// privateNetworks are what Caddy calls private_ranges, and nginx-proxy internal.
const privateNetworks = "127.0.0.0/8,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16"

// directive is a label below a site.
type directive struct {
	label string
	path  []string // without the site and the order
	text  string   // marked
}

func (c *converter) readCaddy(g *guard, labels map[string]string) {
	sites := map[string][]directive{}
	for _, key := range sortedKeys(labels) {
		if path := strings.Split(key, "."); len(path) > 1 && caddySite.MatchString(path[0]) {
			d := directive{key, path[1:], labels[key]}
			for i := range d.path {
				d.path[i] = caddyOrder.ReplaceAllString(d.path[i], "")
			}
			sites[path[0]] = append(sites[path[0]], d)
		}
	}
	for _, site := range sortedKeys(sites) {
		address := c.vars.value(labels[site])
		proxies := slices.ContainsFunc(sites[site], func(d directive) bool {
			return slices.Contains(d.path, "reverse_proxy")
		})
		if !proxies && (address == "" || strings.HasPrefix(address, "(")) { // global options, or a snippet
			continue
		}
		if m := caddyHost.FindStringSubmatch(address); m != nil {
			g.host = cmp.Or(g.host, m[1])
		}
		g.addSite(c.vars, sites[site])
	}
}

func (g *guard) addSite(v *variables, site []directive) {
	site = g.takeOutsiders(v, site)
	hashes, login := map[string]string{}, ""
	for _, d := range site {
		value := v.value(d.text)
		if m := caddyUpstreams.FindStringSubmatch(value); m != nil {
			g.port = cmp.Or(g.port, portNumber(m[1]))
		}
		inner := slices.IndexFunc(d.path, func(name string) bool { return !slices.Contains(caddyBlocks, name) })
		switch name := d.path[max(inner, 0)]; {
		case caddyByClient.MatchString(d.label + " " + value):
			g.cannot(d.label, byAnything, "lets only some clients through")
		case inner < 0, strings.HasPrefix(name, "@"), slices.Contains(harmlessDirectives, name):
		case name == "forward_auth":
			g.cannot(d.label, byForwardAuth, "asks another server who may use the service")
		case name != "basicauth" && name != "basic_auth":
			g.cannot(d.label, byAnything, "may restrict access")
		case inner > 0 || len(d.path) > 2 || len(d.path) == 1 && !slices.Contains([]string{"", "*", "/*", "bcrypt"}, value):
			g.cannot(d.label, byPassword, "protects only some paths (http.open lists paths without a login)")
		case len(d.path) == 2:
			hash, _ := g.read(v, d.label, d.text, byPassword)
			hashes[d.label[strings.LastIndexByte(d.label, '.')+1:]] = decodeHash(hash)
			fallthrough
		default:
			login = d.label
		}
	}
	if login != "" {
		g.addLogins(login, hashes)
	}
}

// decodeHash undoes the Base64 that older versions of Caddy put around a hash.
func decodeHash(hash string) string {
	if plain, err := base64.StdEncoding.DecodeString(hash); err == nil {
		return strings.TrimSpace(string(plain))
	}
	return hash
}

// takeOutsiders reads an allow-list, which is a matcher for all other clients and a directive that turns them away. It
// returns the remaining directives.
func (g *guard) takeOutsiders(v *variables, site []directive) []directive {
	for _, matcher := range site {
		name := matcher.path[0]
		m := caddyOutsiders.FindStringSubmatch(strings.Join(append(slices.Clone(matcher.path[1:]), matcher.text), " "))
		if m == nil {
			continue
		}
		rest := slices.DeleteFunc(slices.Clone(site), func(d directive) bool {
			refuses := len(d.path) == 1 && slices.Contains([]string{"abort", "error", "respond"}, d.path[0])
			return d.label == matcher.label || refuses && strings.HasPrefix(d.text+" ", name+" ")
		})
		if len(rest) == len(site)-2 && !slices.ContainsFunc(rest, func(d directive) bool { return d.path[0] == name }) {
			networks := strings.Join(strings.Fields(m[1]), ",")
			g.addAllowList(v, matcher.label, strings.ReplaceAll(networks, "private_ranges", privateNetworks))
			return rest
		}
	}
	return site
}
