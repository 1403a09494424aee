package tidy

import (
	"os/exec"
	"strings"
	"testing"
)

// TestImportingTheStateIsCheap: the compiler builds the methods of the state's generic types again in each of the more
// than a hundred packages and tests that mention a view. With methods on table.Table, that is over 1,100 functions.
func TestImportingTheStateIsCheap(t *testing.T) {
	t.Parallel()
	const limit = 250
	// The flag applies to this package only, and lists the assembly of its functions.
	listing, err := exec.Command("go", "build", "-gcflags=-S", "./testdata/importer").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %.2000s", err, listing)
	}
	functions := strings.Count(string(listing), " STEXT ")
	t.Logf("%d functions", functions)
	if functions == 0 || functions > limit {
		t.Errorf("a package with one function compiles %d, and the limit is %d; "+
			"give the generic types in state.View functions instead of methods", functions, limit)
	}
}
