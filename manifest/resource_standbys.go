package manifest

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// A durable database has copiesDurable copies, unless it asks for another number up to copiesMost.
const (
	copiesDurable = 3
	copiesMost    = 5
)

// copies returns how many copies a resource has; 0 for one. Invalid values refuse only new builds, because these
// options had no effect in earlier versions.
func (l *loader) copies(r *Resource) (n int) {
	called, at := tree.Short(string(r.Name)), r.node.Get("options", "durable")
	note := func(format string, args ...any) { l.Warn(at, format, args...).Lost = true }
	if text := r.Options["durable"]; text != "" {
		durable, ok := values.ParseFlag(text)
		if !ok {
			l.Warn(at, "resource %s: durable must be true or false", called).Refuse()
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
			l.Warn(at, "resource %s: copies must be from 1 to %d", called, copiesMost).Refuse()
		}
	}
	switch {
	case n < 2:
	case !r.engine().Standbys.Can():
		w := l.Warn(at, "resource %s runs as one copy: only %s have standbys", called,
			engines.Names(func(e *engines.Engine) bool { return e.Standbys.Can() }))
		w.Lost = true
		if r.engine().Stores() {
			w.Hint("remove durable and copies to accept one copy with backups")
			l.undurable = append(l.undurable, problemOf(*w))
		}
	case n == 2:
		note("resource %s has one standby: while that is away, commits are on one disk only, and there is no failover",
			called)
		fallthrough
	default:
		return n
	}
	return 0
}

// CheckDurable returns a *Problems if a database in the rack asks for standbys that its type cannot have. Load only
// warns of that, because the same manifest is right if the database is at AWS, and stored releases must go on.
func (m *Manifest) CheckDurable() error {
	if len(m.undurable) == 0 {
		return nil
	}
	return &Problems{List: m.undurable}
}

// flag reads an option that is true or false.
func (l *loader) flag(r *Resource, name string, otherwise bool) bool {
	text, at, called := r.Options[name], r.node.Get("options", name), tree.Short(string(r.Name))
	if text == "" || !slices.Contains(r.engine().Options, name) {
		return otherwise
	}
	value, ok := values.ParseFlag(text)
	if !ok {
		l.Problem(at, "resource %s: %s must be true or false", called, name)
		return otherwise
	}
	return value
}

// strict reports whether a database with so many copies acknowledges no commit without a standby.
func (l *loader) strict(r *Resource, copies int) bool {
	strict, at, called := l.flag(r, "strict", false), r.node.Get("options", "strict"), tree.Short(string(r.Name))
	switch {
	case strict && copies < 2:
		l.Problem(at, "resource %s is strict without a standby, so it would refuse every write", called).
			Hint("add durable: true")
	case strict && copies == 2:
		l.Warn(at, "resource %s is strict with one standby: it refuses writes while either copy is away", called).Lost = true
	}
	return strict
}

// checkDurable warns of the settings with which a database that has standbys loses acknowledged commits.
func (l *loader) checkDurable(r *Resource) {
	if r.Service.Spec.Copies < 2 {
		return
	}
	for _, s := range []struct{ name, unsafe, loses string }{
		{"synchronous_commit", "local", "its commits wait for no standby, so a failover loses the last ones"},
		{"fsync", "off", "a loss of power can corrupt each copy"},
		{"full_page_writes", "off", "a loss of power can corrupt each copy, and none can be rewound"},
	} {
		value := strings.ToLower(r.setting(s.name))
		if slices.Contains([]string{"off", "false", "no", "0", s.unsafe}, value) {
			l.Warn(r.node, "resource %s is not durable with %s=%s: %s", tree.Short(string(r.Name)), s.name, value, s.loses).
				Lost = true
		}
	}
}

// setting returns the last value that the command of a resource gives a setting; "" for none.
func (r *Resource) setting(name string) (value string) {
	for i := range r.Service.Command {
		if found, text := settingIn(r.engine(), r.Service.Command[i:]); found == name {
			value = text
		}
	}
	return value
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
		if r := &m.Resources[i]; string(r.Name) == resource && !r.Hidden && r.ReadURL() != "" {
			s.Env[variable] = r.ReadURL()
		}
	}
}
