package tidy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// knowsOldFormats lists the only product files that may know a format older than the next release's, with the reasons.
var knowsOldFormats = map[string]string{
	"raftstore/state/format*.go": "declares the formats, and the commands that came with each",
	"raftstore/state/older.go":   "names the differences in how older logs replay",
	"raftstore/state/*test/*.go": "builds racks for tests",
	"raftstore/format.go":        "keeps older programs from opening a directory of a newer format",
	"raftstore/codec/*.go":       "encodes a command in the format of its rack",
	"server/migrate/*.go":        "converts stored data",
	"server/floor.go":            "raises an older rack to the oldest format that servers serve",
	"api/server.go":              "reads the records of servers that did not state their formats",
}

const formatsFile = "raftstore/state/format.go"

// TestOldFormatsStayInOnePlace: all other code may assume that the rack has the previous release's format or a newer
// one. So the only question that it can have is whether the upgrade to the next release is finished.
func TestOldFormatsStayInOnePlace(t *testing.T) {
	var product []*source
	for _, s := range tree(t) {
		if !s.test && !within(s.pkg, "e2e") {
			product = append(product, s)
		}
	}
	for _, use := range oldFormatUses(product) {
		t.Errorf("%s; convert old data in server/migrate, or name the old rule in raftstore/state/older.go", use)
	}
	for pattern := range knowsOldFormats {
		if !slices.ContainsFunc(product, func(s *source) bool { return matches(pattern, s.path) }) {
			t.Errorf("no file matches %s; remove it from the list", pattern)
		}
	}
}

func TestTheRuleForFormatsCatchesViolations(t *testing.T) {
	const formats = `const (FormatNewest = formatPresent; FormatFloor = FormatV06; formatPresent = FormatV07
		formatHosts = 3; FormatV06 = 15; FormatV07 = 16)`
	for _, c := range []struct {
		file, code string
		caught     bool
	}{
		{"server/x.go", "_ = v.Format() >= state.FormatV07", false},
		{"server/x.go", "_ = state.RaiseFormat{To: state.FormatNewest}", false},
		{"server/x.go", "_ = u.Reads > u.Format && u.Format != 0", false},
		{"server/x.go", "_ = len(now.Format(layout)) > 15 || e.Format == endpoint.File", false},
		{"server/floor.go", "_ = v.Format() < state.FormatFloor", false},
		{"server/migrate/x.go", "_ = state.FormatV06", false},
		{"raftstore/state/older.go", "_ = o < formatHosts", false},
		{"server/x.go", "_ = v.Format() >= state.FormatV06", true},
		{"server/x.go", "need(state.FormatFloor)", true},
		{"server/x.go", "_ = v.Format() < 15", true},
		{"server/x.go", "_ = 16 <= v.Format()", true},
		{"server/x.go", "_ = node.Reads(14)", true},
		{"cmd/slipway/x.go", "const leases = 15; _ = u.Format < leases", true},
		{"manifest/x.go", "_ = format == 13", true},
		{"raftstore/state/x.go", "_ = v.format < formatHosts", true},
		{"raftstore/state/x.go", "_ = v.format < FormatV07", true}, // a rule of Apply needs a name in older.go
	} {
		files := []*source{parseSource(t, formatsFile, formats), parseSource(t, c.file, "func f() {"+c.code+"}")}
		if uses := oldFormatUses(files); (len(uses) > 0) != c.caught {
			t.Errorf("%s in %s: found %q", c.code, c.file, uses)
		}
	}
}

func parseSource(t *testing.T, file, code string) *source {
	t.Helper()
	s := &source{path: file, pkg: path.Dir(file), set: token.NewFileSet()}
	var err error
	if s.file, err = parser.ParseFile(s.set, file, "package p\n"+code, 0); err != nil {
		t.Fatal(err)
	}
	return s
}

func matches(pattern, file string) bool {
	ok, _ := path.Match(pattern, file) // the patterns are valid
	return ok
}

// oldFormatUses describes the places that name an old format, or compare a format with a number.
func oldFormatUses(files []*source) (uses []string) {
	constants := map[string]map[string]ast.Expr{} // by package
	var formats map[string]ast.Expr
	for _, s := range files {
		if constants[s.pkg] == nil {
			constants[s.pkg] = map[string]ast.Expr{}
		}
		maps.Copy(constants[s.pkg], constantsOf(s))
		if s.path == formatsFile {
			formats = constantsOf(s)
		}
	}
	next := types.ExprString(formats["formatPresent"])
	for _, s := range files {
		if slices.ContainsFunc(slices.Collect(maps.Keys(knowsOldFormats)), func(p string) bool { return matches(p, s.path) }) {
			continue
		}
		inState := s.pkg == path.Dir(formatsFile)
		ast.Inspect(s.file, func(n ast.Node) bool {
			say := func(text string) { uses = append(uses, fmt.Sprintf("%s %s", s.set.Position(n.Pos()), text)) }
			switch name := nameInState(n, inState); {
			case formats[name] != nil && name != "FormatNewest" && (name != next || inState):
				say("names " + name)
			case comparesFormat(n, constants[s.pkg]):
				say("compares a format with a number")
			default:
				return true
			}
			return false
		})
	}
	return uses
}

// constantsOf returns the values of a file's constants, including those inside functions.
func constantsOf(s *source) map[string]ast.Expr {
	values := map[string]ast.Expr{}
	for n := range ast.Preorder(s.file) {
		if decl, ok := n.(*ast.GenDecl); ok && decl.Tok == token.CONST {
			for _, spec := range decl.Specs {
				for i, value := range spec.(*ast.ValueSpec).Values {
					values[spec.(*ast.ValueSpec).Names[i].Name] = value
				}
			}
		}
	}
	return values
}

// nameInState returns the name that a node refers to in package state, or "".
func nameInState(n ast.Node, inState bool) string {
	if id, ok := n.(*ast.Ident); ok && inState {
		return id.Name
	}
	if selector, ok := n.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "state" {
			return selector.Sel.Name
		}
	}
	return ""
}

// comparesFormat reports whether a node compares a format with a number, or asks whether a machine reads a number.
// Zero is allowed, because it stands for no format.
func comparesFormat(n ast.Node, constants map[string]ast.Expr) bool {
	isNumber := func(e ast.Expr) bool {
		if id, ok := e.(*ast.Ident); ok {
			e = constants[id.Name]
		}
		literal, ok := e.(*ast.BasicLit)
		return ok && literal.Kind == token.INT && literal.Value != "0"
	}
	isFormat := func(e ast.Expr) bool {
		name := strings.ToLower("." + strings.TrimSuffix(types.ExprString(e), "()"))
		return strings.HasSuffix(name, ".format") || strings.HasSuffix(name, ".reads")
	}
	switch n := n.(type) {
	case *ast.BinaryExpr:
		comparison := n.Op.Precedence() == token.EQL.Precedence()
		return comparison && (isNumber(n.Y) && isFormat(n.X) || isNumber(n.X) && isFormat(n.Y))
	case *ast.CallExpr:
		return len(n.Args) == 1 && isNumber(n.Args[0]) && isFormat(n.Fun)
	}
	return false
}
