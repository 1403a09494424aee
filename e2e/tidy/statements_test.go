package tidy

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"testing"
)

// hidden returns the statement in the head of an if or a switch whose result that does not test; nil for none.
func hidden(n ast.Node) ast.Stmt {
	var first ast.Stmt
	var tests []ast.Expr
	switch n := n.(type) {
	case *ast.IfStmt:
		first, tests = n.Init, []ast.Expr{n.Cond}
	case *ast.SwitchStmt:
		first = n.Init
		if n.Tag != nil {
			tests = append(tests, n.Tag)
		}
		for _, clause := range n.Body.List {
			tests = append(tests, clause.(*ast.CaseClause).List...)
		}
	}
	var set []ast.Expr
	switch s := first.(type) {
	case nil:
		return nil
	case *ast.AssignStmt:
		if s.Tok == token.DEFINE { // the head limits its scope
			return nil
		}
		set = s.Lhs
	case *ast.IncDecStmt:
		set = []ast.Expr{s.X}
	}
	for _, test := range tests {
		for part := range ast.Preorder(test) {
			e, ok := part.(ast.Expr)
			if ok && slices.ContainsFunc(set, func(x ast.Expr) bool { return types.ExprString(x) == types.ExprString(e) }) {
				return nil
			}
		}
	}
	return first
}

// TestOneStatementALine: who reads `if open[key] = true; !begun[key]` takes all of it for a question.
func TestOneStatementALine(t *testing.T) {
	for _, s := range tree(t) {
		for n := range ast.Preorder(s.file) {
			if first := hidden(n); first != nil && !s.test {
				t.Errorf("%s:%d: give the statement a line of its own", s.path, s.set.Position(first.Pos()).Line)
			}
		}
	}
}

// TestOneWayToPropose: the store returns a refusal beside its error, and who calls it directly soon drops one of them.
func TestOneWayToPropose(t *testing.T) {
	direct := regexp.MustCompile(`[sS]tore\.Propose\(`)
	for _, s := range tree(t) {
		if within(s.pkg, "server") && !s.test && direct.Match(s.text) {
			t.Errorf("%s: propose with package server/term", s.path)
		}
	}
}
