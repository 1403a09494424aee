package gitfiles

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/textfile"
)

// IgnoreFile is the name of the files that list what git ignores.
const IgnoreFile = ".gitignore"

// IgnoreFileMax is the size up to which an ignore file is read.
const IgnoreFileMax = api.MiB

// Reader returns the text of a file of the source; "" if there is none.
type Reader func(name string) string

// ReaderOf returns the Reader of a directory. It follows no link out of the directory.
func ReaderOf(dir string) Reader {
	return func(name string) string {
		f, err := os.OpenInRoot(dir, filepath.FromSlash(name))
		if err != nil {
			return ""
		}
		defer f.Close()
		text, _ := textfile.ReadAll(f, IgnoreFileMax) // git skips an ignore file that it cannot read too
		return textfile.Decode(string(text))
	}
}

// FromRules returns a Lookup that applies the ignore files of a source as git would. It is not safe for concurrent use.
func FromRules(read Reader) Lookup {
	known := map[string][]rule{}
	rulesOf := func(dir string) []rule {
		if _, ok := known[dir]; !ok {
			known[dir] = parseRules(read(path.Join(dir, IgnoreFile)))
			if dir == "" {
				known[dir] = append(parseRules(read(".git/info/exclude")), known[dir]...)
			}
		}
		return known[dir]
	}
	return func(name string) Status { return statusByRules(strings.Split(name, "/"), rulesOf) }
}

// statusByRules examines each directory on the way to a file, and then the file. The last rule that matches decides,
// and nothing below an ignored directory can be included again.
func statusByRules(parts []string, rulesOf func(dir string) []rule) Status {
	status := Unknown
	var levels [][]rule
	for end := 1; end <= len(parts); end++ {
		levels = append(levels, rulesOf(path.Join(parts[:end-1]...)))
		ignored := false
		for start, rules := range levels {
			for _, r := range rules {
				status = Unlisted
				if (!r.onlyDirs || end < len(parts)) && matchParts(r.parts, parts[start:end]) {
					ignored = !r.negated
				}
			}
		}
		if ignored {
			return Ignored
		}
	}
	return status
}

// rule is one line of an ignore file.
type rule struct {
	parts             []string // patterns for path.Match, or anyDepth
	negated, onlyDirs bool
}

const anyDepth = "**"

func parseRules(text string) (rules []rule) {
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		trimmed := strings.TrimRight(line, " ")
		if strings.HasSuffix(trimmed, `\`) && trimmed != line { // an escaped space stays
			trimmed += " "
		}
		if trimmed != "" && trimmed[0] != '#' {
			rules = append(rules, parseRule(trimmed))
		}
	}
	return rules
}

// goSyntax spells out the named character classes, which path.Match lacks.
var goSyntax = strings.NewReplacer(`\[`, `\[`, "[:alpha:]", "a-zA-Z", "[:digit:]", "0-9",
	"[:alnum:]", "a-zA-Z0-9", "[:lower:]", "a-z", "[:upper:]", "A-Z")

func parseRule(line string) (r rule) {
	line, r.negated = strings.CutPrefix(line, "!")
	line, r.onlyDirs = strings.CutSuffix(line, "/")
	if !strings.Contains(line, "/") {
		line = anyDepth + "/" + line
	}
	r.parts = splitPattern(goSyntax.Replace(strings.TrimPrefix(line, "/")))
	if last := len(r.parts) - 1; r.parts[last] == anyDepth { // "dir/**" matches what is in dir, but not dir itself
		r.parts = slices.Insert(r.parts, last, "*")
	}
	return r
}

// splitPattern splits a pattern at the slashes that are not in a character class. It negates a class as path.Match
// expects.
func splitPattern(text string) (parts []string) {
	pattern, start, inClass := []byte(text), 0, false
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case !inClass && bytes.HasPrefix(pattern[i:], []byte("[!")):
			pattern[i+1], inClass = '^', true
		case c == '[' || c == ']':
			inClass = c == '['
		case c == '/' && !inClass:
			parts, start = append(parts, string(pattern[start:i])), i+1
		}
	}
	return append(parts, string(pattern[start:]))
}

// matchParts reports whether a path matches a pattern. It backtracks only to the last anyDepth, so no pattern is slow.
func matchParts(pattern, names []string) bool {
	p, n, star, resume := 0, 0, -1, 0
	for n < len(names) {
		switch {
		case p < len(pattern) && pattern[p] == anyDepth:
			p, star, resume = p+1, p, n
		case p < len(pattern) && matchName(pattern[p], names[n]):
			p, n = p+1, n+1
		case star >= 0:
			p, n, resume = star+1, resume+1, resume+1
		default:
			return false
		}
	}
	return !slices.ContainsFunc(pattern[p:], func(part string) bool { return part != anyDepth })
}

func matchName(pattern, name string) bool {
	ok, _ := path.Match(pattern, name) // as in git, a malformed pattern matches nothing
	return ok
}
