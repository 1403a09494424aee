package docs

import (
	"os"
	"strings"
	"testing"

	"slipway/server/convox"
)

// notSupported returns the table of convox.md with the requests that the rack API answers with 501.
func notSupported() string {
	var b strings.Builder
	b.WriteString("| request | why |\n|---|---|\n")
	for _, row := range convox.Table() {
		if row.Unsupported != "" {
			b.WriteString("| `" + row.Method + " " + row.Path + "` | " + row.Unsupported + " |\n")
		}
	}
	return b.String()
}

// TestConvox compares the table in convox.md with the routes of the API. -rewrite updates the page.
func TestConvox(t *testing.T) {
	b, err := os.ReadFile("reference/convox.md")
	if err != nil {
		t.Fatal(err)
	}
	page, want := string(b), notSupported()
	start := strings.Index(page, "| request | why |")
	if start < 0 {
		t.Fatal("convox.md has no table of what is not supported")
	}
	have := page[start:]
	if end := strings.Index(have, "\n\n"); end >= 0 {
		have = have[:end+1]
	}
	if have == want {
		return
	}
	if !*rewrite {
		t.Fatalf("convox.md is out of date; run: go test ./docs -rewrite\nhave:\n%s\nwant:\n%s", have, want)
	}
	if err := os.WriteFile("reference/convox.md", []byte(strings.Replace(page, have, want, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}
