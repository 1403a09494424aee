package manifest

import (
	"maps"
	"slices"
	"strings"

	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// loosePair matches "KEY: default" and "KEY = default", which are probably meant as KEY=default.
var loosePair = pattern.New(`^([A-Za-z_][A-Za-z0-9_.-]*)(?: *: +| += *)(.*)$`)

// EnvEntry declares one variable of a service.
type EnvEntry struct {
	// Name is "*" for all variables of the app.
	Name string `json:"name"`
	// Required variables must have a value in the environment.
	Required bool `json:"required,omitempty"`
	// Default is the value if the environment has none. It can contain values of the environment and is never printed.
	// Source is the same as written in the manifest.
	Default string `json:"-"`
	Source  string `json:"default,omitempty"`

	node *tree.Node
	why  string // what the manifest says if it is missing
}

// entries reads a list of KEY, KEY=default and "*". Nested lists are flattened.
func (l *loader) entries(n *tree.Node) []EnvEntry {
	var entries []EnvEntry
	for _, item := range n.Elements() {
		switch {
		case item.Kind == tree.List:
			entries = append(entries, l.entries(item)...)
		case item.Kind == tree.Scalar && n.Kind == tree.List:
			if e, ok := l.entry(item); ok {
				entries = append(entries, e)
			}
		}
	}
	return entries
}

func (l *loader) entry(n *tree.Node) (EnvEntry, bool) {
	name, def, hasDefault := strings.Cut(n.Text, "=")
	sourceName, sourceDef, _ := strings.Cut(n.Source, "=")
	switch {
	case n.Text == "*":
		return EnvEntry{Name: "*", node: n}, true
	case n.Vars && strings.Contains(sourceName, "${"):
		l.Problem(n, "%s: a variable can fill a default, but not the name in %s", n.Path, tree.Quote(sourceName))
		return EnvEntry{}, false
	case tree.GoType(n) != "string":
		l.Problem(n, "%s must be KEY, KEY=default or \"*\", got %s, which YAML 1.1 reads as another type", n.Path, n.Text).
			Hint("write it in quotes")
		return EnvEntry{}, false
	case !values.EnvName(name):
		problem := l.Problem(n,
			"%s must be KEY, KEY=default or \"*\", got %s: a name has only letters, digits, _, - and ., and does not start with a digit",
			n.Path, tree.Quote(sourceName))
		if m := loosePair.FindStringSubmatch(n.Source); m != nil {
			problem.Hint("write " + tree.Short(m[1]+"="+m[2]))
		}
		return EnvEntry{}, false
	}
	return EnvEntry{Name: name, Required: !hasDefault, Default: def, Source: sourceDef, node: n}, true
}

// resolve returns the variables that a service receives, and the required ones that have no value. A variable that is
// declared without a default stays required, even if another declaration has one.
func resolve(declared []EnvEntry, env map[string]string) (values map[string]string, missing []EnvEntry) {
	values = map[string]string{}
	all := false
	for _, e := range declared {
		if e.Name == "*" {
			if !all {
				maps.Copy(values, WithoutFileValues(env))
				all = true
			}
			continue
		}
		value, ok := env[e.Name]
		switch {
		case ok:
			values[e.Name] = value
		case e.Required:
			missing = append(missing, e)
		default:
			values[e.Name] = e.Default
		}
	}
	return values, missing
}

// EnvFileHashes is the variable in which an app remembers the env files of its last upload or pushed commit. It is for
// the next deployment, so no service needs to receive it.
const EnvFileHashes = "SLIPWAY_ENV_FILE_HASHES"

// unused lists the variables of the environment that no service receives and that the manifest does not use. vars are
// those in its text.
func (l *loader) unused(m *Manifest, vars []string) []string {
	left := WithoutFileValues(l.env)
	delete(left, EnvFileHashes)
	for _, s := range m.Services {
		for name := range s.Env {
			delete(left, name)
		}
		for _, f := range s.Spec.Files {
			delete(left, f.Secret)
		}
		for _, login := range s.pulls {
			delete(left, login.Variable)
		}
		if s.Spec.HTTP != nil {
			for _, login := range s.Spec.HTTP.Logins {
				delete(left, login.Variable)
			}
		}
	}
	for _, r := range m.Resources {
		delete(left, envPrefix(string(r.Name))+"_URL")
		for _, name := range r.passed {
			delete(left, name)
		}
	}
	for _, name := range vars {
		delete(left, name)
	}
	return sortedKeys(left)
}

// required reports the missing variables of all services in one message.
func (l *loader) required(m *Manifest) {
	var names []string
	var first *tree.Node
	missing, why := l.values.missing, map[string]string{}
	for s := range m.all() {
		missing = append(missing, s.missing...)
	}
	for _, e := range missing {
		if first == nil || e.node.Line < first.Line {
			first = e.node
		}
		names = append(names, e.Name)
		if e.why != "" {
			why[e.Name] = " (" + tree.Quote(e.why) + ")"
		}
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	names = slices.Compact(names)
	explained := slices.Clone(names)
	for i, name := range names {
		explained[i] += why[name]
	}
	message := "required env: " + strings.Join(explained, ", ")
	hint := "set it before a deploy: slipway env set " + names[0] + "=VALUE"
	if l.options.SkipRequired {
		m.Missing = names
		l.Warn(first, "%s", message).Hint(hint)
		return
	}
	l.Problem(first, "%s", message).Hint(hint)
}
