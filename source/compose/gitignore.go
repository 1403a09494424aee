package compose

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/moby/patternmatcher"

	"slipway/internal/textfile"
)

// gitIgnores reads the .gitignore files of a source that has no repository, such as an upload.
type gitIgnores struct {
	root  string
	rules map[string][]ignoreRule // by directory
}

type ignoreRule struct {
	pattern         *patternmatcher.PatternMatcher
	negated, ofDirs bool
}

// match reports whether git would ignore a file of the source.
func (g gitIgnores) match(file string) bool {
	parts := strings.Split(file, "/")
	for end := 1; end <= len(parts); end++ {
		ignored := false
		for start := range end {
			for _, rule := range g.rulesOf(path.Join(parts[:start]...)) {
				//lint:ignore SA1019 its successors also match the directories above the path
				matched, _ := rule.pattern.MatchesUsingParentResult(path.Join(parts[start:end]...), false)
				if matched && (!rule.ofDirs || end < len(parts)) {
					ignored = !rule.negated
				}
			}
		}
		if ignored {
			return true
		}
	}
	return false
}

func (g gitIgnores) rulesOf(dir string) []ignoreRule {
	rules, known := g.rules[dir]
	if known {
		return rules
	}
	text, _ := readFile(filepath.Join(g.root, dir, ".gitignore")) // most directories have none
	for line := range strings.Lines(textfile.Decode(text)) {
		line, negated := strings.CutPrefix(strings.TrimSpace(line), "!")
		line, ofDirs := strings.CutSuffix(line, "/")
		if line == "" || line[0] == '#' {
			continue
		}
		if !strings.Contains(line, "/") {
			line = "**/" + line
		}
		if pattern, err := patternmatcher.New([]string{strings.TrimPrefix(line, "/")}); err == nil { // git skips bad ones too
			rules = append(rules, ignoreRule{pattern, negated, ofDirs})
		}
	}
	g.rules[dir] = rules
	return rules
}
