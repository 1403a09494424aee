package compose

import (
	"cmp"
	"maps"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"

	"slipway/api/pattern"
)

// variables knows the values that Compose files can refer to, and which of them the app needs.
type variables struct {
	app, shell map[string]string
	update     bool                                        // see Options.UpdateEnv
	had        func(name, value string) (same, known bool) // see Options.Had
	dotEnv     map[string]string                           // of the project, and of those that it includes
	project    string                                      // its name
	files      []string                                    // those that values were read from

	asked   map[string]bool   // the names that were looked up
	offered map[string]string // the values that this machine has for variables of the app
	derived map[string]string // values that are computed from others, at each deployment

	added        int    // bytes of values that substitute has filled in
	last         string // the text that substitute saw last
	references   []reference
	spelledNames map[string]bool // the names in references
	unset        []string        // those that are used without a value and without a default
	missing      []missingVariable
}

func newVariables(o Options) *variables {
	v := &variables{
		app: o.Env, shell: maps.Clone(o.Shell), update: o.UpdateEnv, dotEnv: map[string]string{}, asked: map[string]bool{},
		offered: map[string]string{}, derived: map[string]string{}, spelledNames: map[string]bool{}, had: o.Had,
	}
	if v.had == nil {
		v.had = func(string, string) (same, known bool) { return false, false }
	}
	// A Compose file is often somebody else's. It must not be able to ask for the login of the rack.
	maps.DeleteFunc(v.shell, func(name, _ string) bool {
		return strings.HasPrefix(name, "SLIPWAY_") || strings.HasPrefix(name, "CONVOX_") || name == "RACK_URL"
	})
	return v
}

// constant returns the value of a variable that describes the project, and so is none of the app.
func (v *variables) constant(name string) (string, bool) {
	if name == "PWD" {
		return ".", true
	}
	_, given := v.peek(name)
	return v.project, name == consts.ComposeProjectName && !given
}

// takes reports whether a value of this machine replaces the app's. That is safe if the app still has the value that
// this directory had at its last deployment.
func (v *variables) takes(name string) bool {
	value, has := v.app[name]
	same, _ := v.had(name, value)
	return !has || v.update || same && !v.uneditedInFile(name)
}

// InFile is put before a variable's name to remember its value in .env, which the shell may have overridden.
const InFile = ".env "

// uneditedInFile reports whether a variable's value comes from .env, which had that value at the last deployment too.
func (v *variables) uneditedInFile(name string) bool {
	_, overridden := v.shell[name]
	value, ok := v.dotEnv[name]
	same, _ := v.had(InFile+name, value)
	return ok && same && !overridden && value == cmp.Or(v.offered[name], value)
}

// toRemember returns App.Offered.
func (v *variables) toRemember() map[string]string {
	all := maps.Clone(v.offered)
	for name := range v.offered {
		if value, ok := v.dotEnv[name]; ok {
			all[InFile+name] = value
		}
	}
	return all
}

// peek returns the value of a variable, without making it one of the app.
func (v *variables) peek(name string) (string, bool) {
	local, isLocal := v.local(name)
	if value, ok := v.app[name]; ok && (!isLocal || !v.takes(name)) {
		return value, true
	}
	return local, isLocal
}

func (v *variables) local(name string) (string, bool) {
	if value, ok := v.shell[name]; ok {
		return value, true
	}
	value, ok := v.dotEnv[name]
	return value, ok
}

// lookup returns the value of a variable that the app needs.
func (v *variables) lookup(name string) (string, bool) {
	if value, ok := v.constant(name); ok {
		return value, true
	}
	v.asked[name] = true
	if value, ok := v.local(name); ok {
		v.offered[name] = value
	}
	if value, ok := v.peek(name); ok || !rackVariable.MatchString(name) {
		return value, ok
	}
	return name, true // the rack has the value
}

// rackVariable matches the variables with the addresses of services.
var rackVariable = pattern.New(`^SERVICE_(URL|HOST)(_\w+)?$`)

// refer returns a marked text for a variable of the app that comes from an env file or a secret.
func (v *variables) refer(name string) string {
	value := v.app[name]
	if offered, isOffered := v.offered[name]; isOffered && v.takes(name) {
		value = offered
	}
	return v.mark(reference{name: name, value: value, set: true, own: true})
}

// changes returns the variables to set.
func (v *variables) changes() map[string]string {
	set := map[string]string{}
	for name, value := range v.offered {
		if now, has := v.app[name]; (!has || now != value) && v.takes(name) {
			set[name] = value
		}
	}
	for name, value := range v.derived {
		if now, has := v.app[name]; !has || now != value {
			set[name] = value
		}
	}
	return set
}

// differences returns App.Kept and App.Conflicts.
func (v *variables) differences() (kept, conflicts []string) {
	for _, name := range sortedKeys(v.offered) {
		if v.takes(name) || v.app[name] == v.offered[name] {
			continue
		}
		if same, known := v.had(name, v.offered[name]); !known || same || v.uneditedInFile(name) {
			kept = append(kept, name)
		} else {
			conflicts = append(conflicts, name)
		}
	}
	return kept, conflicts
}

// environment returns the variables that the app will have.
func (v *variables) environment() map[string]string {
	env := v.changes()
	for name, value := range v.app {
		if !hasKey(env, name) {
			env[name] = value
		}
	}
	return env
}

// structural returns the variables of the app that were used up here, such as the number of a port.
func (v *variables) structural() (names []string) {
	for _, name := range sortedKeys(v.asked) {
		if _, has := v.peek(name); has && !v.spelledNames[name] {
			names = append(names, name)
		}
	}
	return names
}

func (c *converter) noteUnset() {
	if names := c.vars.unset; len(names) > 0 {
		c.note(place{}, "no value for %s: empty, as in Compose; to give one, add it to .env or run: slipway env set NAME=VALUE",
			list(names))
	}
}
