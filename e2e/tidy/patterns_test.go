package tidy

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// inCLI are the folders whose packages the CLI links.
const inCLI = "api internal manifest source cmd/slipway"

// patternFaults lists the variables of a file whose regular expression is compiled at the start, or is invalid.
func (s *source) patternFaults() (out []string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl, *ast.FuncLit:
			return false
		case *ast.CallExpr:
			switch at := s.set.Position(n.Pos()); types.ExprString(n.Fun) {
			case "regexp.MustCompile":
				out = append(out, fmt.Sprintf("%s slows the start of every command; use pattern.New", at))
			case "pattern.New":
				if _, err := regexp.Compile(textOf(n.Args[0])); err != nil {
					out = append(out, fmt.Sprintf("%s: %v", at, err))
				}
			}
		}
		return true
	})
	return out
}

// textOf returns the value of a sum of strings, with a letter for each part that is no literal.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // the parser has accepted it
		return text
	}
	return "x"
}

func TestPatternsOfTheCLIAreLazyAndValid(t *testing.T) {
	for _, s := range tree(t) {
		if below(s.pkg, inCLI) && !s.test {
			for _, fault := range s.patternFaults() {
				t.Error(fault)
			}
		}
	}
}

func TestFaultsOfPatternsAreFound(t *testing.T) {
	for code, want := range map[string]string{
		`var a = regexp.MustCompile("a")`:     "slows the start",
		`var a = pattern.New("(" + b + "c*")`: "missing closing )",
	} {
		s := &source{set: token.NewFileSet()}
		var err error
		if s.file, err = parser.ParseFile(s.set, "added.go", "package p; "+code, 0); err != nil {
			t.Fatal(err)
		}
		if got := s.patternFaults(); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%s: %q", code, got)
		}
	}
}
