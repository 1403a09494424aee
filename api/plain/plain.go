// Package plain makes text that programs and people wrote safe to show.
package plain

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"slipway/api/pattern"
)

// escapes matches the escape sequences of terminals: CSI, OSC and the shorter ones.
var escapes = pattern.New("\x1b(?:\\[[0-?]*[ -/]*[@-~]|\\][^\x07\x1b]*(?:\x07|\x1b\\\\)?|[ -/]*[0-~])")

// Text removes everything that controls a terminal or the direction of text, except tabs and newlines.
func Text(text string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && r != '\n' && (Controls(r) || r == utf8.RuneError) {
			return -1
		}
		return r
	}, escapes.ReplaceAllString(text, ""))
}

// Controls reports whether a character can control a terminal, or change the direction of text.
func Controls(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }
