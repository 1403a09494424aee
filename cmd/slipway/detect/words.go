package detect

import (
	"encoding/json"
	"strings"

	"slipway/manifest"
)

// words returns a command line as the list of a CMD. If it needs a shell, that is replaced by the program, which gets
// the signals.
func words(line string) string {
	out, ok := manifest.Words(line)
	if !ok {
		return line
	}
	if len(out) == 3 && out[0] == "sh" && !strings.ContainsAny(line, ";&|") {
		out[2] = "exec " + out[2]
	}
	return list(out)
}

// list returns words as the list of a CMD.
func list(words []string) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(words); err != nil {
		return strings.Join(words, " ")
	}
	return strings.ReplaceAll(strings.TrimSpace(b.String()), `","`, `", "`)
}
