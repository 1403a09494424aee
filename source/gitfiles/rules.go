package gitfiles

import (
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
	parts             []string // patterns for matchName, or anyDepth
	negated, onlyDirs bool
}

const anyDepth = "**"

func parseRules(text string) (rules []rule) {
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
		trimmed := strings.TrimRight(line, " ")
		backslashes := len(trimmed) - len(strings.TrimRight(trimmed, `\`))
		if backslashes%2 == 1 && trimmed != line { // an escaped space stays
			trimmed += " "
		}
		if trimmed != "" && trimmed[0] != '#' {
			rules = append(rules, parseRule(trimmed))
		}
	}
	return rules
}

func parseRule(line string) (r rule) {
	line, r.negated = strings.CutPrefix(line, "!")
	line, r.onlyDirs = strings.CutSuffix(line, "/")
	if !strings.Contains(line, "/") {
		line = anyDepth + "/" + line
	}
	r.parts = splitPattern(strings.TrimPrefix(line, "/"))
	if last := len(r.parts) - 1; r.parts[last] == anyDepth { // "dir/**" matches what is in dir, but not dir itself
		r.parts = slices.Insert(r.parts, last, "*")
	}
	return r
}

// splitPattern splits a pattern at the slashes that are not in a character class.
func splitPattern(text string) (parts []string) {
	add := func(part string) {
		if len(part) > 1 && strings.Trim(part, "*") == "" {
			part = anyDepth
		}
		parts = append(parts, part)
	}
	start := 0
	for at := 0; at < len(text); {
		width, _ := matchByte(text[at:], 0)
		if width == 0 { // it is malformed, so the last part matches nothing
			break
		}
		if element := text[at : at+width]; element == "/" || element == `\/` {
			add(text[start:at])
			start = at + width
			if element != "/" && parts[len(parts)-1] == anyDepth { // this slash is not optional
				add("*")
			}
		}
		at += width
	}
	add(text[start:])
	return parts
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
