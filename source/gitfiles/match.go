package gitfiles

import "strings"

// This file matches one name against one part of a pattern. path.Match differs from git: it compares characters where
// git compares bytes, has no named classes, and rejects classes such as [a-] and []a].

// matchName reports whether a name matches a pattern. As in git, a malformed pattern matches nothing.
func matchName(pattern, name string) bool {
	p, n, star, resume := 0, 0, -1, 0
	for n < len(name) {
		if strings.HasPrefix(pattern[p:], "*") {
			p, star, resume = p+1, p, n
			continue
		}
		switch width, ok := matchByte(pattern[p:], name[n]); {
		case ok:
			p, n = p+width, n+1
		case star >= 0:
			p, n, resume = star+1, resume+1, resume+1
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// matchByte compares a byte with the first element of a pattern: a byte, an escaped byte, "?" or a class. The width of
// that element is 0 if it is missing or malformed.
func matchByte(pattern string, c byte) (width int, ok bool) {
	switch {
	case strings.HasPrefix(pattern, "?"):
		return 1, true
	case strings.HasPrefix(pattern, "["):
		return matchClass(pattern, c)
	}
	want, width := firstByte(pattern)
	return width, width > 0 && want == c
}

// firstByte returns the first byte of a pattern, which may be escaped. The width is 0 if there is none.
func firstByte(pattern string) (c byte, width int) {
	switch {
	case pattern == "" || pattern == `\`:
		return 0, 0
	case pattern[0] == '\\':
		return pattern[1], 2
	}
	return pattern[0], 1
}

// namedClasses have the first and the last byte of each of their ranges.
var namedClasses = map[string]string{
	"alnum": "09AZaz", "alpha": "AZaz", "blank": "\t\t  ", "cntrl": "\x00\x1f\x7f\x7f", "digit": "09", "graph": "!~",
	"lower": "az", "print": " ~", "punct": "!/:@[`{~", "space": "\t\n\r\r  ", "upper": "AZ", "xdigit": "09AFaf",
}

// matchClass is matchByte for a pattern that begins with "[".
func matchClass(pattern string, c byte) (width int, ok bool) {
	negated := strings.HasPrefix(pattern, "[!") || strings.HasPrefix(pattern, "[^")
	first := 1
	if negated {
		first++
	}
	for at, bracket := first, 0; ; {
		if bracket <= at { // searching only once for each "]" keeps a long pattern fast
			bracket = at + strings.IndexByte(pattern[at:], ']')
		}
		if bracket < at {
			return 0, false
		}
		if bracket == at && at > first {
			return at + 1, ok != negated
		}
		ranges, width := classMember(pattern[at:], bracket-at)
		if width == 0 {
			return 0, false
		}
		for at += width; ranges != ""; ranges = ranges[2:] {
			ok = ok || ranges[0] <= c && c <= ranges[1]
		}
	}
}

// classMember reads a byte, a range or a named class, and returns its ranges. bracket is the position of the next "]".
// The width is 0 if the member is malformed.
func classMember(text string, bracket int) (ranges string, width int) {
	if strings.HasPrefix(text, "[:") && bracket > 2 && text[bracket-1] == ':' {
		if ranges = namedClasses[text[2:bracket-1]]; ranges == "" {
			return "", 0
		}
		return ranges, bracket + 1
	}
	low, width := firstByte(text)
	rest, isRange := strings.CutPrefix(text[width:], "-")
	if !isRange || strings.HasPrefix(rest, "]") {
		return string([]byte{low, low}), width
	}
	high, more := firstByte(rest)
	return string([]byte{low, max(low, high)}), width + 1 + more // a reversed range matches its first byte
}
