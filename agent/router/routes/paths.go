package routes

import (
	"cmp"
	"slices"
	"strings"
	"unique"

	"slipway/agent/router/web"
	"slipway/api"
)

// site is what answers at a host that has paths. Hosts with the same routes share one.
type site struct {
	paths []pathRoute // the longest first
	root  *Route      // for all other paths; nil for none
	// guarded is set if the route of a path does not admit everybody.
	guarded bool
}

// pathRoute is the route for a path, and all below it.
type pathRoute struct {
	prefix string
	route  *Route
}

// At returns the route for a request target at the host of rt, and the path that has led to it. to is nil if no
// service has the path. ok is false if the path could be read as that of another route.
func (rt *Route) At(target string) (to *Route, prefix string, ok bool) {
	if rt.site == nil {
		return rt, "", true
	}
	return rt.site.at(web.PathOf(target))
}

func (s *site) at(path string) (to *Route, prefix string, ok bool) {
	found := s.find(path)
	loose, ok := web.Loose(path)
	if !ok || loose != path && s.find(loose) != found || s.guarded && s.evades(loose, found) {
		return nil, "", false
	}
	return found.route, found.prefix, true
}

func (s *site) find(path string) pathRoute {
	for _, p := range s.paths {
		// Most prefixes differ in their last byte, which costs less to compare.
		if last := len(p.prefix) - 1; last < len(path) && path[last] == p.prefix[last] && api.BelowPath(path, p.prefix) {
			return p
		}
	}
	return pathRoute{route: s.root}
}

// evades reports whether a path differs only in case from one that needs a login. Two services may run the same
// program, and that may ignore case.
func (s *site) evades(path string, found pathRoute) bool {
	return slices.ContainsFunc(s.paths, func(p pathRoute) bool {
		n := len(p.prefix)
		return n > len(found.prefix) && n <= len(path) && p.route.guarded() && strings.EqualFold(path[:n], p.prefix) &&
			api.BelowPath(path, path[:n])
	})
}

func (rt *Route) guarded() bool { return rt.restricted || len(rt.denied) > 0 || rt.Web.Private() }

// CookieBelow limits a session cookie to the path of its service, so that it does not replace that of another one.
func CookieBelow(cookie, prefix string) string {
	if prefix == "" {
		return cookie
	}
	return strings.Replace(cookie, "; Path=/;", "; Path="+prefix+";", 1)
}

// sites collects the paths of a table while it is compiled.
type sites struct {
	ofHost map[string][]pathRoute
	ofApp  map[api.AppName][]pathRoute // those without a host
	mains  map[*Route]bool
}

func newSites() *sites {
	return &sites{ofHost: map[string][]pathRoute{}, ofApp: map[api.AppName][]pathRoute{}, mains: map[*Route]bool{}}
}

// add notes the paths of a route.
func (s *sites) add(rs *api.Route, rt *Route, problem func(string, ...any)) {
	if rs.Main {
		s.mains[rt] = true
	}
	for _, p := range rs.Paths {
		p.Path = unique.Make(p.Path).Value() // one copy for all sites stays in the cache of the processor
		switch {
		case !strings.HasPrefix(p.Path, "/") || strings.HasSuffix(p.Path, "/"):
			problem("%s: %q is not a path", rs.Key, p.Path)
		case p.Host == "":
			s.ofApp[rs.Key.App] = append(s.ofApp[rs.Key.App], pathRoute{p.Path, rt})
		default:
			s.ofHost[p.Host] = append(s.ofHost[p.Host], pathRoute{p.Path, rt})
		}
	}
}

// install puts a site before the route of every host that has paths. names has the routes of whole hosts, by their
// names without wild, which is "*." or "".
func (s *sites) install(names map[string]*Route, wild string) {
	if len(s.ofHost)+len(s.ofApp) == 0 {
		return
	}
	for host := range s.ofHost {
		if name, is := strings.CutPrefix(host, "*."); is == (wild != "") && names[name] == nil {
			names[name] = nil
		}
	}
	type likeness struct {
		root  *Route
		paths string
	}
	shared := map[likeness]*Route{}
	for name, root := range names {
		own := s.ofHost[wild+name]
		if len(own) == 0 && !s.mains[root] {
			continue
		}
		var paths strings.Builder
		for _, p := range own {
			paths.WriteString(p.prefix + " " + p.route.Key.String() + " ")
		}
		key := likeness{root, paths.String()}
		if shared[key] == nil {
			shared[key] = s.site(root, own)
		}
		names[name] = shared[key]
	}
}

// site returns the route of a host with paths. One with the host comes before an equal one without.
func (s *sites) site(root *Route, own []pathRoute) *Route {
	paths := slices.Clone(own)
	if s.mains[root] {
		paths = append(paths, s.ofApp[root.Key.App]...)
	}
	slices.SortStableFunc(paths, func(a, b pathRoute) int { return cmp.Compare(len(b.prefix), len(a.prefix)) })
	guarded := slices.ContainsFunc(paths, func(p pathRoute) bool { return p.route.guarded() })
	return &Route{site: &site{paths: paths, root: root, guarded: guarded}}
}
