package nomad

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/api/pattern"
	"slipway/manifest/values"
)

// routes are what the tags of Traefik and Fabio say about a task.
type routes struct {
	*task
	port    int64
	domains []string
	strips  map[*node][]string // the prefixes that tags remove
	closed  bool               // a tag may keep strangers out, and is not taken
}

var (
	routerKey = pattern.New(`^traefik\.http\.routers\.[^.]+\.(\w+)`)
	// plainMiddleware matches those that a rack has too.
	plainMiddleware = pattern.New(`^traefik\.http\.middlewares\.([^.]+)\.(redirectscheme|stripprefix)\.`)
	rule            = pattern.New("^\\(?Host\\(([^()]+)\\)(?:&&PathPrefix\\([`\"]([^`\"]+)[`\"]\\))?\\)?$|" +
		"^PathPrefix\\([`\"]([^`\"]+)[`\"]\\)$")
	usualEntrypoints = pattern.New(`^((web|https?|web-?secure),? *)+$`)
)

// read reads the tags of a service block. Nomad has no router, so without a route a service is internal.
func (r *routes) read(service *node) {
	tags, p := service.get("tags").items(), r.portIn(service.get("port"))
	var enabled *node
	var plain []string
	for _, tag := range tags {
		text := strings.ToLower(r.fixed(tag))
		if m := plainMiddleware.FindStringSubmatch(text); m != nil {
			plain = append(plain, m[1])
		}
		if text == "traefik.enable=true" {
			enabled = tag
		}
	}
	routed, before := enabled != nil, len(r.domains)
	for _, tag := range tags {
		switch text := r.fixed(tag); {
		case !strings.HasPrefix(text, "urlprefix-") && !strings.HasPrefix(text, "traefik."):
			tag.leave("only the routes of Traefik and Fabio are taken from tags")
		case p == nil || p.owner != r.task || r.port != 0 && r.port != p.to:
			tag.leave("a service gets requests on one port of its own")
		case strings.HasPrefix(text, "urlprefix-"):
			routed = r.fabio(tag, text) || routed
		case enabled == nil:
			tag.leave("the service has no traefik.enable=true, so it is internal")
		case tag != enabled:
			r.traefik(tag, text, plain)
		}
	}
	if enabled != nil && len(r.domains) == before && !r.closed {
		enabled.leave("without a rule Traefik has no public name for it; to give it one, write port, and remove internal")
	}
	if routed && p != nil && p.owner == r.task && (r.port == 0 || r.port == p.to) {
		r.port = p.to
		service.get("port").take()
	}
}

// close leaves out a tag that may restrict who gets in.
func (r *routes) close(tag *node, what string) {
	r.closed = true
	tag.leave("%s may keep strangers out, so the service is INTERNAL; see http.auth and whitelist, then remove internal",
		what)
}

func (r *routes) traefik(tag *node, text string, plain []string) {
	key, value, _ := strings.Cut(text, "=")
	key, setting := strings.ToLower(strings.TrimSpace(key)), ""
	if m := routerKey.FindStringSubmatch(key); m != nil {
		setting = m[1]
	}
	unknown := func(name string) bool {
		name, _, _ = strings.Cut(strings.TrimSpace(name), "@")
		return !slices.Contains(plain, name)
	}
	switch {
	case setting == "rule":
		if !r.rule(value) {
			r.close(tag, "a rule with more than Host and PathPrefix")
		}
	case setting == "middlewares" && slices.ContainsFunc(strings.Split(strings.ToLower(value), ","), unknown):
		r.close(tag, "a middleware")
	case setting == "entrypoints" && !usualEntrypoints.MatchString(value):
		r.close(tag, "an entrypoint")
	case setting == "tls" && strings.HasSuffix(key, ".options"):
		r.close(tag, "an option of TLS")
	case plainMiddleware.MatchString(key) && strings.HasSuffix(key, ".stripprefix.prefixes"):
		if r.uses(plainMiddleware.FindStringSubmatch(key)[1]) {
			r.strips[tag] = strings.Split(strings.ReplaceAll(value, " ", ""), ",")
		} else {
			tag.ignore("no router has this middleware")
		}
	case slices.Contains([]string{"middlewares", "entrypoints", "tls", "service"}, setting),
		plainMiddleware.MatchString(key):
		tag.ignore("the router has HTTP and HTTPS, redirects to HTTPS, and gets certificates")
	case strings.HasPrefix(key, "traefik.http.") || strings.HasPrefix(key, "traefik.consulcatalog."):
		tag.leave("the import does not know this setting of Traefik")
	default:
		r.close(tag, "a tag for TCP, UDP or Traefik 1")
	}
}

// rule takes the domains of a rule of Traefik, if it has nothing else.
func (r *routes) rule(text string) bool {
	var domains []string
	for part := range strings.SplitSeq(strings.ReplaceAll(text, " ", ""), "||") {
		m := rule.FindStringSubmatch(part)
		if m == nil {
			return false
		}
		for host := range strings.SplitSeq(m[1], ",") {
			domains = append(domains, strings.ToLower(strings.Trim(host, "`\""))+m[2]+m[3])
		}
	}
	return r.add(domains...)
}

// fabio takes urlprefix-HOST/PATH and its options.
func (r *routes) fabio(tag *node, text string) bool {
	words := strings.Fields(text)
	host, path, _ := strings.Cut(strings.TrimPrefix(words[0], "urlprefix-"), "/")
	for _, option := range words[1:] {
		if strings.TrimSuffix(option, "/") != strings.TrimSuffix("strip=/"+path, "/") {
			r.close(tag, "an option of Fabio")
			return false
		}
	}
	if !r.add(strings.ToLower(host) + "/" + path) {
		tag.leave("it has no host and path that a domain can have")
		return false
	}
	if len(words) > 1 {
		r.strips[tag] = []string{"/" + path}
	}
	return true
}

// add adds domains, if all are valid.
func (r *routes) add(domains ...string) bool {
	for _, domain := range domains {
		host, path, _ := strings.Cut(domain, "/")
		_, why := values.Prefix("/" + path)
		if domain == "" || host != "" && !values.Host(strings.TrimPrefix(host, "*.")) || why != "" ||
			strings.Contains(domain, "$") {
			return false
		}
	}
	for _, domain := range domains {
		if domain != "/" {
			domain = strings.TrimSuffix(domain, "/")
		}
		r.domains = appendNew(r.domains, domain)
	}
	return true
}

func (r *routes) public() bool { return r.port != 0 && len(r.domains) > 0 && !r.closed }

// write writes the routes, and returns their port; 0 if there are none.
func (r *routes) write() int64 {
	if r.port != 0 {
		r.out.Some("domain", r.domains)
	}
	paths, prefixes := map[string]bool{}, map[string]bool{}
	for _, domain := range r.domains {
		if _, path, _ := strings.Cut(domain, "/"); path != "" {
			paths[path] = true
		}
	}
	for _, some := range r.strips {
		for _, prefix := range some {
			prefixes[strings.Trim(prefix, "/")] = true
		}
	}
	for tag := range r.strips {
		if maps.Equal(paths, prefixes) {
			r.out.Table("http").Flag("stripPrefix", true)
		} else {
			tag.change("NO prefix is removed: http.stripPrefix removes the whole path of each domain")
		}
	}
	return r.port
}

// uses reports whether a router of the task has a middleware.
func (r *routes) uses(middleware string) (found bool) {
	list := regexp.MustCompile(`(?i)\.middlewares *=(.*[, ])?` + regexp.QuoteMeta(middleware) + `([@, ]|$)`)
	for _, service := range r.services() {
		service.get("tags").walk(func(tag *node) { found = found || tag.taken && list.MatchString(r.fixed(tag)) })
	}
	return found
}
