package nomad

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	tree "text/template/parse"

	"slipway/manifest/values"
)

// file is a template that is a file of a task.
type file struct {
	path, content string // the second is a marked text
	id            string // in configs, once it is there
	executable    bool
}

// textMax is the longest text of a manifest.
const textMax = 128 << 10

func (t *task) readTemplates() {
	for _, n := range t.node.all("template") {
		if err := t.readTemplate(n); err != nil {
			n.leave("%v", err)
		}
	}
}

func (t *task) readTemplate(n *node) error {
	data, destination := n.get("data"), inTask(t.fixed(n.get("destination")))
	r := &renderer{task: t, at: n, isEnv: t.flag(n.get("env")), names: map[string]*source{}}
	if !data.is(scalar) || !values.CleanAbs(destination) || destination == "/" || strings.Contains(destination, "${") {
		return errors.New("it needs data and a destination that are known now; a file of your source can be under configs")
	}
	fromFile := false
	left, right := t.text(n.get("left_delimiter")), t.text(n.get("right_delimiter"))
	text := t.replace(data.take().value, func(ref reference) string {
		private := strings.HasPrefix(destination, "/secrets/") || strings.Contains(ref.Value, "PRIVATE KEY")
		if !ref.file && strings.Contains(ref.Value, cmp.Or(left, "{{")) {
			data.change("%s has actions of a template, which are NOT carried out", ref.From)
		}
		if !ref.file || private && !r.isEnv && !strings.Contains(ref.Value, "{{") {
			return t.mark(ref)
		}
		fromFile = true
		return ref.Value
	})
	parsed := &tree.Tree{Mode: tree.SkipFuncCheck}
	if _, err := parsed.Parse(text, left, right, map[string]*tree.Tree{}); err != nil {
		return errors.New("its data is no valid template")
	}
	if !strings.Contains(text, cmp.Or(left, "{{")) || left == "{{" || right == "}}" {
		n.get("left_delimiter").ignore("the text is the same without it")
		n.get("right_delimiter").ignore("the text is the same without it")
	}
	executable := t.readPerms(n.get("perms"), r.isEnv)
	content, err := r.list(parsed.Root, nil)
	switch {
	case err != nil:
		return err
	case r.isEnv:
		n.get("destination").ignore("the process gets the variables, and no file")
		return t.readEnvFile(content, fromFile)
	case t.isLate(content) || len(content) > textMax || strings.ContainsRune(content, 0):
		return errors.New("a file of a manifest is a text of at most 128 KiB, and the same for all processes")
	}
	t.files = append(t.files, file{path: destination, content: content, executable: executable})
	return nil
}

// readPerms reports whether a template's mode makes it executable. Every user can read a file of a manifest,
// so a narrower mode is reported.
func (t *task) readPerms(perms *node, isEnv bool) (executable bool) {
	mode, err := strconv.ParseUint(t.peek(perms), 8, 12)
	switch {
	case err != nil:
		return false
	case mode&0o111 == 0 && mode&0o444 == 0o444:
		perms.ignore("every user can read the file")
	case mode&0o555 == 0o555 && !isEnv:
		perms.take()
	}
	return mode&0o111 != 0
}

// inTask returns where the container sees a path of the task's directory.
func inTask(name string) string { return path.Join("/", name) }

// readEnvFile reads lines of NAME=VALUE. Values from a file of their own are taken for secrets.
func (t *task) readEnvFile(content string, fromFile bool) error {
	all := map[string]string{}
	for line := range strings.Lines(content) {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, ok := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		name = strings.TrimSpace(name)
		value, closed := unquote(strings.TrimSpace(value))
		if !ok || !closed || !values.EnvName(name) {
			return errors.New("a line of it is not NAME=VALUE")
		}
		if fromFile && !mark.MatchString(value) {
			value = t.secret(name, "a file with variables", value)
		}
		all[name] = value
	}
	for name, value := range all {
		if _, had := t.env[name]; had {
			t.node.get("env").get(name).ignore("a template replaces it")
		}
		t.env[name] = value
	}
	return nil
}

// unquote returns the value of a line of variables. Double quotes have the escapes of JSON, and # begins a comment.
func unquote(text string) (value string, ok bool) {
	for {
		at := strings.IndexAny(text, `#'"`)
		if at < 0 {
			return value + text, true
		}
		before, rest := text[:at], text[at:]
		var quoted string
		switch rest[0] {
		case '#':
			return value + strings.TrimRight(before, " \t"), true
		case '\'':
			quoted, text, ok = strings.Cut(rest[1:], "'")
		default:
			d := json.NewDecoder(strings.NewReader(rest))
			ok = d.Decode(&quoted) == nil
			text = rest[d.InputOffset():]
		}
		value += before + quoted
		if !ok {
			return "", false
		}
	}
}

// source is what with or range has looked up: a secret, a variable of Nomad or a service.
type source struct{ function, name string }

// renderer renders a template now, with marks for what it looks up.
type renderer struct {
	*task
	at    *node
	isEnv bool
	names map[string]*source // of the template's variables; nil for an index, which is 0
}

func (r *renderer) list(l *tree.ListNode, dot *source) (string, error) {
	var b strings.Builder
	for _, n := range l.Nodes {
		text, err := r.render(n, dot)
		if err != nil {
			return "", err
		}
		b.WriteString(text)
	}
	return b.String(), nil
}

func (r *renderer) render(n tree.Node, dot *source) (string, error) {
	switch n := n.(type) {
	case *tree.TextNode:
		return string(n.Text), nil
	case *tree.ActionNode:
		if text, ok := r.action(n.Pipe, dot); ok {
			return text, nil
		}
	case *tree.WithNode:
		if s := r.source(n.Pipe); s != nil && (s.function == "secret" || s.function == "nomadVar") {
			return r.list(n.List, s)
		}
	case *tree.RangeNode:
		if s := r.source(n.Pipe); s != nil && (s.function == "service" || s.function == "nomadService") {
			r.at.change("the service %.60q has one address, which leads to all its copies", s.name)
			return r.list(n.List, s)
		}
	case *tree.IfNode:
		for name, s := range r.names {
			if s == nil && n.Pipe.String() == "eq "+name+" 0" {
				return r.list(n.List, dot)
			}
		}
	}
	return "", errors.New("only env, key, keyOrDefault, secret, nomadVar, service and nomadService are taken, " +
		"without conditions and other functions; write the result under configs or variables")
}

// call returns the function of a command and its arguments, if these are constant texts.
func (r *renderer) call(c *tree.CommandNode) (function string, arguments []string) {
	name, ok := c.Args[0].(*tree.IdentifierNode)
	if !ok {
		return "", nil
	}
	for _, a := range c.Args[1:] {
		text, ok := a.(*tree.StringNode)
		if !ok {
			return "", nil
		}
		arguments = append(arguments, text.Text)
	}
	return name.Ident, arguments
}

// source returns what a pipeline looks up, and declares its variables; nil if it does anything else.
func (r *renderer) source(p *tree.PipeNode) *source {
	function, arguments := r.call(p.Cmds[0])
	if len(p.Cmds) != 1 || len(arguments) != 1 {
		return nil
	}
	s := &source{function, r.plain(arguments[0])}
	for i, v := range p.Decl {
		r.names[v.Ident[0]] = s
		if i < len(p.Decl)-1 {
			r.names[v.Ident[0]] = nil
		}
	}
	return s
}

func (r *renderer) action(p *tree.PipeNode, dot *source) (text string, ok bool) {
	if len(p.Decl) > 0 || len(p.Cmds) > 2 || len(p.Cmds) == 2 && (!r.isEnv || p.Cmds[1].String() != "toJSON") {
		return "", false
	}
	text, ok = r.command(p.Cmds[0], dot)
	if len(p.Cmds) == 2 {
		quoted, _ := json.Marshal(text) // a text
		text = string(quoted)
	}
	return text, ok
}

func (r *renderer) command(c *tree.CommandNode, dot *source) (string, bool) {
	switch function, arguments := r.call(c); {
	case function == "env" && len(arguments) == 1:
		name := r.plain(arguments[0])
		if value, ok := r.lookup(name, r.at); ok {
			return value, true
		}
		return r.unknown(name, "the variable "+name+" of the task"), true
	case function == "key" && len(arguments) == 1:
		return r.unknown(r.plain(arguments[0]), "the key "+r.plain(arguments[0])+" of Consul"), true
	case function == "keyOrDefault" && len(arguments) == 2:
		r.at.change("keyOrDefault has no default here; set its variable")
		return r.unknown(r.plain(arguments[0]), "the key "+r.plain(arguments[0])+" of Consul, or its default"), true
	case len(c.Args) != 1:
		return "", false
	}
	switch n := c.Args[0].(type) {
	case *tree.StringNode:
		return n.Text, true
	case *tree.FieldNode:
		return r.field(dot, n.Ident)
	case *tree.VariableNode:
		return r.field(r.names[n.Ident[0]], n.Ident[1:])
	}
	return "", false
}

// field returns a part of what was looked up.
func (r *renderer) field(s *source, fields []string) (string, bool) {
	name := strings.Join(fields, ".")
	switch {
	case s == nil || name == "":
		return "", false
	case s.function == "secret":
		name = strings.TrimPrefix(strings.TrimPrefix(name, "Data."), "data.")
		return r.unknown(path.Base(s.name)+"_"+name, fmt.Sprintf("%s of the secret %s in Vault", name, s.name)), true
	case s.function == "nomadVar":
		name = strings.TrimSuffix(name, ".Value")
		return r.unknown(name, fmt.Sprintf("%s of the variable %s in Nomad", name, s.name)), true
	case name != "Address" && name != "Port":
		return "", false
	}
	if p := r.portOfService(s.name); p != nil && name == "Port" {
		return fmt.Sprint(p.to), true
	} else if p != nil {
		return p.owner.name, true
	}
	return r.unknown(s.name+"_"+name, fmt.Sprintf("the %s of the service %s", strings.ToLower(name), s.name)), true
}
