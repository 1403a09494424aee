package nomad

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api/pattern"
	"slipway/manifest/values"
)

const metaPrefix = "NOMAD_META_"

var (
	// runtimeValue matches what Nomad replaces on the node.
	runtimeValue = pattern.New(`\$\{([\w.-]+)\}`)
	ofNomad      = pattern.New(`^(NOMAD_|(attr|meta|node|secret)\.)`)
	nomadName    = pattern.New(`NOMAD_\w+`)
)

// builtin returns a variable that Nomad gives to a task, as a marked text, if a rack can tell it.
func (t *task) builtin(name string) (string, bool) {
	if value, ok := map[string]string{
		"NOMAD_TASK_DIR": "/local", "NOMAD_SECRETS_DIR": "/secrets", "NOMAD_ALLOC_DIR": "/alloc",
		"NOMAD_JOB_NAME": t.job.label, "NOMAD_JOB_ID": t.job.label, "NOMAD_GROUP_NAME": t.group.label,
		"NOMAD_TASK_NAME": t.node.label,
	}[name]; ok {
		return value, true
	}
	if t.counterpart(name) != "" || slices.Contains(t.parameters(), name) {
		return t.mark(reference{Variable: Variable{Name: name}, late: true}), true
	}
	if key, ok := strings.CutPrefix(name, metaPrefix); ok {
		for _, level := range t.levels() {
			for _, n := range level.get("meta").entries() {
				if n.is(scalar) && (n.name == key || strings.ToUpper(n.name) == key) && !strings.Contains(n.value, "${") {
					return n.value, true
				}
			}
		}
	}
	return t.portValue(name)
}

// counterpart returns the variable of a process that has what one of Nomad has; "" if there is none.
func (t *task) counterpart(name string) string {
	switch {
	case name == "NOMAD_ALLOC_ID":
		return "PROCESS"
	case name == "NOMAD_ALLOC_INDEX" && t.isBatch():
		return "SLIPWAY_TASK"
	}
	for _, parameter := range t.parameters() { // Nomad has each in upper case too
		if parameter != name && strings.ToUpper(parameter) == name {
			return parameter
		}
	}
	return ""
}

// fixed takes a scalar, with the values that Nomad would put in and that are known now.
func (t *task) fixed(n *node) string {
	return runtimeValue.ReplaceAllStringFunc(t.text(n), func(found string) string {
		if value, ok := t.builtin(found[2 : len(found)-1]); ok && !t.isLate(value) {
			return t.plain(value)
		}
		return found
	})
}

// expand takes a scalar as a marked text, with the values that Nomad would put in.
func (t *task) expand(n *node) string {
	return runtimeValue.ReplaceAllStringFunc(n.take().value, func(found string) string {
		if value, ok := t.lookup(found[2:len(found)-1], n); ok {
			return value
		}
		return found
	})
}

// lookup returns a variable of the task. One that only Nomad knows becomes a variable of the app.
func (t *task) lookup(name string, at *node) (string, bool) {
	if value, ok := t.env[name]; ok {
		return value, true
	}
	value, ok := t.builtin(name)
	switch {
	case ok && strings.HasPrefix(value, anyAddress):
		at.change("%s is %s, to listen on; others reach the service as %s", name, anyAddress, t.name)
	case !ok && ofNomad.MatchString(name):
		at.change("only Nomad knows %s, so it is a variable of the app", name)
		return t.unknown(name, "what Nomad has in "+name), true
	}
	return value, ok
}

// readEnv reads meta and env.
func (t *task) readEnv() {
	own := map[string]string{}
	set := func(name string, n *node) {
		switch _, taken := own[name]; {
		case taken || !n.is(scalar):
		case !values.EnvName(name):
			n.leave("it is not the name of a variable")
		default:
			own[name] = t.expand(n)
		}
	}
	for _, env := range t.node.all("env") {
		for _, n := range env.entries() {
			set(n.name, n)
		}
	}
	for _, level := range t.levels() {
		for _, n := range level.block("meta").entries() {
			if !slices.Contains(t.parameters(), metaPrefix+n.name) {
				set(metaPrefix+n.name, n)
			}
		}
	}
	t.env = own
}

// completeEnv adds the variables of Nomad that a task names, as in a script, and those of the ports that it has chosen.
func (t *task) completeEnv() {
	t.node.walk(func(n *node) {
		for _, name := range nomadName.FindAllString(t.peek(n), -1) {
			if _, has := t.env[name]; has || !strings.Contains(t.peek(n), "$"+name) {
				continue
			}
			if value, ok := t.builtin(name); !ok {
				n.change("the process has no %s", name)
			} else if !t.isLate(value) {
				t.env[name] = value
			}
		}
	})
	for _, p := range t.group.ports {
		if name := "NOMAD_PORT_" + p.variable(); p.owner == t && p.chosen && t.env[name] == "" {
			t.env[name] = fmt.Sprint(p.to)
		}
	}
}

func (t *task) writeEnv() {
	t.completeEnv()
	for _, name := range sortedKeys(t.env) {
		if !t.isLate(t.env[name]) { // writeCommand has seen to those
			t.out.Table("variables").Text(name, t.spell(t.env[name]))
		}
	}
}

func (t *task) words(key string) (all []string) {
	for _, n := range t.config.get(key).items() {
		if n.is(scalar) {
			all = append(all, t.expand(n))
		}
	}
	return all
}

// writeCommand writes the entrypoint and the command. If they or a variable have what is known only in the process,
// such as a parameter, a shell puts that in, as text.
func (t *task) writeCommand() {
	entrypoint, command := t.words("entrypoint"), append(t.words("command"), t.words("args")...)
	all, exports := slices.Concat(entrypoint, command), t.lateExports()
	script := -1 // which replaces variables itself
	if len(all) > 2 && strings.HasSuffix(path.Base(all[0]), "sh") && shellFlags.MatchString(all[1]) {
		script = 2
	}
	if script >= 0 && t.isLate(all[script]) {
		cmp.Or(t.config.get("args"), t.config.get("entrypoint")).change(
			"the script reads a parameter or an ID as a variable, so not between single quotes")
	}
	needsShell := len(exports) > 0
	for i, word := range all {
		needsShell = needsShell || i != script && t.isLate(word)
	}
	program := cmp.Or(t.config.get("entrypoint"), t.config.get("command"))
	switch {
	case needsShell && program == nil:
		t.node.change("it has no command, so nothing puts parameters, NOMAD_ALLOC_INDEX or NOMAD_ALLOC_ID into its args, " +
			"and variables that have them are not set; write command")
	case needsShell:
		program.change("sh starts it, to put in what only the process knows; the image must have sh")
		if len(entrypoint) == 0 {
			program.change("if the image has an ENTRYPOINT that does not just run its arguments, write that as entrypoint " +
				"into the job file, and import it again")
		}
		command = t.throughShell(exports, all, script)
		if len(entrypoint) > 0 {
			entrypoint, command = command[:1], command[1:]
		}
	}
	for _, part := range []struct {
		key   string
		words []string
	}{{"entrypoint", entrypoint}, {"command", command}} {
		for i, word := range part.words {
			part.words[i] = t.spell(word)
		}
		t.out.Some(part.key, part.words)
	}
}

var (
	shellFlags = pattern.New(`^-[a-z]*c[a-z]*$`)
	harmless   = pattern.New(`^[\w ./=:,@+-]*$`) // between double quotes
)

// lateExports returns NAME=VALUE for the variables that only a shell can set, as marked texts.
func (t *task) lateExports() (all []string) {
	names := []string{"NOMAD_ALLOC_ID", "NOMAD_ALLOC_INDEX"}
	for _, parameter := range t.parameters() {
		names = append(names, strings.ToUpper(parameter))
	}
	for _, name := range names {
		if other := t.counterpart(name); other != "" && t.mentions(name) > 0 {
			all = append(all, name+"="+t.mark(reference{Variable: Variable{Name: other}, late: true}))
		}
	}
	for _, name := range sortedKeys(t.env) {
		if t.isLate(t.env[name]) {
			all = append(all, name+"="+t.env[name])
		}
	}
	return all
}

// throughShell returns a command that sets variables, and runs some words. A text that the shell could misread is
// one of its arguments, and not in its script.
func (t *task) throughShell(exports, words []string, script int) []string {
	var arguments []string
	quote := func(word string, replaces bool) string {
		var quoted strings.Builder
		pass := func(text string) {
			if harmless.MatchString(text) {
				quoted.WriteString(text)
			} else {
				arguments = append(arguments, text)
				fmt.Fprintf(&quoted, "${%d}", len(arguments))
			}
		}
		from := 0
		for _, at := range mark.FindAllStringIndex(word, -1) {
			if found := word[at[0]:at[1]]; replaces && t.isLate(found) {
				pass(word[from:at[0]])
				quoted.WriteString(found)
				from = at[1]
			}
		}
		pass(word[from:])
		return `"` + quoted.String() + `"`
	}
	line := ""
	for _, export := range exports {
		line += "export " + quote(export, true) + "; "
	}
	line += "exec"
	for i, word := range words {
		line += " " + quote(word, i != script)
	}
	return append([]string{"sh", "-c", line, "sh"}, arguments...)
}
