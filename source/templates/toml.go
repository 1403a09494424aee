package templates

import (
	"strings"

	"slipway/api/pattern"
)

var (
	// tomlToken matches a comment, a string of any of the four kinds, or an empty list of mounts.
	tomlToken = pattern.New(`(?sm)#[^\n]*|'{3}.*?'{3,5}|'[^'\n]*'|"{3}(?:\\.|[^\\])*?"{3,5}|"(?:\\.|[^"\\\n])*"|` +
		`^mounts *= *\[\]`)
	tomlEscape = pattern.New(`(?s)\\.`)
)

// repairTOML corrects two mistakes of published templates. A backslash that begins no escape stands for itself, as the
// scripts that have one intend, and `mounts = []` may be followed by mounts.
func repairTOML(text string) string {
	return tomlToken.ReplaceAllStringFunc(text, func(token string) string {
		switch token[0] {
		case 'm':
			return ""
		case '"':
			return tomlEscape.ReplaceAllStringFunc(token, keepUnknownEscape)
		}
		return token
	})
}

func keepUnknownEscape(escape string) string {
	if strings.ContainsAny(escape[1:], "btnfrexuU\"\\ \t\r\n") {
		return escape
	}
	return `\` + escape
}
