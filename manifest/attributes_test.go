package manifest

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
)

// TestAttributes checks testdata/attributes.txt, which has a row for each attribute and form that a manifest can have.
// A row is a line of YAML. The indented lines below it are its meaning: everything that it changes, compared with a
// manifest without it. UPDATE=1 writes the meanings.
func TestAttributes(t *testing.T) {
	t.Parallel()
	const file = "testdata/attributes.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	covered := map[string]bool{}
	got := rewrite(string(text), func(section, row string) string {
		if section == "[service]" {
			row = "{services: {web: {" + row + "}}}"
		}
		return meaning(t, row, covered)
	})
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, have := strings.Split(string(text), "\n"), strings.Split(got, "\n")
	for i := range max(len(want), len(have)) {
		if i >= len(want) || i >= len(have) || want[i] != have[i] {
			t.Errorf("%s:%d\nwant: %s\ngot:  %s", file, i+1, strings.Join(want[min(i, len(want)):min(i+4, len(want))], "\n      "),
				strings.Join(have[min(i, len(have)):min(i+4, len(have))], "\n      "))
			break
		}
	}

	known := map[string]bool{}
	forms("", grammar.TopLevel(), func(name string, _ grammar.Rule) { known[name] = true })
	for _, name := range sortedKeys(known) {
		if !covered[name] {
			t.Errorf("%s has no row for %s", file, name)
		}
	}
	if len(known) < 300 {
		t.Errorf("the grammar has %d forms only", len(known))
	}
}

// rewrite replaces the indented lines below each row with what explain returns for the row.
func rewrite(text string, explain func(section, row string) string) string {
	var out []string
	section := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, " "):
			continue
		case strings.HasPrefix(line, "["):
			section = line
		case line != "" && !strings.HasPrefix(line, "#"):
			out = append(out, line)
			for part := range strings.Lines(explain(section, line)) {
				out = append(out, "    "+strings.TrimSuffix(part, "\n"))
			}
			continue
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n") + "\n"
}

// forms visits every form that the grammar has, with a name such as "services.*.port scalar".
func forms(path string, r grammar.Rule, visit func(name string, r grammar.Rule)) {
	if r.Free {
		visit(path+" anything", r)
		return
	}
	if r.Scalar != nil {
		visit(path+" scalar", r)
	}
	if r.Items != nil {
		visit(path+" list", r)
		forms(path+"[]", *r.Items, visit)
	}
	if r.Keys != nil {
		visit(path+" map", r)
		for _, name := range slices.Sorted(maps.Keys(r.Keys)) {
			forms(tree.Join(path, name), r.Keys[name], visit)
		}
	}
	if r.Named != nil {
		visit(path+" names", r)
		forms(tree.Join(path, "*"), *r.Named, visit)
	}
}

// cover records which forms of the grammar a tree uses.
func cover(n *tree.Node, path string, r grammar.Rule, covered map[string]bool) {
	switch {
	case n.Kind == tree.Nothing:
	case r.Free:
		covered[path+" anything"] = true
	case n.Kind == tree.Scalar:
		covered[path+" scalar"] = true
	case n.Kind == tree.List:
		covered[path+" list"] = true
		for _, item := range n.Items {
			cover(item, path+"[]", *r.Items, covered)
		}
	case r.Keys != nil:
		covered[path+" map"] = true
		for _, f := range n.Fields {
			if known, ok := r.Keys[f.Name]; ok {
				cover(f.Value, tree.Join(path, f.Name), known, covered)
			}
		}
	default:
		covered[path+" names"] = true
		for _, f := range n.Fields {
			cover(f.Value, tree.Join(path, "*"), *r.Named, covered)
		}
	}
}

// meaning loads a manifest and returns what it changes, compared with services without attributes.
func meaning(t *testing.T, text string, covered map[string]bool) string {
	t.Helper()
	env := map[string]string{"A": "1", "SHARED_URL": "redis://u:p@cache.example.org:6380/1"}
	m, err := Load(text, Options{Env: env, AllowPrivileged: true})
	if err != nil {
		problems, ok := errors.AsType[*Problems](err)
		if !ok {
			t.Fatalf("%s: %v", text, err)
		}
		out := ""
		for _, p := range problems.List {
			p.Line = 0
			out += "error: " + p.String() + "\n"
		}
		return out
	}
	root, _ := tree.Parse(text, nil, &tree.Report{})
	cover(root, "", grammar.TopLevel(), covered)

	var names []string
	for _, s := range m.Services {
		names = append(names, string(s.Spec.Name)+": {}")
	}
	base, err := Load("services: {"+strings.Join(names, ", ")+"}", Options{})
	if err != nil {
		t.Fatal(err)
	}
	changes := differences("", document(t, base), document(t, m))
	if m.Dialect == V2 { // its defaults have their own test
		changes = slices.DeleteFunc(changes, func(s string) bool { return s == "sticky=true" || s == "init=null" })
		changes = append(changes, "dialect v2")
	}
	for _, w := range m.Warnings {
		if !strings.HasPrefix(w.Message, "the defaults of Convox v2") {
			changes = append(changes, "warning: "+w.Message)
		}
	}
	for _, path := range m.NotActing {
		changes = append(changes, path+" "+m.Effect(path))
	}
	if len(changes) == 0 {
		return "as without it\n"
	}
	return strings.Join(changes, "\n") + "\n"
}

// document returns a manifest as a tree of maps, with the parts that its JSON leaves out.
func document(t *testing.T, m *Manifest) map[string]any {
	t.Helper()
	out := map[string]any{
		"app.environment": m.Environment, "app.labels": m.Labels, "app.params": m.Params, "app.budget": m.Budget, "app.logs": m.Logs,
		"app.configs": m.Configs, "app.generate": m.Generate,
	}
	for _, r := range m.Resources {
		out["resources."+string(r.Name)] = r
	}
	for _, x := range m.Timers {
		out["timers."+string(x.Name)] = x
		out["timers."+string(x.Name)+" command"] = x.Command
	}
	for _, a := range m.Alerts {
		out["alerts."+a.Name] = a
	}
	for _, b := range m.Balancers {
		out["balancers."+b.Name] = b
	}
	for _, s := range m.Services {
		own := map[string]any{
			"spec": s.Spec, "links": s.Links, "extra": s.Extra, "runs": s.Command, "entrypoint": s.Entrypoint, "test": s.Test, "restart": s.Restart, "env": s.Env, "moments": s.Moments,
		}
		if s.Spec.Name != "web" {
			own = map[string]any{string(s.Spec.Name): own}
		}
		maps.Copy(out, own)
	}
	b, err := json.Marshal(out)
	if err != nil {
		t.Fatal(err)
	}
	tree := map[string]any{}
	if err := json.Unmarshal(b, &tree); err != nil {
		t.Fatal(err)
	}
	return tree
}

// compact returns v as JSON in one line, without escaping &.
func compact(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return err.Error()
	}
	return strings.TrimSpace(b.String())
}

// differences lists the paths whose values differ, with the new values.
func differences(path string, before, after any) []string {
	old, wasMap := before.(map[string]any)
	now, isMap := after.(map[string]any)
	if isMap && (wasMap || before == nil) {
		keys := map[string]bool{}
		for _, m := range []map[string]any{old, now} {
			for k := range m {
				keys[k] = true
			}
		}
		var out []string
		for _, k := range sortedKeys(keys) {
			out = append(out, differences(strings.TrimPrefix(tree.Join(path, k), "spec."), old[k], now[k])...)
		}
		return out
	}
	a, b := compact(before), compact(after)
	if a == b {
		return nil
	}
	return []string{path + "=" + b}
}

// place returns a manifest that has a value at a path of the grammar. line is the line of its key, and at is its path
// in the manifest.
func place(path, value string) (text string, line int, at string) {
	indent := ""
	names := strings.Split(strings.ReplaceAll(path, "[]", ".[]"), ".")
	for i, name := range names {
		last := i == len(names)-1
		switch {
		case name == "[]":
			text += indent + "-\n"
			at += "[0]"
		case name == "*":
			name = map[bool]string{true: "5000", false: "web"}[i == 3 && names[2] == "ports"]
			fallthrough
		default:
			text += indent + name + ":\n"
			at = tree.Join(at, name)
		}
		indent += "  "
		if last {
			text += indent + value + "\n"
		}
	}
	return text, len(names), at
}

// TestEveryAttributeRefusesOtherForms: if a value has a form that its attribute does not accept, the error has the
// path, the line, and the forms that are accepted.
func TestEveryAttributeRefusesOtherForms(t *testing.T) {
	t.Parallel()
	tried := 0
	forms("", grammar.TopLevel(), func(name string, r grammar.Rule) {
		path, _, _ := strings.Cut(name, " ")
		if path == "" || r.Free {
			return
		}
		for value, accepted := range map[string]bool{
			"text": r.Scalar != nil || r.Ignored == tree.Scalar, "[a]": r.Items != nil || r.Ignored == tree.List, "{a: b}": r.Keys != nil || r.Named != nil,
		} {
			if accepted {
				continue
			}
			tried++
			text, line, at := place(path, value)
			_, err := Load(text, Options{})
			problems, ok := errors.AsType[*Problems](err)
			if !ok || !slices.ContainsFunc(problems.List, func(p Problem) bool {
				says := p.String()
				return p.Path == at && (p.Line == line || p.Line == line+1) && strings.Contains(says, "must be "+r.What)
			}) {
				t.Errorf("%s (line %d) with %s: got %v, want that it must be %s", at, line, value, err, r.What)
			}
		}
	})
	if tried < 300 {
		t.Errorf("only %d forms were tried", tried)
	}
}

// TestEveryKeyIsSuggested: a key with one letter too many is ignored, with a warning that names the right key.
func TestEveryKeyIsSuggested(t *testing.T) {
	t.Parallel()
	tried := 0
	forms("", grammar.TopLevel(), func(name string, r grammar.Rule) {
		path, form, _ := strings.Cut(name, " ")
		if form != "map" || len(r.Keys) == 0 {
			return
		}
		for key := range r.Keys {
			tried++
			text, line := key+"q: 1\n", 1
			if path != "" {
				text, line, _ = place(path, key+"q: 1")
				line++
			}
			found := &tree.Report{}
			root, _ := tree.Parse(text, nil, found)
			grammar.Check(root, "", found)
			_, warnings, _ := found.Found()
			if !slices.ContainsFunc(warnings, func(w tree.Finding) bool {
				return w.Line == line && (strings.Contains(w.Message, "did you mean "+tree.Quote(key)) || strings.Contains(w.Message, "it belongs under"))
			}) {
				t.Errorf("%q in %s: warnings %v", key+"q", path, warnings)
			}
		}
	})
	if tried < 150 {
		t.Errorf("only %d keys were tried", tried)
	}
}
