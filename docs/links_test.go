package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	headingRule = regexp.MustCompile(`(?m)^#+ (.*)$`)
	linkRule    = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	// A path of the repository in inline code: `packaging/prometheus/alerts.yml`.
	pathRule = regexp.MustCompile("`(packaging/[a-z/.]+)`")
	// A page that a message, a comment or a runbook names, perhaps with an anchor or a quoted heading.
	mentionRule = regexp.MustCompile(`(?:^|[^\w/]|\.\./)(?:docs|/usr/share/doc/slipway)/((?:[a-z]+/)?[a-z-]{2,}\.md)(?:#([\w-]+)|, "([^"]+)")?`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
)

// TestLinks checks that the links of all Markdown files lead to a file, and to a heading in it.
func TestLinks(t *testing.T) {
	t.Parallel()
	found := 0
	eachFile(t, func(file, text string) {
		if filepath.Ext(file) != ".md" {
			return
		}
		text = fenceRule.ReplaceAllString(text, "")
		for _, m := range pathRule.FindAllStringSubmatch(text, -1) {
			resolve(t, file, filepath.Join("..", m[1]), "")
		}
		for _, m := range linkRule.FindAllStringSubmatch(inlineRule.ReplaceAllString(text, "code"), -1) {
			found++
			path, fragment, _ := strings.Cut(m[1], "#")
			target := file
			if path != "" {
				target = filepath.Join(filepath.Dir(file), path)
			}
			resolve(t, file, target, fragment)
		}
	})
	if found < 200 {
		t.Errorf("only %d links", found)
	}
}

// TestMentions checks that the pages and headings exist that code, scripts and the package send their readers to.
func TestMentions(t *testing.T) {
	t.Parallel()
	found := 0
	eachFile(t, func(file, text string) {
		if !strings.Contains(text, ".md") {
			return // much faster than the pattern
		}
		for _, m := range mentionRule.FindAllStringSubmatch(text, -1) {
			found++
			resolve(t, file, m[1], m[2]+anchor(m[3]))
		}
	})
	if found < 50 {
		t.Errorf("only %d mentions", found)
	}
}

// eachFile visits the text files of the repository, without test data and what make leaves behind.
func eachFile(t *testing.T, visit func(file, text string)) {
	t.Helper()
	kinds := []string{"", ".md", ".go", ".sh", ".yml", ".json", ".env", ".service", ".html"}
	err := filepath.WalkDir("..", func(file string, d fs.DirEntry, err error) error {
		if err != nil || file == ".." {
			return err
		}
		if d.IsDir() && (d.Name()[0] == '.' || slices.Contains([]string{"bin", "testdata", "node_modules"}, d.Name())) {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() || !slices.Contains(kinds, filepath.Ext(file)) {
			return nil
		}
		text, err := os.ReadFile(file)
		visit(file, string(text))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// resolve reports a target that does not exist, or has no heading with this anchor.
func resolve(t *testing.T, from, target, fragment string) {
	t.Helper()
	if _, err := os.Stat(target); err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, target)
		return
	}
	if fragment != "" && !slices.Contains(anchorsOf(t, target), fragment) {
		t.Errorf("%s refers to #%s, which %s does not have", from, fragment, target)
	}
}

// knownAnchors caches anchorsOf, because most links lead to a few long pages.
var knownAnchors sync.Map

func anchorsOf(t *testing.T, path string) (all []string) {
	if known, ok := knownAnchors.Load(path); ok {
		return known.([]string)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range headingRule.FindAllStringSubmatch(fenceRule.ReplaceAllString(string(page), ""), -1) {
		all = append(all, anchor(m[1]))
	}
	knownAnchors.Store(path, all)
	return all
}

// anchor returns the anchor that GitHub and GitLab give a heading.
func anchor(heading string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}
