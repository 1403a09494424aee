package compose

import (
	"maps"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"

	"slipway/api/pattern"
)

// variables knows the values that Compose files can refer to, and which of them the app needs.
type variables struct {
	app, shell map[string]string
	update     bool              // see Options.UpdateEnv
	dotEnv     map[string]string // of the project, and of those that it includes
	project    string            // its name
	files      []string          // those that values were read from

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
		offered: map[string]string{}, derived: map[string]string{}, spelledNames: map[string]bool{},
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

// peek returns the value of a variable, without making it one of the app.
func (v *variables) peek(name string) (string, bool) {
	local, isLocal := v.local(name)
	if value, ok := v.app[name]; ok && (!v.update || !isLocal) {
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
	value, ok := v.app[name]
	if offered, isOffered := v.offered[name]; isOffered && (v.update || !ok) {
		value = offered
	}
	return v.mark(reference{name: name, value: value, set: true, own: true})
}

// changes returns the variables to set, and the names of those that keep another value than this machine has.
func (v *variables) changes() (set map[string]string, kept []string) {
	set = map[string]string{}
	for _, name := range sortedKeys(v.offered) {
		switch now, has := v.app[name]; {
		case has && now == v.offered[name]:
		case has && !v.update:
			kept = append(kept, name)
		default:
			set[name] = v.offered[name]
		}
	}
	for name, value := range v.derived {
		if now, has := v.app[name]; !has || now != value {
			set[name] = value
		}
	}
	return set, kept
}

// environment returns the variables that the app will have.
func (v *variables) environment() map[string]string {
	env, _ := v.changes()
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
