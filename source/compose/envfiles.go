package compose

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/internal/textfile"
	"slipway/manifest/values"
	"slipway/source/draft"
)

// readDotEnv reads the .env of the project or of one that it includes, if there is one. The first value of a name wins.
func (c *converter) readDotEnv(path string) {
	all, _ := c.parseEnv(place{}, path, "", c.vars.peek)
	own := len(c.files) == 0
	for _, name := range sortedKeys(all) {
		from, taken := c.dotEnvOf[name]
		switch {
		case !taken:
			c.vars.dotEnv[name], c.dotEnvOf[name] = all[name], c.short(path)
			if own {
				c.dotEnvOf[name] = ""
			}
		case from != "" && c.vars.dotEnv[name] != all[name]:
			c.problem(place{file: c.short(path)}, "%s has another value in %s, and an app has one for each name; rename one",
				name, from)
		}
	}
}

var lineInError = pattern.New(`^line (\d+): ([a-z ]*[a-z])`)

// parseEnv reads an env file that is named at a place, and reports whether it exists.
func (c *converter) parseEnv(at place, path, format string, lookup dotenv.LookupFn) (map[string]string, bool) {
	text, found := c.readValues(at, path)
	text, at = textfile.Decode(text), place{file: c.short(path)}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text) + "\n"
	if line := tooLargeAt(text, lookup); line > 0 && format != "raw" {
		c.problem(place{at.file, line}, "its variables add up to more than %d MiB; refer to fewer of them", valuesMax>>20)
		return nil, found
	}
	all, err := parseRaw(text), error(nil)
	if format != "raw" {
		all, err = c.unmarshalEnv(at, text, lookup)
	}
	if err != nil {
		why := "a value has a $ that is no variable, or one that is required and missing" // the error would show the value
		if m := lineInError.FindStringSubmatch(err.Error()); m != nil {
			why = m[2]
			at.line, _ = strconv.Atoi(m[1]) // digits
		}
		c.problem(at, "%s; write NAME=VALUE, with single quotes around a value that is to stay as it is", why)
		return nil, found
	}
	for _, name := range sortedKeys(all) {
		if !values.EnvName(name) {
			c.problem(at, "%.60q is not the name of a variable; use letters, digits, _, - and .", name)
		} else if !isText(all[name]) {
			c.problem(at, "the value of %s is not text; save the file as UTF-8", name)
		}
	}
	return all, found
}

// unmarshalEnv parses an env file. References to the addresses of services stay in the values, for the rack to fill in.
func (c *converter) unmarshalEnv(at place, text string, lookup dotenv.LookupFn) (map[string]string, error) {
	defined := map[string]bool{}
	for line := range strings.Lines(text) {
		if m := envLine.FindStringSubmatch(line); m != nil {
			defined[m[1]] = true
		}
	}
	return dotenv.UnmarshalWithLookup(text, func(name string) (string, bool) {
		if value, ok := lookup(name); ok || defined[name] || !rackVariable.MatchString(name) {
			return value, ok
		}
		return "${" + name + "}", true
	})
}

// parseRaw reads lines of NAME=VALUE, without quotes and variables.
func parseRaw(text string) map[string]string {
	all := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		if name, value, ok := strings.Cut(strings.TrimLeft(line, " \t"), "="); ok && !strings.HasPrefix(name, "#") {
			all[name] = value
		}
	}
	return all
}

func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsRune(s, 0) }

// readValues reads a file of the source whose content becomes variables. found is false if it does not exist.
func (c *converter) readValues(at place, path string) (text string, found bool) {
	rel, err := c.inside(path)
	if err != nil {
		c.problem(at, "%v", err)
		return "", true
	}
	text, err = readFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", false
	case err != nil && filepath.Base(path) == ".env" && isDir(path): // an environment of Python
		return "", false
	case err != nil:
		c.problem(at, "read %s: %v", rel, err)
	}
	c.vars.files = appendNew(c.vars.files, rel)
	return text, true
}

// readEnvFiles gives each entry of an env file a variable of the app. Those of the project's .env keep their names.
// So do the others, unless a name is taken: then the name of the file comes before it.
func (c *converter) readEnvFiles() {
	for _, s := range c.services {
		for name, value := range s.Environment {
			if value == nil {
				c.vars.lookup(name)
			}
		}
		for _, name := range c.namedByBuild(s) {
			c.vars.lookup(name)
		}
	}
	read := map[string]bool{}
	for _, s := range c.services {
		for _, f := range s.EnvFiles {
			if !read[f.Path] && !isNull(f.Path) {
				read[f.Path] = true
				c.readEnvFile(s, f)
			}
		}
	}
}

func (c *converter) isDotEnv(f types.EnvFile) bool { return f.Path == filepath.Join(c.dir, ".env") }

func (c *converter) readEnvFile(s types.ServiceConfig, f types.EnvFile) {
	file, at := c.short(f.Path), c.in(s.Name, "env_file", filepath.Base(f.Path))
	all, found := c.parseEnv(at, f.Path, f.Format, func(name string) (string, bool) {
		if value, ok := c.vars.peek(name); ok || s.Environment[name] == nil {
			return value, ok
		}
		return c.vars.value(*s.Environment[name]), true
	})
	names, known := c.memory.EnvFiles[file]
	if !found && !known && bool(f.Required) && (!c.isDotEnv(f) || len(c.vars.app) == 0) {
		c.problem(at, "service %s: env_file %s does not exist; create it. After one deployment with it, the app has its values",
			s.Name, file)
	}
	if !known {
		names = map[string]string{}
		c.memory.EnvFiles[file] = names
	}
	for _, name := range sortedKeys(all) {
		if c.isDotEnv(f) {
			names[name] = name
		} else if names[name] == "" {
			names[name] = c.freeVariable(name, strings.TrimSuffix(strings.TrimPrefix(path.Base(file), ".env."), ".env"))
		}
		if _, fromShell := c.vars.offered[name]; !fromShell || names[name] != name {
			c.vars.offered[names[name]] = all[name]
		}
	}
	var renamed []string
	for name, as := range names {
		if _, has := c.vars.app[as]; !has && !hasKey(all, name) {
			delete(names, name)
		} else if as != name {
			renamed = append(renamed, as+" for "+name)
		}
	}
	if len(renamed) > 0 {
		c.note(at, "some names in %s are taken, so the app's variables are: %s", file, list(renamed))
	}
}

func hasKey[V any](m map[string]V, key string) bool {
	_, ok := m[key]
	return ok
}

// freeVariable returns a name for a variable of the app that nothing else has: the wanted one, or that with a prefix.
func (c *converter) freeVariable(name, prefix string) string {
	taken := func(name string) bool {
		return c.vars.asked[name] || hasKey(c.vars.dotEnv, name) || c.memory.owns(name, "")
	}
	if taken(name) {
		name = draft.Variable(prefix + "_" + name)
	}
	for taken(name) {
		name += "_"
	}
	return name
}

// readSecrets gives each secret that a service uses a variable of the app.
func (c *converter) readSecrets() {
	for _, s := range c.services {
		for _, use := range s.Secrets {
			if !hasKey(c.secrets, use.Source) {
				c.secrets[use.Source] = c.readSecret(use.Source, c.project.Secrets[use.Source])
			}
		}
		c.readBuildSecrets(s)
	}
}

// readSecret returns a secret as a marked text.
func (c *converter) readSecret(name string, secret types.SecretConfig) string {
	at := c.at("secrets", name)
	if secret.Environment != "" {
		return c.required(at, "secret "+name, secret.Environment)
	}
	if isNull(secret.File) {
		return ""
	}
	known := c.memory.Secrets[name]
	if known.Variable == "" {
		known.Variable = c.freeVariable(draft.Variable(name), "secret")
	}
	text, found, why := "", false, "is external"
	if secret.File != "" {
		text, found = c.readValues(at, secret.File)
		why = "has no file " + c.short(secret.File)
	}
	_, has := c.vars.app[known.Variable]
	switch line := strings.TrimRight(text, "\r\n"); {
	case !found && !has:
		c.problem(at, "secret %s %s; give it a value: slipway env set %s=VALUE", name, why, known.Variable)
	case !isText(text):
		c.problem(at, "secret %s is not text; mount it under volumes instead, as a file of the release", name)
	case found && strings.Contains(line, "\n"):
		c.vars.offered[known.Variable] = text
	case found: // a password, which is also the value of a database's login
		c.vars.offered[known.Variable] = line
		if c.vars.takes(known.Variable) {
			known.Newline = line != text
		}
	}
	c.memory.Secrets[name] = known
	if known.Newline {
		return c.vars.refer(known.Variable) + "\n"
	}
	return c.vars.refer(known.Variable)
}

// required returns a marked text for a variable that must have a value.
func (c *converter) required(at place, what, name string) string {
	if _, ok := c.vars.lookup(name); !ok {
		c.problem(at, "%s needs the variable %s; add it to .env, or run: slipway env set %s=VALUE", what, name, name)
	}
	return c.vars.refer(name)
}

// environment returns the variables of a service as marked texts. A nil value stands for the app's variable of that
// name, if it has one.
func (c *converter) environment(s types.ServiceConfig) map[string]*string {
	env := map[string]*string{}
	for _, f := range s.EnvFiles {
		for name := range c.vars.app { // as if what `slipway env set` has added were in .env
			if c.isDotEnv(f) && !c.memory.owns(name, c.short(f.Path)) && !strings.HasPrefix(name, "COMPOSE_") {
				env[name] = nil
			}
		}
		for name, as := range c.memory.EnvFiles[c.short(f.Path)] {
			env[name] = nil
			if as != name {
				env[name] = new(c.vars.refer(as))
			}
		}
	}
	for _, key := range sortedKeys(s.Environment) {
		name, value := c.vars.value(key), s.Environment[key]
		if value != nil && c.dotEnvOf[name] != "" && *value == c.vars.dotEnv[name] {
			value = nil // the library has filled it from the .env of an included project
		}
		switch {
		case name == "":
		case !values.EnvName(name):
			c.problem(c.in(s.Name, "environment", key), "service %s: %.60q is not the name of a variable; write NAME=VALUE",
				s.Name, c.vars.spelled(key))
		case value != nil:
			env[name] = value
		default:
			if _, set := c.vars.lookup(name); set || !hasKey(env, name) {
				env[name] = nil
			}
		}
	}
	return env
}

// getsAll reports whether a service gets all variables of the app: it has the project's .env, and no variable belongs
// to another file.
func (c *converter) getsAll(s types.ServiceConfig) bool {
	return slices.ContainsFunc(s.EnvFiles, c.isDotEnv) && len(c.memory.EnvFiles) == 1 && len(c.memory.Secrets) == 0
}

// writeEnvironment writes the variables of a service.
func (c *converter) writeEnvironment(t *draft.Table, s types.ServiceConfig) {
	env := c.environment(s)
	for name, value := range env {
		if value == nil {
			c.vars.spelledNames[name] = true
		}
	}
	if c.getsAll(s) {
		t.Texts("environment", []string{"*"})
		maps.DeleteFunc(env, func(_ string, value *string) bool { return value == nil })
	}
	for _, name := range sortedKeys(env) {
		if env[name] == nil {
			t.Table("variables").Null(name)
		} else {
			t.Table("variables").Text(name, c.vars.text(*env[name], s.Name, name))
		}
	}
}
