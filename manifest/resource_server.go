package manifest

import (
	"slices"
	"strconv"
	"strings"

	"slipway/internal/engines"
	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// serverKeys describe the server of a resource, which only one in the rack has.
var serverKeys = []string{"aliases", "login", "environment", "arguments", "configMounts"}

// checkServerKeys checks the serverKeys of a resource.
func (l *loader) checkServerKeys(r *Resource) {
	for _, key := range serverKeys {
		if n := r.node.Get(key); n != nil && r.Service == nil {
			l.NotActing(n.Path)
			l.Instead(n.Path, "the rack does not run this resource")
		}
	}
}

// isLoginVariable reports whether the login fills a variable, in the image of any type.
func isLoginVariable(name string) bool {
	return slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool {
		return e.OwnLogin.Variables != nil && e.OwnLogin.Variables.MatchString(name)
	})
}

// isPlaceVariable reports whether a variable would move a server or its data, or send the rack's scripts elsewhere.
func isPlaceVariable(name string) bool {
	return name == "RESOURCE_HOST" || slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool {
		return e.Reserved != nil && e.Reserved.MatchString(name)
	})
}

// serverEnvironment adds the variables of the manifest to those of a resource. Unlike with services, KEY=value is no
// default: a variable that somebody sets for the app must not restart its database.
func (l *loader) serverEnvironment(r *Resource) {
	s, called := r.Service, tree.Short(string(r.Name))
	for _, e := range l.entries(r.node.Get("environment")) {
		value, set := l.env[e.Name]
		switch {
		case e.Name == "*":
			l.Problem(e.node, "resource %s can not get all variables of the app", called).Hint("name those that it needs")
		case isLoginVariable(e.Name):
			l.Problem(e.node, "resource %s: the rack sets %s", called, e.Name).
				Hint("write it as login: {user: NAME, password: TEXT, database: NAME}")
		case isPlaceVariable(e.Name):
			l.Problem(e.node, "resource %s: the rack chooses %s", called, e.Name).Hint("remove it")
		case !e.Required:
			s.Env = values.With(s.Env, e.Name, e.Default)
		case set:
			s.Env, r.passed = values.With(s.Env, e.Name, value), append(r.passed, e.Name)
		default:
			s.missing = append(s.missing, e)
		}
	}
	l.measure(s)
}

// withArguments adds the arguments of a resource to its command.
func (l *loader) withArguments(r *Resource, b *engines.Engine, command []string) []string {
	at := r.node.Get("arguments")
	args := at.Strings()
	if len(args) == 0 {
		return command
	}
	if b.BuiltIn() {
		l.Problem(at, "resource %s: a %s takes no arguments", tree.Short(string(r.Name)), r.Kind()).Hint("remove them")
		return command
	}
	for i := range args {
		if name, value := settingIn(b, args[i:]); rackChooses(b, name, value) {
			l.Problem(at, "resource %s: the rack chooses the setting %s", tree.Short(string(r.Name)), name).
				Hint("remove it from the arguments; a password belongs under login")
		}
	}
	command = b.Explicit(command)
	switch {
	case strings.HasPrefix(args[0], "-"):
		return slices.Concat(command, args)
	case b.Flags.FileFirst && strings.ContainsAny(args[0], "/."): // a file of settings must come first
		return slices.Concat(command[:1], args[:1], command[1:], args[1:])
	}
	l.Problem(at, "resource %s: its arguments must begin with a flag", tree.Short(string(r.Name))).
		Hint("leave out the name of the program")
	return command
}

// settingIn returns the setting that the first of some arguments names, as in rackSettings, and its value.
func settingIn(b *engines.Engine, args []string) (name, value string) {
	first, next := args[0], strings.Join(args[1:min(2, len(args))], "")
	short := first[:min(2, len(first))]
	switch {
	case b.Flags.Setting != "" && first == b.Flags.Setting:
		first = next
	case b.Flags.Setting != "" && short == b.Flags.Setting, short == "--":
		first = strings.TrimSpace(first[2:])
	case first == short:
		return b.Flags.Short[short], next
	default:
		return b.Flags.Short[short], first[2:]
	}
	name, value = first, next
	if at := strings.IndexAny(first, "= "); at >= 0 {
		name, value = first[:at], first[at+1:]
	}
	return strings.ReplaceAll(strings.ToLower(name), "-", "_"), strings.Trim(value, `'"`)
}

// rackChooses reports whether the rack needs another value of a setting.
func rackChooses(b *engines.Engine, name, value string) bool {
	switch name {
	case "appendonly":
		return value != "yes"
	case "bind", "bind_address", "listen_addresses":
		return value != "0.0.0.0" && value != "*"
	case "port":
		return value != strconv.Itoa(b.Port)
	case "dir", "datadir", "data_directory":
		return strings.TrimSuffix(value, "/") != b.Data
	case "defaults_file", "defaults_extra_file":
		return true
	}
	return slices.Contains(rackSettings, name)
}

// resourceFiles reads the configs that resources mount. They can have the parts of any resource.
func (l *loader) resourceFiles(m *Manifest) {
	for _, r := range m.Resources {
		if r.Service == nil {
			continue
		}
		spec := &r.Service.Spec
		in := mounts.PathsOf(spec)
		in.Owner = "resource " + tree.Short(string(r.Name))
		spec.Files = l.configFiles(in, r.node.Get("configMounts"), m)
		for _, f := range spec.Files {
			if data := r.engine().Data; data != "" && strings.HasPrefix(f.Path, data+"/") {
				l.Problem(r.node.Get("configMounts"), "%s: a config can not be among its data, in %s", in.Owner, data).
					Hint("mount it elsewhere")
			}
		}
	}
}

// LeadsToData says why a process of the app may reach the data of a resource although its variables lead to a copy; ""
// if it cannot.
func (m *Manifest) LeadsToData() string {
	for _, r := range m.Resources {
		if r.Service != nil && len(r.Service.Spec.Aliases) > 0 {
			return "resource " + string(r.Name) + " has aliases"
		}
		if len(r.login) > 0 {
			return "resource " + string(r.Name) + " has a login in the manifest"
		}
	}
	return m.leads
}
