package tidy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"testing"

	"slipway/internal/engines"
)

// mayNameTypes are the files and folders outside internal/engines that may name a type of resource, and why.
var mayNameTypes = map[string]string{
	"api/archive.go":  "Raft's Apply reads this frozen list",
	"api/standby.go":  "Raft's Apply reads this frozen list",
	"api/backup.go":   "it describes the backups of earlier versions",
	"raftstore/state": "Apply must decide alike in every version, so it uses the frozen lists",

	"manifest/resource_box.go":       "it gives a bucket its public address",
	"manifest/resource_pooler.go":    "PgBouncer exists only for Postgres",
	"server/dispatch/authorities.go": "PgBouncer exists only for Postgres",

	"api/managed":                            "these are the engines of AWS",
	"server/cloud":                           "these are the engines of AWS",
	"server/control/resources_move_steps.go": "it writes versions as AWS does",
	"source/detect":                          "it knows the drivers and settings of frameworks",

	"agent/saturation/pooler.go":     "it connects to the database named postgres",
	"server/data/helper/postgres.go": "it connects to the database named postgres",

	"internal/upstream":      "it lists the repositories of the default images",
	"cmd/slipwayd/images":    "it builds images from Debian's packages",
	"cmd/slipwayd/sim":       "it makes up apps for tests",
	"server/steps/stepstest": "it makes up apps for tests",
}

// typePredicates are the functions that decide by a frozen list of types.
var typePredicates = []string{"api.CanHaveStandbys", "api.HasArchive", "api.HasBinaryLog"}

// namedTypes lists where a file names a type, imports its package, or calls one of typePredicates. The bucket and the
// mailbox are features of the rack as well, so their names do not count.
func (s *source) namedTypes() (found []string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			text, _ := strconv.Unquote(n.Value) // a number gives ""
			pkg, imported := strings.CutPrefix(text, "slipway/internal/engines/")
			if e, known := engines.ByType(text); known && !e.BuiltIn() || imported && pkg != "engine" {
				found = append(found, n.Value)
			}
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && slices.Contains(typePredicates, pkg.Name+"."+n.Sel.Name) {
				found = append(found, pkg.Name+"."+n.Sel.Name)
			}
		}
		return true
	})
	return found
}

// TestOnlyEnginesNameTypes: a list of types anywhere else would miss the next type.
func TestOnlyEnginesNameTypes(t *testing.T) {
	needed := map[string]bool{}
	for _, s := range tree(t) {
		if s.test || below(s.pkg, "internal/engines e2e examples") {
			continue
		}
		found := s.namedTypes()
		for place := range mayNameTypes {
			if len(found) > 0 && within(s.path, place) {
				needed[place] = true
				found = nil
			}
		}
		if len(found) > 0 {
			t.Errorf("%s has %s; ask internal/engines what the type can do", s.path, strings.Join(found, ", "))
		}
	}
	for place := range mayNameTypes {
		if !needed[place] {
			t.Errorf("%s no longer names a type; remove it from mayNameTypes", place)
		}
	}
}

func TestNamedTypesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`var is = kind == "mongodb"`:               1,
		"var all = []string{`redis`, `valkey`}":    2,
		`import "slipway/internal/engines/mysql"`:  1,
		`var is = api.CanHaveStandbys(kind)`:       1,
		`import "slipway/internal/engines/engine"`: 0,
		`var help = "a type such as postgres"`:     0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\n"+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		if found := (&source{file: file}).namedTypes(); len(found) != want {
			t.Errorf("%s: found %v", code, found)
		}
	}
}
