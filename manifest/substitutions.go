package manifest

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
)

// Substitution is a text with values of variables, and how the manifest writes it.
type Substitution struct{ Text, Written string }

// Substitutions says where a manifest puts the values of variables, apart from its commands and environments.
type Substitutions struct {
	// Settings are the private settings with variables, and Values are the values of those variables, the longest first.
	// Every key is private, unless the grammar says that it is public by its use, as a domain, a port or a count is.
	Settings, Values []Substitution
	// Public has the public settings with variables.
	Public []string
	// Passwords has the passwords that are written in the manifest itself.
	Passwords []string
}

// Substituted returns the substitutions of a manifest with an environment. The manifest need not be valid.
func Substituted(text string, env map[string]string) (all Substitutions) {
	report := &tree.Report{}
	root, _ := tree.Parse(text, env, report)
	grammar.Check(root, "", report)
	for _, f := range root.Entries() {
		if !strings.HasPrefix(f.Name, "x-") { // anchors count where they are used
			f.Value.WithVariables(func(n *tree.Node) { all.add(n, env) })
		}
	}
	for _, service := range root.Get("services").Entries() {
		for _, login := range service.Value.Get("imagePullSecrets").Elements() {
			if password := login.Get("password"); password.Is(tree.Scalar) && !password.Vars {
				all.Passwords = append(all.Passwords, password.Text)
			}
		}
	}
	slices.SortStableFunc(all.Values, func(a, b Substitution) int { return cmp.Compare(len(b.Text), len(a.Text)) })
	return all
}

func (s *Substitutions) add(n *tree.Node, env map[string]string) {
	if n.Public {
		s.Public = append(s.Public, n.Text)
	}
	if n.Public || n.Encrypted {
		return
	}
	before := len(s.Values)
	for _, name := range n.Names() {
		if value := strings.TrimSpace(env[name]); value != "" {
			s.Values = append(s.Values, Substitution{value, "${" + name + "}"})
		}
	}
	if len(s.Values) == before { // it has only defaults, which are in the manifest
		return
	}
	s.Settings = append(s.Settings, Substitution{strings.TrimSpace(n.Text), strings.TrimSpace(n.Source)})
	if u, err := url.Parse(n.Text); err == nil && u.Host != "" { // of a URL, only what follows the host is private
		u.Fragment = ""
		_, rest := api.SplitURL(u.String())
		_, written := api.SplitURL(n.Source)
		s.Settings = append(s.Settings, Substitution{rest, cmp.Or(written, "…")})
	}
}

// partMin is the length of the shortest value that is looked for within a longer text. Shorter ones are in every text.
const partMin = 6

// Written returns how the manifest writes a setting, and whether that setting contains the value of a variable. It
// also knows settings that the loader has put together from several keys.
func (s *Substitutions) Written(setting string) (written string, private bool) {
	for _, one := range s.Settings {
		if one.Text != "" && one.Text == strings.TrimSpace(setting) {
			return one.Written, true
		}
	}
	var pairs []string
	for _, value := range s.Values {
		if len(value.Text) >= partMin {
			pairs = append(pairs, value.Text, value.Written)
		}
	}
	if len(pairs) == 0 {
		return setting, false
	}
	written = strings.NewReplacer(pairs...).Replace(setting)
	return written, written != setting
}
