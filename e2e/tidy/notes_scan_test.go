package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// note is a place in the product that warns a user or adds a note.
type note struct {
	file, function string
	line           int
	text           string // the message, or the expression that it comes from
}

var (
	// label marks a printed line as a warning or a note.
	label = regexp.MustCompile(`(?i:(^|[\n.:!]|%[sv])\s*\[?(warning|warn|note|notice|caution|attention|beware|careful|` +
		`important|danger)[:!\]])|\b(WARNING|CAUTION|NOT SAFE)\b|^(Note|Warning) (on|about|that) |⚠`)
	// noteName matches the names of variables, fields and functions that hold or return notes.
	noteName = regexp.MustCompile(`(^(note|warning|caveat|remark)|Note|Warning|Caveat|Remark)s?((Of|At|For)([A-Z]\w*)?)?$`)
	// warner matches the names of functions that take a note.
	warner = regexp.MustCompile(`^(?i:warn|note|caveat|remark)f?$|^NotActing$`)
	// logger matches the receivers that write log lines for operators.
	logger = regexp.MustCompile(`(?i)log(ger)?(\(\))?$|^l$`)
	// sentence tells a message from a separator, a key or a format such as "%s: %s".
	sentence = regexp.MustCompile(`(^|[^%\w])[A-Za-z]{2,}[,:;]? | [A-Za-z]{2,}`)
)

// otherWarners are the functions that take a note under another name, by package.
var otherWarners = map[string][]string{
	"cmd/slipway/nomad": {"leave", "change"},
	"internal/visit":    {"fault"},
	"source/detect":     {"check", "checkNoTables", "doubt"},
}

func isWarner(pkg, name string) bool {
	return warner.MatchString(name) || slices.Contains(otherWarners[pkg], name)
}

// findNotes returns the notes in Go files. A statement is one if it does any of these:
//   - It has a text with a label such as "warning:".
//   - It calls a function such as warn or note, or passes something as a parameter with the name of a note.
//   - It puts something into a variable or a field with the name of a note.
//   - It has a sentence, and its function has the name of a note or supplies a list of notes.
//
// A statement that only passes on what already has the name of a note does not count.
func findNotes(files []*source) (found []note) {
	f := finder{functions: map[string][]function{}, suppliers: map[*ast.FuncDecl]bool{}}
	for _, s := range files {
		for _, d := range s.file.Decls {
			if d, ok := d.(*ast.FuncDecl); ok {
				f.functions[d.Name.Name] = append(f.functions[d.Name.Name], function{s.pkg, d})
			}
		}
	}
	for known := -1; known != len(f.suppliers); { // a supplier can have suppliers
		known, found = len(f.suppliers), nil
		for _, s := range files {
			for _, d := range s.file.Decls {
				found = append(found, f.inDeclaration(s, d)...)
			}
		}
	}
	return found
}

type function struct {
	pkg string
	*ast.FuncDecl
}

type finder struct {
	functions map[string][]function  // by name
	suppliers map[*ast.FuncDecl]bool // functions with other names whose results become notes
}

func (f *finder) inDeclaration(s *source, d ast.Decl) (found []note) {
	name, supplies := "", false
	if fn, ok := d.(*ast.FuncDecl); ok {
		name = fn.Name.Name
		supplies = f.suppliers[fn] || noteName.MatchString(name) && returnsText(fn)
		if isWarner(s.pkg, name) && takesFormat(fn) {
			return nil // its callers count
		}
	}
	_, outside := d.(*ast.GenDecl) // of all functions
	ast.Inspect(d, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && outside {
			name = spec.Names[0].Name
		}
		text, descend := f.noteAt(s.pkg, n, supplies)
		if text != "" {
			found = append(found, note{s.path, name, s.set.Position(n.Pos()).Line, text})
		}
		return text == "" && descend
	})
	return found
}

// noteAt returns the text of the note that a node is, or else whether its children can be notes.
func (f *finder) noteAt(pkg string, n ast.Node, supplies bool) (text string, descend bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		if text := literal(n); label.MatchString(text) {
			return text, false
		}
	case *ast.BinaryExpr:
		if onlyLabel(literal(n)) && hasNote(n) {
			return "", false
		} else if label.MatchString(literal(n)) {
			return types.ExprString(n), false
		}
	case *ast.CallExpr:
		return f.inCall(pkg, n)
	case *ast.AssignStmt:
		for i, to := range n.Lhs {
			if from := n.Rhs[min(i, len(n.Rhs)-1)]; isNote(to) && !f.returnsNote(pkg, from, i) {
				text += f.origin(pkg, from)
			} else if supplies {
				text += message(from)
			}
		}
	case *ast.ValueSpec:
		for i, from := range n.Values {
			if isNote(n.Names[i]) || supplies {
				text += message(from)
			}
		}
	case *ast.KeyValueExpr:
		if isNote(n.Key) {
			text = f.origin(pkg, n.Value)
		}
	case *ast.RangeStmt:
		if n.Value != nil && isNote(n.Value) {
			text = f.origin(pkg, n.X)
		}
	case *ast.CompositeLit:
		if slices.ContainsFunc(n.Elts, func(e ast.Expr) bool { return lastName(e) == "PlanNote" }) {
			text = types.ExprString(n.Elts[len(n.Elts)-1])
		}
	case *ast.ReturnStmt:
		if supplies && len(n.Results) > 0 {
			text = message(n.Results[0])
		}
	}
	return text, true
}

func (f *finder) inCall(pkg string, call *ast.CallExpr) (text string, descend bool) {
	name := lastName(call.Fun)
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && name == "Warn" && len(call.Args) > 0 &&
		logger.MatchString(types.ExprString(method.X)) && literal(call.Args[0]) != "" {
		return "", false // the loaders of the manifest are named l too, but their first argument is a node
	}
	if isWarner(pkg, name) {
		if text := message(call); text != "" {
			return text, false
		}
		if callee := f.callee(pkg, call); !strings.EqualFold(name, "note") || callee != nil && takesFormat(callee) {
			return f.originOfAll(pkg, call.Args), false
		}
	}
	if slices.ContainsFunc(call.Args, func(e ast.Expr) bool { return label.MatchString(literal(e)) }) {
		if text := message(call); text != "" && !onlyLabel(text) {
			return text, false
		}
		return f.originOfAll(pkg, call.Args), false
	}
	if callee := f.callee(pkg, call); callee != nil {
		for i, parameter := range names(callee.Type.Params) {
			if i < len(call.Args) && noteName.MatchString(parameter) {
				text += f.origin(pkg, call.Args[i])
			}
		}
	}
	return text, true
}

// origin returns the message in a value that becomes a note, or the expression that it comes from. It returns "" if the
// value is no text, or has been counted where it was made.
func (f *finder) origin(pkg string, e ast.Expr) string {
	if text := message(e); text != "" {
		return text
	}
	switch e := e.(type) {
	case *ast.BinaryExpr:
		if e.Op == token.ADD {
			return f.originOfAll(pkg, []ast.Expr{e.X, e.Y})
		}
	case *ast.CompositeLit:
		if _, list := e.Type.(*ast.ArrayType); list {
			return f.originOfAll(pkg, e.Elts)
		}
	case *ast.SliceExpr:
		return f.origin(pkg, e.X)
	case *ast.CallExpr:
		callee := f.callee(pkg, e)
		switch {
		case isNote(e.Fun) || lastName(e.Fun) == "make" || lastName(e.Fun) == "len":
		case callee != nil && returnsList(callee) && !slices.ContainsFunc(e.Args, isNote):
			f.suppliers[callee] = true
		case lastName(e.Fun) == "append" || lastName(e.Fun) == "Concat":
			var all []string
			for _, arg := range e.Args {
				all = append(all, f.origin(pkg, arg))
			}
			return strings.Join(slices.DeleteFunc(all, func(s string) bool { return s == "" }), ", ")
		case len(e.Args) == 0 || f.originOfAll(pkg, e.Args) != "":
			return types.ExprString(e)
		}
	case *ast.Ident, *ast.SelectorExpr, *ast.IndexExpr:
		if !isNote(e) && !slices.Contains([]string{"nil", "true", "false"}, lastName(e)) {
			return types.ExprString(e)
		}
	}
	return ""
}

// originOfAll is origin for the parts of one message. If a part is a note already, the others only frame it.
func (f *finder) originOfAll(pkg string, parts []ast.Expr) string {
	var all []string
	for _, e := range parts {
		if hasNote(e) {
			return ""
		}
		if text := f.origin(pkg, e); text != "" {
			all = append(all, text)
		}
	}
	return strings.Join(all, ", ")
}

// callee returns the function that a call most likely means: the only one of that name in the package, or else in the
// product.
func (f *finder) callee(pkg string, call *ast.CallExpr) *ast.FuncDecl {
	all := f.functions[lastName(call.Fun)]
	near := slices.DeleteFunc(slices.Clone(all), func(fn function) bool { return fn.pkg != pkg })
	if len(near) == 1 {
		return near[0].FuncDecl
	} else if len(all) == 1 && all[0].Name.IsExported() {
		return all[0].FuncDecl
	}
	return nil
}

// returnsNote reports whether e is a call whose i-th result has the name of a note.
func (f *finder) returnsNote(pkg string, e ast.Expr, i int) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok || f.callee(pkg, call) == nil {
		return false
	}
	results := names(f.callee(pkg, call).Type.Results)
	return i < len(results) && noteName.MatchString(results[i])
}

// message joins the texts in an expression, if they make a sentence. Errors and the bodies of functions are left out.
func message(e ast.Expr) (text string) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			text += literal(n)
		case *ast.CallExpr:
			return lastName(n.Fun) != "Errorf"
		case *ast.FuncLit:
			return false
		}
		return true
	})
	if !sentence.MatchString(text) {
		return ""
	}
	return text
}

// literal returns the text of a string literal, or of the literals in a concatenation.
func literal(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number has no text
		return text
	case *ast.BinaryExpr:
		return literal(e.X) + literal(e.Y)
	}
	return ""
}

// onlyLabel reports whether a text has a label, and no message of its own.
func onlyLabel(text string) bool {
	return label.MatchString(text) && !sentence.MatchString(label.ReplaceAllString(text, ""))
}

func isNote(e ast.Expr) bool { return noteName.MatchString(lastName(e)) }

func hasNote(e ast.Expr) (found bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		found = found || ok && isNote(id)
		return !found
	})
	return found
}

// lastName returns c for c, a.b.c, *c and c[i].
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return lastName(e.X)
	case *ast.IndexExpr:
		return lastName(e.X)
	}
	return ""
}

func names(fields *ast.FieldList) (all []string) {
	if fields == nil {
		return nil
	}
	for _, field := range fields.List {
		for _, name := range field.Names {
			all = append(all, name.Name)
		}
	}
	return all
}

func takesFormat(fn *ast.FuncDecl) bool { return slices.Contains(names(fn.Type.Params), "format") }

func firstResult(fn *ast.FuncDecl) string {
	if fn.Type.Results == nil {
		return ""
	}
	return types.ExprString(fn.Type.Results.List[0].Type)
}

func returnsList(fn *ast.FuncDecl) bool { return firstResult(fn) == "[]string" }

func returnsText(fn *ast.FuncDecl) bool { return returnsList(fn) || firstResult(fn) == "string" }
