package crashlog

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestRealCrashes reads what real programs have printed. Only the directories in their paths were changed.
func TestRealCrashes(t *testing.T) {
	const noRelation = `relation "orders" does not exist`
	const noTable = "no such table: orders"
	earlier := slices.Repeat([]string{"GET / 200", "Error: a request has failed"}, 30)
	for name, want := range map[string]string{
		"node-type":       "TypeError: Cannot read properties of undefined",
		"node-module":     "Error: Cannot find module 'express'",
		"node-rejection":  `"no token"`,
		"npm-start":       "Error: SECRET is not set",
		"python":          "RuntimeError: no database is configured",
		"ruby":            `key not found: "SECRET_KEY_BASE"`,
		"go":              "panic: runtime error: invalid memory address",
		"java":            `NumberFormatException: For input string: "eighty"`,
		"php":             "RuntimeException: APP_KEY is missing",
		"php-syntax":      "Parse error: syntax error",
		"node-pg":         noRelation,
		"node-pg-migrate": noRelation,
		"knex":            noRelation,
		"sequelize":       noRelation,
		"psql":            noRelation,
		"activerecord":    noTable,
		"alembic":         noTable,
		"django":          noTable,
	} {
		text, err := os.ReadFile("testdata/" + name + ".txt")
		if err != nil {
			t.Fatal(err)
		}
		lines := slices.Concat(earlier, strings.Split(strings.TrimSuffix(string(text), "\n"), "\n"))
		kept := Excerpt(lines)
		if got := Evidence(kept); !strings.Contains(got[0], want) {
			t.Errorf("%s: the evidence is %q, want %q", name, got, want)
		}
		if !slices.Equal(kept, lines[len(lines)-excerptLines:]) && !strings.Contains(kept[0], want) {
			t.Errorf("%s: the kept lines begin with %q, want %q", name, kept[0], want)
		}
	}
}

func TestEvidence(t *testing.T) {
	survived := "Error: old\n" + strings.Repeat("GET / 200\n", ordinaryMax+1)
	for _, c := range []struct{ output, want string }{
		{"\n \n", ""},
		{"starting\nbye\n", "last line: bye"},
		{"0 errors\nGET /error 200\nbye", "last line: bye"},
		{survived, "last line: GET / 200"},
		{"Error: retrying\ndisk is gone", "error line: Error: retrying|last line: disk is gone"},
		{"Error: x\nnpm ERR! Error: command failed", "error line: Error: x"},
		{"npm error Missing script: start", "last line: npm error Missing script: start"},
		{"KeyError: 'x'\n[1] [ERROR] Reason: Worker failed to boot.", "error line: KeyError: 'x'"},
		{"\x1b[31merror\x1b[0m: x\r\n    at main\r", "error line: error: x"},
		{`{"level":"fatal"}` + "\nexit status 1", `error line: {"level":"fatal"}`},
	} {
		if got := strings.Join(Evidence(strings.Split(c.output, "\n")), "|"); got != c.want {
			t.Errorf("%q: got %q, want %q", c.output, got, c.want)
		}
	}
}

func FuzzExcerpt(f *testing.F) {
	f.Add("Error: x" + strings.Repeat("\n    at main", excerptLines))
	f.Add("\x1b[0m\n\r")
	f.Fuzz(func(t *testing.T, text string) {
		lines := strings.Split(text, "\n")
		kept := Excerpt(lines)
		if len(kept) != min(len(lines), excerptLines) || kept[len(kept)-1] != lines[len(lines)-1] {
			t.Fatalf("kept %q", kept)
		}
		if at := find(lines); at >= 0 && kept[find(kept)] != lines[at] {
			t.Errorf("%q is not the error of %q", lines[at], kept)
		}
	})
}
