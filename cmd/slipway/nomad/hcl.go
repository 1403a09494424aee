package nomad

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// Limits for what a file can make its reader do.
const (
	depthMax  = 64
	tokensMax = 100_000
	digitsMax = 24
	workMax   = 32 << 20 // bytes of values that are computed
	stepCost  = 256      // what a value, a block or a turn of a loop counts as
)

// scope has what expressions can refer to, twice: as it is, and with marks in the place of what may be secret.
type scope struct{ plain, marked *hcl.EvalContext }

// with returns a scope that has one more variable.
func (s scope) with(name string, v value) scope {
	s = scope{s.plain.NewChild(), s.marked.NewChild()}
	s.plain.Variables, s.marked.Variables = map[string]cty.Value{name: v.plain}, map[string]cty.Value{name: v.marked}
	return s
}

func (s scope) has(name string) bool {
	for c := s.plain; c != nil; c = c.Parent() {
		if _, ok := c.Variables[name]; ok {
			return true
		}
	}
	return false
}

// value is the result of an expression in both parts of a scope.
type value struct{ plain, marked cty.Value }

// evaluator makes the tree of a file in HCL.
type evaluator struct {
	*marks
	file   File
	dir    string
	line   int // of the expression that is being evaluated
	work   int
	failed error // the first reason to refuse the whole file
}

func parseHCL(file File, o Options, m *marks) (*node, error) {
	e := &evaluator{marks: m, file: file, dir: filepath.Dir(file.Name)}
	body, err := e.syntax(file)
	if err != nil {
		return nil, err
	}
	s := scope{&hcl.EvalContext{Functions: e.functions(false)}, &hcl.EvalContext{Functions: e.functions(true)}}
	if s, err = e.variables(body, s, o); err != nil {
		return nil, err
	}
	s = e.locals(body, s)
	root := &node{shape: block}
	body.Blocks = slices.DeleteFunc(body.Blocks, func(b *hclsyntax.Block) bool {
		declares := b.Type == "variable" || b.Type == "variables" || b.Type == "locals"
		if declares {
			root.children = append(root.children, unread(b)...)
		}
		return declares
	})
	root.children = append(root.children, e.body(body, s)...)
	return root, e.failed
}

// syntax parses a file, unless that would take too long. Its loops count towards the work.
func (e *evaluator) syntax(file File) (*hclsyntax.Body, error) {
	tokens, _ := hclsyntax.LexConfig([]byte(file.Text), file.Name, hcl.InitialPos) // the parser says the same
	depth := 0
	for i, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenOBrace, hclsyntax.TokenOBrack, hclsyntax.TokenOParen, hclsyntax.TokenTemplateInterp,
			hclsyntax.TokenTemplateControl:
			depth++
		case hclsyntax.TokenCBrace, hclsyntax.TokenCBrack, hclsyntax.TokenCParen, hclsyntax.TokenTemplateSeqEnd:
			depth = max(0, depth-1)
		}
		_, exponent, _ := strings.Cut(strings.ToLower(string(t.Bytes)), "e")
		huge := t.Type == hclsyntax.TokenNumberLit && (len(t.Bytes) > digitsMax || len(exponent) > 3)
		if depth > depthMax || i > tokensMax || huge {
			return nil, invalid(file.Name, t.Range.Start.Line,
				"it has more than %d levels, %d words or %d digits in a number; is it a job file?", depthMax, tokensMax, digitsMax)
		}
	}
	parsed, problems := hclsyntax.ParseConfig([]byte(file.Text), file.Name, hcl.InitialPos)
	if problems.HasErrors() {
		line := 0
		if at := problems[0].Subject; at != nil {
			line = at.Start.Line
		}
		return nil, invalid(file.Name, line, "this is not HCL: %s; correct it, or import what nomad job inspect prints",
			strings.ToLower(problems[0].Summary))
	}
	body := parsed.Body.(*hclsyntax.Body)
	_ = hclsyntax.VisitAll(body, func(n hclsyntax.Node) hcl.Diagnostics { // which finds no problems
		switch n := n.(type) {
		case *hclsyntax.ForExpr:
			n.CollExpr, n.ValExpr = e.count(n.CollExpr), e.count(n.ValExpr)
		case *hclsyntax.BinaryOpExpr:
			n.LHS, n.RHS = e.count(n.LHS), e.count(n.RHS)
		case *hclsyntax.FunctionCallExpr:
			for i := 0; i < len(n.Args) && (n.Name == "try" || n.Name == "can"); i++ { // which evaluate these twice
				n.Args[i] = e.count(n.Args[i])
			}
		}
		return nil
	})
	return body, nil
}

func (e *evaluator) count(x hclsyntax.Expression) counted {
	return counted{&hclsyntax.ParenthesesExpr{Expression: x}, e}
}

// counted is a part of a loop or a computation. It is in parentheses, so that who walks the syntax still sees it.
type counted struct {
	hclsyntax.Expression
	e *evaluator
}

func (c counted) Value(ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if c.e.failed != nil {
		return cty.DynamicVal, nil
	}
	v, problems := c.Expression.Value(ctx)
	c.e.spend(v)
	return v, problems
}

// spend counts a value towards the work.
func (e *evaluator) spend(v cty.Value) {
	_ = cty.Walk(v, func(_ cty.Path, v cty.Value) (bool, error) { // which returns no error
		e.work += stepCost
		if isText(v) {
			e.work += len(v.AsString())
		} else if v.IsKnown() && !v.IsNull() && v.Type() == cty.Number {
			exponent := v.AsBigFloat().MantExp(nil) // to write a number takes the square of its digits
			e.work += min(max(exponent, -exponent), workMax) * min(max(exponent, -exponent)/64, workMax)
		}
		return e.work <= workMax, nil
	})
	if e.work > workMax {
		e.fail(0, "its loops and functions compute more than %d MiB; import what nomad job inspect prints", workMax>>20)
	}
}

func (e *evaluator) fail(line int, format string, args ...any) {
	e.failed = cmp.Or(e.failed, invalid(e.file.Name, line, format, args...))
}

func isText(v cty.Value) bool { return v.IsKnown() && !v.IsNull() && v.Type() == cty.String }

// evaluate returns the value of an expression, or why it has none. What only a node knows, such as ${attr.cpu.arch},
// stays as it is written.
func (e *evaluator) evaluate(x hclsyntax.Expression, s scope) (v value, why string) {
	if e.failed != nil {
		return v, "the file is refused"
	}
	for _, t := range x.Variables() {
		if name := t.RootName(); !s.has(name) {
			s = s.with(name, writtenAs(name, x.Variables()))
		}
	}
	e.line = x.Range().Start.Line
	var problems hcl.Diagnostics
	if v.plain, problems = x.Value(s.plain); problems.HasErrors() {
		return v, explain(problems[0])
	}
	e.spend(v.plain)
	if e.failed != nil || !v.plain.IsWhollyKnown() {
		return v, "it uses a local that has no value"
	}
	if v.marked, problems = x.Value(s.marked); problems.HasErrors() {
		v.marked = cty.DynamicVal
	}
	v.marked = e.reconcile(v, e.line)
	return v, ""
}

// explain says why an expression has no value. The details of a problem can have secrets.
func explain(problem *hcl.Diagnostic) string {
	if extra, ok := hcl.DiagnosticExtra[hclsyntax.FunctionCallUnknownDiagExtra](problem); ok {
		return "the import lacks the function " + extra.CalledFunctionName() + "; import what nomad job inspect prints"
	}
	return "it has no value: " + strings.ToLower(problem.Summary)
}

// writtenAs returns a value in which each reference that begins with a path leads to its own text.
func writtenAs(path string, references []hcl.Traversal) value {
	below := map[string]cty.Value{}
	for _, t := range references {
		for i := 1; i < len(t); i++ {
			name := stepName(t[i])
			if _, done := below[name]; !done && pathOf(t[:i]) == path {
				below[name] = writtenAs(path+"."+name, references).plain
			}
		}
	}
	v := cty.ObjectVal(below)
	if len(below) == 0 {
		v = cty.StringVal("${" + path + "}")
	}
	return value{v, v}
}

func pathOf(t hcl.Traversal) string {
	path := t.RootName()
	for _, step := range t[1:] {
		path += "." + stepName(step)
	}
	return path
}

func stepName(step hcl.Traverser) string {
	if index, ok := step.(hcl.TraverseIndex); ok && isText(index.Key) {
		return index.Key.AsString()
	}
	attribute, _ := step.(hcl.TraverseAttr)
	return attribute.Name
}

// reconcile returns a value with the shape of the plain one, and the texts of the marked one where they say the same.
// Another text was computed from a secret, and so is one, unless the file has it as it is.
func (e *evaluator) reconcile(v value, line int) cty.Value {
	all, _ := cty.Transform(v.plain, func(path cty.Path, plain cty.Value) (cty.Value, error) { // no error
		if !isText(plain) {
			return plain, nil
		}
		text := plain.AsString()
		if marked, err := path.Apply(v.marked); err == nil && isText(marked) && e.plain(marked.AsString()) == text {
			return marked, nil
		}
		if strings.Contains(e.file.Text, `"`+text+`"`) {
			return plain, nil
		}
		return cty.StringVal(e.secret(fmt.Sprintf("LINE_%d", line), fmt.Sprintf("what line %d computes", line), text)), nil
	})
	return all
}

// body returns the nodes of a body.
func (e *evaluator) body(b *hclsyntax.Body, s scope) (all []*node) {
	for _, a := range attributes(b) {
		at := node{name: a.Name, line: a.SrcRange.Start.Line, end: a.SrcRange.End.Line}
		if v, why := e.evaluate(a.Expr, s); why != "" {
			all = append(all, at.broken(why))
		} else {
			all = append(all, nodesOf(at, v.marked, a.Expr)...)
		}
	}
	for _, child := range b.Blocks {
		e.spend(cty.True)
		if e.failed != nil {
			break
		}
		at := node{name: child.Type, shape: block, line: child.TypeRange.Start.Line, end: child.CloseBraceRange.End.Line}
		at.label = strings.Join(child.Labels, " ")
		if child.Type == "dynamic" {
			all = append(all, e.dynamic(at, child.Body, s)...)
			continue
		}
		at.children = e.body(child.Body, s)
		all = append(all, &at)
	}
	return all
}

// attributes returns those of a body in their order.
func attributes(b *hclsyntax.Body) []*hclsyntax.Attribute {
	return slices.SortedFunc(maps.Values(b.Attributes), func(a, b *hclsyntax.Attribute) int {
		return cmp.Compare(a.SrcRange.Start.Byte, b.SrcRange.Start.Byte)
	})
}

func (n node) broken(why string) *node {
	n.shape = broken
	n.leave("%s", why)
	return &n
}

// dynamic returns the blocks that a dynamic block stands for.
func (e *evaluator) dynamic(at node, b *hclsyntax.Body, s scope) (all []*node) {
	at.name, at.label = at.label, ""
	each, iterator := b.Attributes["for_each"], at.name
	known := func(a *hclsyntax.Attribute) bool {
		return slices.Contains([]string{"for_each", "iterator", "labels"}, a.Name)
	}
	if each == nil || len(b.Blocks) != 1 || b.Blocks[0].Type != "content" ||
		slices.ContainsFunc(attributes(b), func(a *hclsyntax.Attribute) bool { return !known(a) }) {
		return []*node{at.broken("a dynamic block has for_each and content, and perhaps iterator and labels")}
	}
	if a := b.Attributes["iterator"]; a != nil {
		iterator = hcl.ExprAsKeyword(a.Expr)
	}
	over, why := e.evaluate(each.Expr, s)
	if why != "" || over.plain.IsNull() || !over.plain.CanIterateElements() {
		return []*node{at.broken(cmp.Or(why, "for_each is no list or map"))}
	}
	for it := over.marked.ElementIterator(); it.Next(); {
		key, element := it.Element()
		marked := cty.ObjectVal(map[string]cty.Value{"key": key, "value": element})
		plain := mapTexts(marked, func(_ cty.Path, text string) string { return e.plain(text) })
		inner, n := s.with(iterator, value{plain, marked}), at
		if a := b.Attributes["labels"]; a != nil {
			labels, why := e.evaluate(a.Expr, inner)
			if why != "" {
				return []*node{at.broken(why)}
			}
			mapTexts(labels.plain, func(_ cty.Path, label string) string { n.label += label; return label })
		}
		n.children = e.body(b.Blocks[0].Body, inner)
		all = append(all, &n)
	}
	if len(all) == 0 {
		at.shape = broken
		at.ignore("for_each is empty")
		return []*node{&at}
	}
	return all
}

// mapTexts replaces all texts in a value.
func mapTexts(v cty.Value, by func(cty.Path, string) string) cty.Value {
	v, _ = cty.Transform(v, func(path cty.Path, v cty.Value) (cty.Value, error) { // no error
		if isText(v) {
			v = cty.StringVal(by(path, v.AsString()))
		}
		return v, nil
	})
	return v
}

// nodesOf returns the nodes of a value. If x spells out its parts, they get their own lines.
func nodesOf(at node, v cty.Value, x hcl.Expression) []*node {
	switch t := v.Type(); {
	case v.IsNull():
		at.shape = broken
		at.ignore("it is null")
	case t.IsPrimitiveType():
		text, _ := convert.Convert(v, cty.String) // each can be a text
		at.value = text.AsString()
	case t.IsObjectType() || t.IsMapType():
		at.shape = block
		for it := v.ElementIterator(); it.Next(); {
			key, element := it.Element()
			child := node{name: key.AsString(), line: at.line, end: at.end}
			part := partOf(x, key, &child)
			at.children = append(at.children, nodesOf(child, element, part)...)
		}
	default:
		var items []*node
		for it := v.ElementIterator(); it.Next(); {
			index, element := it.Element()
			child := at
			part := partOf(x, index, &child)
			items = append(items, nodesOf(child, element, part)...)
		}
		return listOf(at, items)
	}
	return []*node{&at}
}

// listOf returns the node of a list, or its entries if they are blocks.
func listOf(at node, items []*node) []*node {
	if len(items) > 0 && items[0].shape == block {
		return items
	}
	at.shape, at.children = list, items
	return []*node{&at}
}

// partOf returns the expression for a key of a list or an object, and gives a node its lines; nil if x has none.
func partOf(x hcl.Expression, key cty.Value, n *node) (part hcl.Expression) {
	switch x := x.(type) {
	case *hclsyntax.TupleConsExpr:
		i, _ := key.AsBigFloat().Int64()
		part = x.Exprs[i]
	case *hclsyntax.ObjectConsExpr:
		for _, item := range x.Items {
			if name, _ := item.KeyExpr.Value(nil); name.RawEquals(key) {
				part = item.ValueExpr
			}
		}
	}
	if part != nil {
		n.line, n.end = part.Range().Start.Line, part.Range().End.Line
	}
	return part
}
