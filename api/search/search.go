package search

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"regexp/syntax"

	"slipway/api"
)

// Pattern is what lines are searched for. It is not safe for concurrent use.
type Pattern struct {
	// text is in every line that matches; nil if there is no such text. It is in lower case with fold.
	text []byte
	fold bool
	// expr decides; nil if text does.
	expr  *regexp.Regexp
	lower []byte // a piece of a block in lower case
	level Level  // the lowest that is wanted; 0 for all
}

// Sizes of the pieces that are turned into lower case at once, in bytes.
const (
	pieceMin = 256
	pieceMax = 32 << 10
)

// New returns the pattern of a query. It matches every line if the query has no filter and no level.
func New(q *api.LogQuery) (*Pattern, error) {
	level, known := levelNames[q.Level]
	if q.Level != "" && !known {
		return nil, api.Errorf(api.CodeInvalid, "%.40q is not a log level; use debug, info, warning or error", q.Level)
	}
	p := &Pattern{text: []byte(q.Filter), fold: q.IgnoreCase, level: level}
	expr := q.Filter
	switch {
	case q.Filter == "":
		return &Pattern{level: level}, nil
	case !q.Regexp && (!q.IgnoreCase || ascii(expr)):
		if p.fold {
			p.text = lowered(nil, p.text)
		}
		return p, nil
	case !q.Regexp:
		expr = regexp.QuoteMeta(expr)
	}
	flags := ""
	if q.IgnoreCase {
		flags = "(?i)"
	}
	var err error
	if p.expr, err = regexp.Compile(flags + expr); err != nil {
		return nil, api.Errorf(api.CodeInvalid,
			"the filter %.100q is not a regular expression: %w; to search for it as it is, leave out --regexp", q.Filter, err)
	}
	tree, err := syntax.Parse(flags+expr, syntax.Perl)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the filter %.100q is not a regular expression: %w", q.Filter, err)
	}
	p.text = []byte(required(tree.Simplify(), p.fold))
	if p.fold {
		p.text = lowered(nil, p.text)
	}
	return p, nil
}

// required returns the longest text that is in every match of an expression, or "". With fold, the case of ASCII
// letters does not matter.
func required(r *syntax.Regexp, fold bool) string {
	switch r.Op {
	case syntax.OpLiteral:
		if text := string(r.Rune); r.Flags&syntax.FoldCase == 0 || fold && ascii(text) {
			return text
		}
	case syntax.OpCapture, syntax.OpPlus:
		return required(r.Sub[0], fold)
	case syntax.OpConcat:
		longest := ""
		for _, sub := range r.Sub {
			if text := required(sub, fold); len(text) > len(longest) {
				longest = text
			}
		}
		return longest
	}
	return ""
}

// Selects reports whether a line matches the filter, and is of the query's level or a higher one.
func (p *Pattern) Selects(line []byte, stderr bool) bool {
	return p.Match(line) && (p.level == 0 || LevelOf(line, stderr) >= p.level)
}

// Match reports whether a line matches the filter.
func (p *Pattern) Match(line []byte) bool {
	if p.expr != nil {
		return p.expr.Match(line)
	}
	return p.Find(line) >= 0
}

// Find returns the index of a byte in the first line of a block that may match, or -1 if none does. It does not look at
// single lines, and so is much faster than Match.
func (p *Pattern) Find(block []byte) int {
	if !p.fold || len(p.text) == 0 {
		return bytes.Index(block, p.text)
	}
	// The pieces overlap, and grow because the next match may be near.
	for at, size := 0, pieceMin; at < len(block); at, size = at+size, min(2*size, pieceMax) {
		p.lower = lowered(p.lower[:0], block[at:min(at+size+len(p.text)-1, len(block))])
		if hit := bytes.Index(p.lower, p.text); hit >= 0 {
			return at + hit
		}
	}
	return -1
}

// lowered appends a text to b, with its ASCII letters in lower case.
func lowered(b, text []byte) []byte {
	start := len(b)
	b = append(b, text...)
	rest := b[start:]
	for ; len(rest) >= 8; rest = rest[8:] {
		// Eight bytes at once: the top bit of each byte becomes "is from A to Z", and then the bit for lower case.
		const ones, low = 0x0101010101010101, 0x7f7f7f7f7f7f7f7f
		word := binary.LittleEndian.Uint64(rest)
		upper := (word&low + (0x80-'A')*ones) &^ (word&low + (0x7f-'Z')*ones) &^ word &^ low
		binary.LittleEndian.PutUint64(rest, word|upper>>2)
	}
	for i, c := range rest {
		if 'A' <= c && c <= 'Z' {
			rest[i] = c + 'a' - 'A'
		}
	}
	return b
}

func ascii(text string) bool {
	for i := range len(text) {
		if text[i] >= 0x80 {
			return false
		}
	}
	return true
}
