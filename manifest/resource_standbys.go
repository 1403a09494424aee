package manifest

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// A durable database has copiesDurable copies, unless it asks for another number up to copiesMost.
const (
	copiesDurable = 3
	copiesMost    = 5
)

// copies returns how many copies a resource has; 0 for one. What is wrong with these options only warns, because they
// had no effect in earlier versions.
func (l *loader) copies(r *Resource) (n int) {
	called, at := tree.Short(string(r.Name)), r.node.Get("options", "durable")
	note := func(format string, args ...any) { l.Warn(at, format, args...).Lost = true } // deployments show these too
	if text := r.Options["durable"]; text != "" {
		durable, ok := values.ParseFlag(text)
		if !ok {
			note("resource %s: durable must be true or false; it runs without standbys", called)
		}
		if durable {
			n = copiesDurable
		}
	}
	if text := r.Options["copies"]; text != "" {
		at = r.node.Get("options", "copies")
		if asked, err := strconv.Atoi(text); err == nil && asked >= 1 && asked <= copiesMost {
			n = asked
		} else {
			note("resource %s: copies must be from 1 to %d; it gets %d", called, copiesMost, max(1, n))
		}
	}
	switch {
	case n < 2:
	case !api.CanHaveStandbys(r.Kind()):
		note("resource %s runs as one copy: only postgres and postgis have standbys", called)
	case l.lacks.standbys:
		note("resource %s runs as one copy until you deploy after: slipway rack upgrade --finish", called)
	case n == 2:
		note("resource %s has one standby: while that is away, commits are on one disk only, and there is no failover",
			called)
		fallthrough
	default:
		return n
	}
	return 0
}

// ReadURL returns the URL that leads to the standbys of a resource; "" if it has none. It is secret.
func (r *Resource) ReadURL() string {
	if r.Service == nil || r.Service.Spec.Copies < 2 {
		return ""
	}
	name := r.Service.Spec.Name
	if len(name.Reads()) > api.NameMax {
		return ""
	}
	return strings.Replace(r.URL, "@"+string(name)+":", "@"+string(name.Reads())+":", 1)
}

// linkReads gives a service NAME_READ_URL of a resource, unless it declares that itself, or another resource has the
// name.
func linkReads(s *Service, m *Manifest, resource string) {
	variable := envPrefix(resource) + "_READ_URL"
	_, declared := s.Env[variable]
	if declared || slices.ContainsFunc(m.Resources, func(r Resource) bool { return r.Variable() == variable }) {
		return
	}
	for i := range m.Resources {
		if r := &m.Resources[i]; string(r.Name) == resource && r.ReadURL() != "" {
			s.Env[variable] = r.ReadURL()
		}
	}
}
