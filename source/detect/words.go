package detect

import (
	"encoding/json"
	"slices"
	"strings"

	"slipway/manifest"
)

// words returns the words of a command line. If it needs a shell, that is replaced by the last program, which gets the
// signals.
func words(line string) []string {
	line = strings.TrimSpace(line)
	set := find(`^((?:[A-Za-z_]\w*=[^\s'"$]*\s+)+)`, line)
	out, ok := manifest.Words(line[len(set):])
	switch {
	case ok && len(out) > 0 && (len(out) != 3 || out[2] != line[len(set):]) && set == "":
		return out
	case ok && len(out) > 0 && (len(out) != 3 || out[2] != line[len(set):]):
		return slices.Concat([]string{"env"}, strings.Fields(set), out)
	}
	last := find(`(?:^|&&|;)\s*([\w./][^;&|()"'=\s]*(?: [^;&|()"']*)?)$`, line)
	if last != "" && !matches(`^(?:exec|fi|done|esac|cd|exit)\b`, last) {
		line = strings.TrimSuffix(line, last) + "exec " + last
	}
	return []string{"sh", "-c", line}
}

// commandLine returns words as a command line.
func commandLine(words []string) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = w
		if !matches(`^[\w@%+=:,./-]+$`, w) {
			out[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}

// apt returns the step that installs packages of Debian; "" for none.
func apt(packages ...string) string {
	names := strings.Fields(strings.Join(packages, " "))
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "RUN apt-get update && apt-get install --no-install-recommends -y " +
		strings.Join(slices.Compact(names), " ") + " && rm -rf /var/lib/apt/lists/*\n"
}

// when returns a text if something holds, and otherwise "".
func when(holds bool, text string) string {
	if holds {
		return text
	}
	return ""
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
