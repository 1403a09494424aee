package nomad

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/ext/typeexpr"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
	ctyjson "github.com/zclconf/go-cty/cty/json"
)

// declared is a variable of a job file.
type declared struct {
	line                     int
	kind, initial, sensitive *hclsyntax.Attribute
}

func declarations(body *hclsyntax.Body) map[string]declared {
	all := map[string]declared{}
	for _, b := range body.Blocks {
		switch a := b.Body.Attributes; b.Type {
		case "variable":
			all[strings.Join(b.Labels, " ")] = declared{b.TypeRange.Start.Line, a["type"], a["default"], a["sensitive"]}
		case "variables":
			for name, initial := range a {
				all[name] = declared{line: initial.SrcRange.Start.Line, initial: initial}
			}
		}
	}
	return all
}

// unread returns the parts of a block with variables or locals that say nothing about their values.
func unread(b *hclsyntax.Block) (all []*node) {
	for _, a := range attributes(b.Body) {
		if b.Type == "variable" && !slices.Contains([]string{"type", "default", "sensitive"}, a.Name) {
			all = append(all, &node{name: a.Name, line: a.SrcRange.Start.Line, end: a.SrcRange.End.Line})
		}
	}
	for _, child := range b.Body.Blocks {
		all = append(all, &node{name: child.Type, line: child.TypeRange.Start.Line, end: child.Range().End.Line})
	}
	return all
}

// variables returns a scope with var. It is an error if one has no value, as in Nomad.
func (e *evaluator) variables(body *hclsyntax.Body, s scope, o Options) (scope, error) {
	fromFiles, err := e.varFiles(o.VarFiles)
	if err != nil {
		return s, err
	}
	all := declarations(body)
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(o.Vars)) {
		if _, ok := all[name]; !ok {
			problems = append(problems, invalid(e.file.Name, 0, "it has no variable %.60q; correct --var", name))
		}
	}
	plain, marked := map[string]cty.Value{}, map[string]cty.Value{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		given, ok := fromFiles[name]
		text, inShell := o.Shell["NOMAD_VAR_"+name]
		if flag, inFlag := o.Vars[name]; inFlag {
			given = cty.StringVal(flag)
		} else if !ok && inShell {
			given = cty.StringVal(text)
		}
		v, why := e.variable(name, all[name], given, s)
		if why != "" {
			problems = append(problems, invalid(e.file.Name, all[name].line,
				"variable %.60q %s; give it one with --var %[1]s=VALUE or --var-file FILE", name, why))
		}
		plain[name], marked[name] = v.plain, v.marked
	}
	if e.failed != nil {
		return s, e.failed
	}
	if len(problems) > 0 {
		return s, errors.Join(problems...)
	}
	return s.with("var", value{cty.ObjectVal(plain), cty.ObjectVal(marked)}), nil
}

// variable returns the value of a variable, or why it has none. given may be no value at all.
func (e *evaluator) variable(name string, d declared, given cty.Value, s scope) (v value, why string) {
	kind, isGiven := cty.DynamicPseudoType, given.Type() != cty.NilType
	if d.kind != nil {
		if t, problems := typeexpr.TypeConstraint(d.kind.Expr); !problems.HasErrors() {
			kind = t
		}
	}
	switch {
	case isGiven && isText(given) && !kind.IsPrimitiveType() && kind != cty.DynamicPseudoType:
		values, err := e.varFiles([]File{{Text: "value = " + given.AsString()}})
		if err != nil {
			return v, "has no value of its type"
		}
		v.plain = values["value"]
	case isGiven:
		v.plain = given
	case d.initial == nil:
		return v, "has no value"
	default:
		if v, why = e.evaluate(d.initial.Expr, s); why != "" {
			return v, "has a default without a value"
		}
	}
	var err error
	if v.plain, err = convert.Convert(v.plain, kind); err != nil {
		return v, "has no value of its type"
	}
	if d.sensitive != nil {
		sensitive, _ := d.sensitive.Expr.Value(nil)
		isGiven = isGiven || !sensitive.RawEquals(cty.False)
	}
	if !isGiven {
		if v.marked, err = convert.Convert(v.marked, kind); err != nil {
			v.marked = v.plain
		}
		return v, ""
	}
	v.marked = mapTexts(v.plain, func(path cty.Path, text string) string {
		return e.secret(name+suffix(path), "the variable "+name, text)
	})
	return v, ""
}

// suffix returns the keys of a path, each after an underscore.
func suffix(path cty.Path) (keys string) {
	for _, step := range path {
		switch step := step.(type) {
		case cty.GetAttrStep:
			keys += "_" + step.Name
		case cty.IndexStep: // the key of a set is its secret
			if step.Key.Type() == cty.Number {
				keys += "_" + step.Key.AsBigFloat().String()
			}
		}
	}
	return keys
}

// varFiles returns the values in some files. They are constants.
func (e *evaluator) varFiles(files []File) (map[string]cty.Value, error) {
	all := map[string]cty.Value{}
	for _, f := range files {
		if f.Text = strings.ReplaceAll(f.Text, "\r\n", "\n"); strings.HasPrefix(strings.TrimSpace(f.Text), "{") {
			var v ctyjson.SimpleJSONValue
			if v.UnmarshalJSON([]byte(f.Text)) != nil {
				return nil, invalid(f.Name, 0, "this is not JSON; write an object with a value for each variable")
			}
			maps.Copy(all, v.AsValueMap())
			continue
		}
		body, err := e.syntax(f)
		if err != nil {
			return nil, err
		}
		if len(body.Blocks) > 0 {
			return nil, invalid(f.Name, body.Blocks[0].TypeRange.Start.Line, "a block is no value; write NAME = VALUE")
		}
		for _, a := range attributes(body) {
			var problems hcl.Diagnostics
			if all[a.Name], problems = a.Expr.Value(nil); problems.HasErrors() {
				return nil, invalid(f.Name, a.SrcRange.Start.Line, "%s is no constant; write its value", a.Name)
			}
		}
	}
	return all, nil
}

// locals returns a scope with local. They may refer to each other in any order. One without a value is unknown.
func (e *evaluator) locals(body *hclsyntax.Body, s scope) scope {
	expressions := map[string]hclsyntax.Expression{}
	for _, b := range body.Blocks {
		for name, a := range b.Body.Attributes {
			if b.Type == "locals" {
				expressions[name] = a.Expr
			}
		}
	}
	plain, marked := map[string]cty.Value{}, map[string]cty.Value{}
	now := func() scope { return s.with("local", value{cty.ObjectVal(plain), cty.ObjectVal(marked)}) }
	var compute func(name string)
	compute = func(name string) {
		if _, begun := plain[name]; begun || expressions[name] == nil || e.failed != nil {
			return
		}
		plain[name], marked[name] = cty.DynamicVal, cty.DynamicVal
		for _, t := range expressions[name].Variables() {
			if t.RootName() == "local" && len(t) > 1 {
				compute(stepName(t[1]))
			}
		}
		e.work += len(plain) * 16
		if v, why := e.evaluate(expressions[name], now()); why == "" {
			plain[name], marked[name] = v.plain, v.marked
		}
	}
	for _, name := range slices.Sorted(maps.Keys(expressions)) {
		compute(name)
	}
	return now()
}
