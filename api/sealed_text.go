package api

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// A sealed text stands in a release for a setting that contains the value of a variable. It has the setting as the
// manifest writes it, which anyone may see, and the real one in encrypted form. Equal settings have equal sealed texts,
// so they can be compared and copied like any other text, and they survive quoting.
const sealedPrefix = "$sealed."

var sealedText = pattern.New(`\$sealed\.([\w-]*)\.([\w-]+)\$`)

// SealedText returns the sealed text for a setting as it is written, and its encrypted value.
func SealedText(written string, sealed []byte) string {
	encode := base64.RawURLEncoding.EncodeToString
	return sealedPrefix + encode([]byte(written)) + "." + encode(sealed) + "$"
}

// HasSealed reports whether a text may contain a sealed text.
func HasSealed(text string) bool { return strings.Contains(text, sealedPrefix) }

// ReplaceSealed replaces each sealed text within a text. One for which replace returns false stays.
func ReplaceSealed(text string, replace func(written string, sealed []byte) (string, bool)) string {
	if !HasSealed(text) {
		return text
	}
	return sealedText.ReplaceAllStringFunc(text, func(found string) string {
		parts := sealedText.FindStringSubmatch(found)
		written, err1 := base64.RawURLEncoding.DecodeString(parts[1])
		sealed, err2 := base64.RawURLEncoding.DecodeString(parts[2])
		if err1 == nil && err2 == nil {
			if other, ok := replace(string(written), sealed); ok {
				return other
			}
		}
		return found
	})
}

// AsWritten returns a text for display: its sealed texts are replaced by what the manifest writes, such as ${TOKEN}.
func AsWritten(text string) string {
	return ReplaceSealed(text, func(written string, _ []byte) (string, bool) { return written, true })
}

// TextFunc returns the replacement for a text.
type TextFunc = func(string) string

// WithTexts returns a copy of a release in which f has replaced each setting that can be a sealed text. These are the
// settings that the rack only passes on. All others, such as names, hosts and numbers, are public by their use.
func (r Release) WithTexts(f TextFunc) Release {
	r.Services = ServicesWithTexts(r.Services, f)
	r.Updates = editCopy(r.Updates, func(u *Updates) { u.Visit = f(u.Visit) })
	return r
}

// ServicesWithTexts is Release.WithTexts for some services.
func ServicesWithTexts(services []ServiceSpec, f TextFunc) []ServiceSpec {
	return editEach(services, func(s *ServiceSpec) { *s = s.WithTexts(f) })
}

// WithTexts is Release.WithTexts for a service.
func (s ServiceSpec) WithTexts(f TextFunc) ServiceSpec {
	replace := func(text *string) { *text = f(*text) }
	probe := func(p *Probe) { replace(&p.Path) }
	replace(&s.Health.Path)
	s.Liveness, s.Startup = editCopy(s.Liveness, probe), editCopy(s.Startup, probe)
	s.Metrics = editCopy(s.Metrics, func(m *MetricsPage) { replace(&m.Path) })
	s.Build = editCopy(s.Build, func(b *BuildSpec) { b.Args = editEach(b.Args, replace) })
	s.PullLogins = editEach(s.PullLogins, func(l *PullLogin) { replace(&l.Username) })
	s.HTTP = s.HTTP.WithTexts(f)
	s.Canary = editCopy(s.Canary, func(c *Canary) {
		c.Queries = editEach(c.Queries, func(q *CanaryQuery) { replace(&q.Query) })
	})
	s.Scale.Targets = editCopy(s.Scale.Targets, func(t *ScaleTargets) {
		t.Queries = editCopy(t.Queries, func(all *[]ScaleQuery) {
			*all = editEach(*all, func(q *ScaleQuery) { replace(&q.Query) })
		})
	})
	s.Labels = maps.Clone(s.Labels)
	for name, value := range s.Labels {
		s.Labels[name] = f(value)
	}
	return s
}

// WithTexts is Release.WithTexts for the settings of routers, which may be nil.
func (h *HTTP) WithTexts(f TextFunc) *HTTP {
	return editCopy(h, func(h *HTTP) {
		h.Headers = editEach(h.Headers, func(header *Header) { header.Value = f(header.Value) })
		h.Errors = editEach(h.Errors, func(p *ErrorPage) { p.Text = f(p.Text) })
		h.Logins = editEach(h.Logins, func(l *Login) { l.Hash = f(l.Hash) })
		h.Open = editEach(h.Open, func(path *string) { *path = f(*path) })
		h.ForwardAuth = editCopy(h.ForwardAuth, func(a *ForwardAuth) {
			origin, rest := SplitURL(a.URL) // the rack decides by the host
			a.URL = origin + f(rest)
		})
	})
}

// SplitURL cuts a URL after the / or ? that follows its host.
func SplitURL(url string) (origin, rest string) {
	_, host, ok := strings.Cut(url, "://")
	at := strings.IndexAny(host, "/?")
	if !ok || at < 0 {
		return url, ""
	}
	at += len(url) - len(host) + 1
	return url[:at], url[at:]
}

// editCopy returns an edited copy of a value; nil for nil.
func editCopy[T any](value *T, edit func(*T)) *T {
	if value == nil {
		return nil
	}
	edited := *value
	edit(&edited)
	return &edited
}

// editEach returns a copy of a list with each item edited.
func editEach[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}
