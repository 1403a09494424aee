package api

import "strings"

// HostPath is a path under a host name. Its service gets the requests for it, and for everything below it.
type HostPath struct {
	// Host is "" for all names of the app's main service.
	Host string `json:"host,omitzero" since:"12"`
	// Path begins with a slash, and does not end with one. "/" alone, without a host, makes a service the main one.
	Path string `json:"path,omitzero" since:"12"`
}

// String returns the form that a manifest has: "shop.example/api".
func (p HostPath) String() string { return p.Host + p.Path }

// BelowPath reports whether a path is a prefix, or continues it with whole segments.
func BelowPath(path, prefix string) bool {
	return strings.HasPrefix(path, prefix) && (len(path) == len(prefix) || path[len(prefix)] == '/')
}

// MainService returns the service that answers at the address of its app, APP.DOMAIN, and at the names that paths
// without a host are under; "" if there is none. That is the one with the path "/". Otherwise, among those without such
// paths, it is web or the only one.
func MainService(services []*ServiceSpec) ServiceName {
	var candidates []ServiceName
	for _, s := range services {
		if !s.Routed() || s.Resource != "" {
			continue
		}
		below := false
		for _, p := range s.Paths {
			if p == (HostPath{Path: "/"}) {
				return s.Name
			}
			below = below || p.Host == ""
		}
		if !below {
			candidates = append(candidates, s.Name)
		}
	}
	for _, name := range candidates {
		if name == "web" || len(candidates) == 1 {
			return name
		}
	}
	return ""
}
