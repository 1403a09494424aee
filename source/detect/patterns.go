package detect

import (
	"cmp"
	"regexp"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// patterns has the regular expressions that were used. There are hundreds, and other commands must not pay for them.
var patterns sync.Map

// expression is a pattern in the two forms in which it is used.
type expression struct {
	compiled *regexp.Regexp
	tree     *syntax.Regexp
}

func parse(pattern string) expression {
	tree, _ := syntax.Parse(pattern, syntax.Perl) // MustCompile has the same error
	return expression{regexp.MustCompile(pattern), tree}
}

// parsed is parse, once for each pattern.
func parsed(pattern string) expression {
	known, ok := patterns.Load(pattern)
	if !ok {
		known, _ = patterns.LoadOrStore(pattern, parse(pattern))
	}
	return known.(expression) //nolint:forcetypeassert // nothing else is stored
}

func compiled(pattern string) *regexp.Regexp { return parsed(pattern).compiled }

// shortText is the length from which it pays to look for the literals of a pattern first.
const shortText = 200

func (e expression) mayMatch(text string) bool {
	return len(text) < shortText || (&haystack{text: text}).mayMatch(e.tree)
}

func matches(pattern, text string) bool {
	e := parsed(pattern)
	return e.mayMatch(text) && e.compiled.MatchString(text)
}

// find returns the first group of the first match that is not empty.
func find(pattern, text string) string {
	e := parsed(pattern)
	if !e.mayMatch(text) {
		return ""
	}
	if found := e.compiled.FindStringSubmatch(text); found != nil {
		return cmp.Or(found[1:]...)
	}
	return ""
}

// findAll returns what find does, for each match.
func findAll(pattern, text string) (all []string) {
	e := parsed(pattern)
	if !e.mayMatch(text) {
		return nil
	}
	for _, found := range e.compiled.FindAllStringSubmatch(text, -1) {
		all = append(all, cmp.Or(found[1:]...))
	}
	return all
}

// number returns the first number in a text; 0 if there is none.
func number(text string) int {
	n, _ := strconv.Atoi(find(`(\d{1,9})`, text))
	return n
}

// compareVersions compares the numbers in two texts, one after the other.
func compareVersions(a, b string) int {
	return slices.CompareFunc(findAll(`(\d+)`, a), findAll(`(\d+)`, b), func(a, b string) int {
		return cmp.Compare(number(a), number(b))
	})
}

// older reports whether a text has a version, and that is before another.
func older(text, than string) bool {
	return strings.ContainsAny(text, "0123456789") && compareVersions(text, than) < 0
}

// Name turns the name that something has elsewhere into one for an app, a service or a volume; "" if nothing is left.
func Name(name string) string {
	name = compiled(`[^a-z0-9]+`).ReplaceAllString(strings.ToLower(name), "-")
	name = strings.TrimLeft(name, "-0123456789")
	return strings.TrimRight(name[:min(len(name), 63)], "-")
}
