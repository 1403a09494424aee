package secrets

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// Hiding a value that is shorter than secretMin, or an everyday word, would make texts unreadable, and the gaps would
// give the value away.
const secretMin, wordMax = 6, 12

var plainWord = regexp.MustCompile(`^(?:[a-z]+|[A-Z]+|[0-9.]+)$`)

// redactions collects what to hide from those who may not read an app's variables.
type redactions struct {
	hidden map[string]string // what is shown instead, by value
	always map[string]string // the same for values that are hidden although a manifest has them
	public map[string]bool   // texts that everyone sees anyway
}

// Redactor returns a replacer that hides an app's secrets in a text: the values that its manifests have put into
// private settings, the variables whose names suggest a secret, and passwords. A value that is public by its use, such
// as a domain, stays.
func (s *Box) Redactor(v *state.View, app api.AppName) (*strings.Replacer, error) {
	all := redactions{hidden: map[string]string{}, always: map[string]string{}, public: map[string]bool{string(app): true}}
	seen := map[[2]string]bool{}
	for r := range v.Releases(app) {
		if key := [2]string{r.EnvDigest, r.Manifest}; !seen[key] {
			seen[key] = true
			secrets, err := s.Release(r)
			if err != nil {
				return nil, err
			}
			all.addManifest(r.Manifest, secrets.Env)
			all.addAddresses(v, r)
		}
	}
	for b := range v.SourceBuilds(app) { // the newest, which may have failed, and then has no release
		secrets, err := s.Build(b)
		if err != nil {
			return nil, err
		}
		all.addManifest(b.Manifest, secrets.Env)
		break
	}
	inUse, err := s.ValuesOf(v, app)
	for _, value := range inUse {
		all.addVariable(value.Name, value.Text)
	}
	return all.replacer(), err
}

func (r *redactions) addManifest(text string, env map[string]string) {
	found := manifest.Substituted(text, env)
	r.public[manifest.HideEachValue(text, r.addVariable)] = true
	for _, setting := range found.Public {
		r.public[setting] = true
	}
	for _, value := range found.Values {
		if api.SuggestsSecret(value.Written) || !isWord(value.Text) {
			r.hidden[value.Text] = value.Written
		}
	}
	for _, password := range found.Passwords {
		r.always[password] = "***"
	}
	for name, value := range env {
		r.addVariable(name, value)
	}
}

// addVariable adds a variable, or without a name a password.
func (r *redactions) addVariable(name, value string) {
	if u, err := url.Parse(value); err == nil && u.User != nil {
		if password, _ := u.User.Password(); !isWord(password) {
			r.hidden[password] = cmp.Or(r.hidden[password], "***")
		}
	}
	switch {
	case isWord(value):
	case name == "":
		r.hidden[value] = cmp.Or(r.hidden[value], "***")
	case api.SuggestsSecret(name):
		r.hidden[value] = "${" + name + "}"
	}
}

func isWord(value string) bool { return len(value) <= wordMax && plainWord.MatchString(value) }

// addAddresses keeps the URLs of an app visible, which variables such as AUTH_URL repeat.
func (r *redactions) addAddresses(v *state.View, release *api.Release) {
	main := state.MainOf(release.Services)
	for i := range release.Services {
		spec := &release.Services[i]
		own := v.Address(api.ServiceKey{App: release.App, Service: spec.Name}, main)
		for _, host := range slices.Concat(spec.Domains, []string{own}) {
			r.public[v.Rack().URL(host)+"/"] = true
		}
	}
}

func (r *redactions) replacer() *strings.Replacer {
	for value, instead := range r.hidden {
		if !r.isPublic(value) {
			r.always[value] = instead
		}
	}
	var all [][2]string
	for value, instead := range r.always {
		for _, form := range printedForms(value) {
			if len(form) >= secretMin {
				all = append(all, [2]string{form, instead})
			}
		}
	}
	slices.SortFunc(all, func(a, b [2]string) int { // a value wins over one that it begins with
		return cmp.Or(cmp.Compare(len(b[0]), len(a[0])), slices.Compare(a[:], b[:]))
	})
	var pairs []string
	for _, pair := range slices.Compact(all) {
		pairs = append(pairs, pair[:]...)
	}
	return strings.NewReplacer(pairs...)
}

func (r *redactions) isPublic(value string) bool {
	for text := range r.public {
		if strings.Contains(text, value) {
			return true
		}
	}
	return false
}

// printedForms returns a value as it appears in texts: as it is, in URLs, in JSON, and line by line.
func printedForms(value string) []string {
	quoted, _ := json.Marshal(value) // a string has no error
	forms := []string{value, url.QueryEscape(value), url.PathEscape(value), (&url.URL{Path: value}).EscapedPath(),
		string(quoted[1 : len(quoted)-1])}
	for line := range strings.Lines(value) {
		if line = strings.TrimSpace(line); len(line) > wordMax {
			forms = append(forms, line)
		}
	}
	return forms
}
