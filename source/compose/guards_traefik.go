package compose

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
)

var (
	traefikRouter = pattern.New(`^traefik\.(http|tcp)\.routers\.([^.]+)\.`)
	traefikPort   = pattern.New(`^traefik\.(http\.services\.[^.]+\.loadbalancer\.server\.)?port$`)
	traefikStream = pattern.New(`^traefik\.(tcp|udp)\.services\.[^.]+\.loadbalancer\.server\.port$`)
	traefikScheme = pattern.New(`^traefik\.(http\.services\.[^.]+\.loadbalancer\.server\.scheme|protocol)$`)
	traefikHost   = pattern.New("Host\\(`([\\w.-]+)`")
	// narrowRule matches the rules that let only some clients or requests through.
	narrowRule = pattern.New(`(?i)\b(ClientIP|Headers?(Regexp)?|Query(Regexp)?|Method)\(|! *\(? *Path`)
	// publicEntrypoint matches the usual names of the ports 80 and 443. Any other name may be that of a private network.
	publicEntrypoint = pattern.New(`(?i)^(web|www|https?|(in|un)?secured?|public|external|default|ssl|tls|80|443|[_-])+$`)
	// entrypointOption matches what Traefik's own command or environment sets for all routers of an entrypoint.
	entrypointOption = pattern.New(`(?i)^(?:--|TRAEFIK_)entrypoints[._]([^.]+?)[._](address|http[._]middlewares)=(.*)`)
	boundAddress     = pattern.New(`^([1-9]|\[[^\]]*[1-9a-f])`)
	// firstVersion matches the labels with which Traefik 1 restricts access.
	firstVersion = pattern.New(`^traefik\.(?:[^.]+\.)?frontend\.(auth\.\w+|whitelist\.?sourcerange|entrypoints)(\.\w+)?$`)
)

// harmlessMiddlewares let every client through.
var harmlessMiddlewares = strings.Fields(`addprefix buffering circuitbreaker compress contenttype errors grpcweb headers
	inflightconn inflightreq ratelimit redirectregex redirectscheme replacepath replacepathregex retry stripprefix
	stripprefixregex`)

// traefik holds what the services of a project tell Traefik. A middleware can be defined on any of them.
type traefik struct {
	vars        *variables
	labels      map[string]string
	entrypoints map[string]string // by name and option, as in "web address"
}

// route is one router of Traefik.
type route struct {
	guard
	label, rule string
	redirects   bool  // it only leads to HTTPS
	narrowed    []gap // not everybody reaches it
	middlewares map[string]bool
}

func (c *converter) readTraefik(g *guard, labels map[string]string) {
	if isOff(c.vars.value(labels["traefik.enable"])) {
		return
	}
	routers := map[string][]string{}
	for _, key := range sortedKeys(labels) {
		if m := traefikRouter.FindStringSubmatch(key); m != nil {
			routers[m[1]] = appendNew(routers[m[1]], m[2])
		} else if traefikPort.MatchString(key) {
			g.port = cmp.Or(g.port, portNumber(c.vars.value(labels[key])))
			g.served = servesAll(c.vars.value(labels["traefik.frontend.rule"])) // unless it has routers
		} else if traefikScheme.MatchString(key) {
			g.scheme = c.vars.value(labels[key])
		} else if m := firstVersion.FindStringSubmatch(key); m != nil {
			readFirstVersion(c.vars, g, m, labels[key])
		}
	}
	if len(routers) == 0 {
		return
	}
	protocol, t := "http", c.traefik(labels)
	if len(routers[protocol]) == 0 {
		protocol = "tcp"
	}
	var routes []*route
	for _, name := range routers[protocol] {
		routes = append(routes, t.route(protocol, name))
	}
	g.addRoutes(c.vars, routes)
	g.served = g.served && protocol == "http"
}

// unpublishedStreams names the TCP and UDP ports of a service that only Traefik published.
func (c *converter) unpublishedStreams(s types.ServiceConfig) (fates []string) {
	labels := c.labelsOf(s)
	for _, key := range sortedKeys(labels) {
		m := traefikStream.FindStringSubmatch(key)
		if m == nil || isOff(c.vars.value(labels["traefik.enable"])) {
			continue
		}
		number := portNumber(c.vars.value(labels[key]))
		if !slices.ContainsFunc(s.Ports, func(p types.ServicePortConfig) bool { return p.Target == number }) {
			fates = append(fates, fmt.Sprintf("port %d/%s, which Traefik forwarded, is not published; to publish it, "+
				"list it under ports", number, m[1]))
		}
	}
	return fates
}

func portNumber(text string) uint32 {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return uint32(n)
}

// readFirstVersion reads a label of Traefik 1. m is the match of firstVersion.
func readFirstVersion(v *variables, g *guard, m []string, text string) {
	switch label := m[0]; {
	case m[1] == "entrypoints":
		if names, _ := g.read(v, label, text, byAnything); !anyPublic(commaList(names)) {
			g.cannot(label, byAnything, "may be for a private network")
		}
	case m[1] == "auth.basic" && (m[2] == "" || m[2] == ".users"):
		g.addUsers(v, label, text)
	case strings.HasPrefix(m[1], "whitelist"):
		g.addAllowList(v, label, text)
	case m[2] != ".removeheader":
		g.cannot(label, byLogin, "asks for a login")
	}
}

func anyPublic(entrypoints []string) bool {
	return len(entrypoints) == 0 || slices.ContainsFunc(entrypoints, publicEntrypoint.MatchString)
}

func commaList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '\n' })
}

// addUsers reads a list of USER:HASH.
func (g *guard) addUsers(v *variables, label, text string) {
	value, complete := g.read(v, label, text, byPassword)
	if !complete {
		return
	}
	hashes := map[string]string{}
	for _, entry := range commaList(value) {
		user, hash, _ := strings.Cut(entry, ":")
		hashes[user] = hash
	}
	g.addLogins(label, hashes)
}

func (g *guard) addAllowList(v *variables, label, text string) {
	if _, complete := g.read(v, label, text, byAddress); complete {
		g.addNetworks(v, label, text)
	}
}

// traefik collects the settings of the project. own are the labels of the service, which win.
func (c *converter) traefik(own map[string]string) *traefik {
	t := &traefik{vars: c.vars, labels: map[string]string{}, entrypoints: map[string]string{}}
	for _, s := range c.allServices() {
		for key, text := range c.labelsOf(s) {
			if !traefikRouter.MatchString(key) {
				t.labels[key] = text
			}
		}
		options := slices.Clone(s.Command)
		for _, name := range sortedKeys(s.Environment) {
			if value := s.Environment[name]; value != nil {
				options = append(options, name+"="+*value)
			}
		}
		for _, option := range options {
			if m := entrypointOption.FindStringSubmatch(option); m != nil {
				t.entrypoints[strings.ToLower(m[1]+" "+strings.ReplaceAll(m[2], "_", "."))] = m[3]
			}
		}
	}
	maps.Copy(t.labels, own)
	return t
}

func (t *traefik) route(protocol, name string) *route {
	prefix := "traefik." + protocol + ".routers." + name
	r := &route{label: prefix, rule: t.vars.value(t.labels[prefix+".rule"]), middlewares: map[string]bool{}}
	if m := traefikHost.FindStringSubmatch(r.rule); m != nil {
		r.host = m[1]
	}
	if narrowRule.MatchString(r.rule) {
		r.narrowed = append(r.narrowed,
			gap{label: prefix + ".rule", why: "lets only some requests through", needs: byAnything})
	}
	t.readEntrypoints(r, prefix+".entrypoints")
	options := t.vars.value(t.labels[prefix+".tls.options"])
	if options != "" && !strings.HasPrefix(options+"@", "default@") {
		r.cannot(prefix+".tls.options", byAnything, "may ask for client certificates")
	}
	t.readMiddlewares(r, protocol, prefix+".middlewares", t.labels[prefix+".middlewares"])
	return r
}

func (t *traefik) readEntrypoints(r *route, label string) {
	value, _ := r.read(t.vars, label, t.labels[label], byAnything)
	names := commaList(strings.ToLower(value))
	reached := len(names) == 0 || slices.ContainsFunc(names, func(name string) bool {
		return publicEntrypoint.MatchString(name) && !boundAddress.MatchString(t.vars.value(t.entrypoints[name+" address"]))
	})
	if !reached {
		r.narrowed = append(r.narrowed, gap{label: label, why: "may be for a private network", needs: byAnything})
	}
	for _, key := range sortedKeys(t.entrypoints) {
		if name, ok := strings.CutSuffix(key, " http.middlewares"); ok && (len(names) == 0 || slices.Contains(names, name)) {
			t.readMiddlewares(r, "http", "Traefik's entrypoint "+name, t.entrypoints[key])
		}
	}
}

// readMiddlewares reads those in the list that a label has.
func (t *traefik) readMiddlewares(r *route, protocol, label, text string) {
	value, _ := r.read(t.vars, label, text, byAnything)
	for _, written := range commaList(strings.ToLower(value)) {
		if r.middlewares[written] { // chains can form a circle
			continue
		}
		r.middlewares[written] = true
		name := strings.TrimSuffix(strings.TrimSuffix(written, "@docker"), "@swarm")
		prefix, defined := "traefik."+protocol+".middlewares."+name+".", false
		for _, key := range sortedKeys(t.labels) {
			if option, ok := strings.CutPrefix(key, prefix); ok {
				defined = true
				t.readOption(r, protocol, key, option)
			}
		}
		if !defined {
			r.cannot(label, byAnything, "has a middleware that is defined elsewhere and may restrict access")
		}
	}
}

// readOption reads one label of a middleware. option is the part of its key after the middleware's name.
func (t *traefik) readOption(r *route, protocol, label, option string) {
	kind, setting, _ := strings.Cut(option, ".")
	isList := kind == "ipallowlist" || kind == "ipwhitelist"
	switch text := t.labels[label]; {
	case slices.Contains(harmlessMiddlewares, kind):
		r.redirects = r.redirects || kind == "redirectscheme"
	case kind == "chain":
		t.readMiddlewares(r, protocol, label, text)
	case option == "basicauth.users":
		r.addUsers(t.vars, label, text)
	case option == "basicauth.realm", option == "basicauth.removeheader":
	case kind == "basicauth", kind == "digestauth":
		r.cannot(label, byPassword, "is part of a password check")
	case isList && setting == "sourcerange":
		r.addAllowList(t.vars, label, text)
	case isList && !strings.HasPrefix(setting, "sourcerange"): // they say how to find the client's address
	case kind == "forwardauth":
		r.cannot(label, byForwardAuth, "asks another server who may use the service")
	default:
		r.cannot(label, byAnything, "may restrict access")
	}
}

// addRoutes takes the restrictions of a service's routers. The rack has one set of rules for a service, so the routers
// that everybody reaches must agree.
func (g *guard) addRoutes(v *variables, routes []*route) {
	routes = preferring(routes, func(r *route) bool { return !r.redirects || r.restricts() })
	routes = preferring(routes, func(r *route) bool { return len(r.narrowed) == 0 })
	g.served = slices.ContainsFunc(routes, func(r *route) bool { return servesAll(r.rule) })
	guarded := preferring(routes, (*route).restricts)
	main := guarded[0]
	g.host = cmp.Or(g.host, main.host)
	for _, r := range guarded {
		g.gaps = slices.Concat(g.gaps, r.gaps, r.narrowed)
	}
	for _, r := range routes {
		same := reflect.DeepEqual(r.logins, main.logins) && r.networks == main.networks
		twin := !r.restricts() && slices.ContainsFunc(guarded, func(o *route) bool { return o.rule == r.rule })
		if !same && !twin { // a twin is the route for plain HTTP
			g.cannot(main.label, byAnything, "protects only some hosts or paths (http.open lists paths without a login)")
		}
	}
	if main.logins != nil {
		g.addLogins(main.label, main.logins)
	}
	if main.networks != "" {
		g.addNetworks(v, main.label, main.networks)
	}
}

func (r *route) restricts() bool { return r.logins != nil || r.networks != "" || len(r.gaps) > 0 }

// preferring returns the routes that pass a test, or all of them if none does.
func preferring(routes []*route, test func(*route) bool) []*route {
	if !slices.ContainsFunc(routes, test) {
		return routes
	}
	return slices.DeleteFunc(slices.Clone(routes), func(r *route) bool { return !test(r) })
}
