package detect

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// Package regexp reads a few MB per second if a pattern begins with a choice, and dozens of such patterns are tried on
// each source. Most sources lack the words that a match needs, and strings.Contains sees that much sooner.

// haystack is a text in which words are looked for.
type haystack struct {
	text   string
	folded string // the text without case; "" until it is needed
}

// mayMatch is false only if the text lacks a literal of each way to match an expression.
func (h *haystack) mayMatch(e *syntax.Regexp) bool {
	switch e.Op {
	case syntax.OpLiteral:
		return h.has(string(e.Rune), e.Flags&syntax.FoldCase != 0)
	case syntax.OpAlternate:
		return slices.ContainsFunc(e.Sub, h.mayMatch)
	case syntax.OpConcat, syntax.OpCapture, syntax.OpPlus:
		return !slices.ContainsFunc(e.Sub, func(part *syntax.Regexp) bool { return !h.mayMatch(part) })
	default:
		return true
	}
}

func (h *haystack) has(word string, anyCase bool) bool {
	if !anyCase {
		return strings.Contains(h.text, word)
	}
	if h.folded == "" {
		h.folded = fold(h.text)
	}
	return strings.Contains(h.folded, fold(word))
}

// fold goes through both cases, because some letters have two forms in one of them.
func fold(text string) string { return strings.ToLower(strings.ToUpper(text)) }
