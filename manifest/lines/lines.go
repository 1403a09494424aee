// Package lines finds lines and bad characters in a text.
package lines

import (
	"strings"
	"unicode/utf8"
)

// Hint explains an error that YAML reports at a line, if editing or copying the text has left a tab, a code fence or a
// no-break space there. It returns the line of that cause; the hint is "" if there is none.
func Hint(text string, number int) (line int, hint string) {
	if line, found := NoBreakSpace(text, number); found {
		return line, "this line has a no-break space, probably copied from a web page; replace it with a normal one"
	}
	switch written := At(text, number); {
	case strings.HasPrefix(strings.TrimSpace(written), "```"):
		return number, "remove the lines with ```, probably copied from a web page"
	case strings.HasPrefix(strings.TrimLeft(written, " "), "\t"):
		return number, "indent with spaces, not with tabs"
	}
	return number, ""
}

// NoBreakSpace returns the line of a no-break space that may have caused an error. It looks like a space, but YAML does
// not treat it as one, and reports the error a line or two later.
func NoBreakSpace(text string, number int) (int, bool) {
	for n := max(1, number-2); n <= number; n++ {
		if strings.ContainsRune(At(text, n), '\u00a0') {
			return n, true
		}
	}
	return 0, false
}

// Count counts the lines of a text.
func Count(text string) int { return strings.Count(strings.TrimSuffix(text, "\n"), "\n") + 1 }

// At returns a line of a text, counted from 1; "" if there is none.
func At(text string, number int) string {
	for range number - 1 {
		_, text, _ = strings.Cut(text, "\n")
	}
	first, _, _ := strings.Cut(text, "\n")
	return first
}

// InvalidUTF8 returns the place of the first byte that is not valid.
func InvalidUTF8(text string) int {
	for i, r := range text {
		if _, size := utf8.DecodeRuneInString(text[i:]); r == utf8.RuneError && size == 1 {
			return i
		}
	}
	return 0
}

// Unprintable reports whether YAML forbids a character.
func Unprintable(r rune) bool {
	return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r >= 0x7f && r < 0xa0 && r != 0x85 ||
		r == 0xfffe || r == 0xffff
}
