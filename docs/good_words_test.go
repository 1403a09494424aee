package docs

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestGoodWordsHaveTests: each row of e2e/GOOD-WORDS.md names tests, and they exist.
func TestGoodWordsHaveTests(t *testing.T) {
	page, err := os.ReadFile("../e2e/GOOD-WORDS.md")
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	eachFile(t, func(file, text string) {
		if strings.HasSuffix(file, "_test.go") {
			all.WriteString(text)
		}
	})
	const head = 2
	for _, row := range regexp.MustCompile(`(?m)^\|.*`).FindAllString(string(page), -1)[head:] {
		tests := regexp.MustCompile(`\bTest\w+`).FindAllString(row, -1)
		if len(tests) == 0 {
			t.Errorf("no test in %s", row)
		}
		for _, name := range tests {
			if !strings.Contains(all.String(), "\nfunc "+name+"(") {
				t.Errorf("there is no %s", name)
			}
		}
	}
}
