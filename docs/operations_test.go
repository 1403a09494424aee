package docs

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/stops"
)

// TestRulesOfOperations: the table in operations.md is the one that the rack obeys.
func TestRulesOfOperations(t *testing.T) {
	names := func(kinds []api.OperationKind) string {
		var words []string
		for _, kind := range kinds {
			words = append(words, strings.NewReplacer("run", "one-off", "job", "task").Replace(string(kind)))
		}
		return strings.Join(words, ", ")
	}
	table := "| operation | is refused during | waits for |\n|---|---|---|\n"
	for _, kind := range append(api.OperationKinds(), api.OpHook, api.OpCopy, api.OpRestart) {
		if refused, waits, _ := state.Rule(kind); len(refused)+len(waits) > 0 {
			table += fmt.Sprintf("| %s | %s | %s |\n", names([]api.OperationKind{kind}), names(refused), names(waits))
		}
	}
	checkTable(t, "reference/operations.md", table)
}

// TestCausesOfStops: the table in stops.md is the one that the gate obeys.
func TestCausesOfStops(t *testing.T) {
	waits := map[stops.Wait]string{
		stops.ForNothing: "nothing", stops.ForMinimum: "[the minimum](#the-minimum)", stops.ForTurn: "[its turn](#turns)",
		stops.ForSuccessor: "[a successor](#moves)", stops.ForCalm: "[a stable service](#moves)",
	}
	table := "| cause | when | waits for |\n|---|---|---|\n"
	for _, cause := range api.StopCauses() {
		rule, ok := stops.RuleOf(cause)
		if !ok {
			t.Errorf("the cause %q has no rule in server/steps/stops", cause)
		}
		table += fmt.Sprintf("| `%s` | %s | %s |\n", cause, rule.When, waits[rule.Waits])
	}
	checkTable(t, "reference/stops.md", table)
}

// TestMapOfServer: server/DESIGN.md lists each package below server, with the first sentence of its comment.
func TestMapOfServer(t *testing.T) {
	table := "| package | what it does |\n|---|---|\n"
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{.Doc}}", "../server/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		words := strings.SplitN(strings.TrimSpace(line), " ", 4) // the path, "Package", its name, the rest
		if path, below := strings.CutPrefix(words[0], "slipway/server/"); below {
			table += fmt.Sprintf("| `%s` | %s |\n", path, strings.TrimSuffix(words[3], "."))
		}
	}
	checkTable(t, "../server/DESIGN.md", table)
}

// checkTable compares a table with the one in a page that has the same first line.
func checkTable(t *testing.T, file, want string) {
	t.Helper()
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(want, "\n")
	before, rest, found := strings.Cut(string(page), head)
	have, after, _ := strings.Cut(head+rest, "\n\n")
	switch {
	case !found:
		t.Errorf("%s has no table that begins with %s", file, head)
	case have+"\n" == want:
	case !*rewrite:
		t.Errorf("the table in %s is out of date; run: go test ./docs -rewrite\nwant:\n%s", file, want)
	default:
		if err := os.WriteFile(file, []byte(before+want+"\n"+after), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
