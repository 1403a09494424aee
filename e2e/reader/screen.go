package reader

import (
	"regexp"
	"strconv"
	"strings"
)

// escape matches a sequence that controls a terminal, or a return to the start of the line. One that goes up has by
// how many lines.
var escape = regexp.MustCompile(`\r|\x1b\[(?:(\d+)A|[0-9;?]*[A-Za-z])`)

// onScreen returns what a terminal shows of an output. Programs go back only to write everything after that anew.
func onScreen(out string) (shown string) {
	out = strings.ReplaceAll(out, "\r\n", "\n")
	for {
		at := escape.FindStringSubmatchIndex(out)
		if at == nil {
			return shown + out
		}
		lines := strings.Split(shown+out[:at[0]], "\n")
		if up, _ := strconv.Atoi(out[max(0, at[2]):max(0, at[3])]); up > 0 || out[at[0]] == '\r' {
			lines = append(lines[:max(0, len(lines)-up-1)], "")
		}
		shown, out = strings.Join(lines, "\n"), out[at[1]:]
	}
}

// varying is what differs from run to run: IDs, times, durations, sizes, and the port of the router.
var varying = regexp.MustCompile(`\b[BDKR][A-Z]{10}\b|\bp[a-z]{10}\b|\d{4}[-/]\d\d[-/]\d\d([T ]\d\d:\d\d:\d\dZ?)?|` +
	`\b\d\d:\d\d:\d\d\b|\b[\d.]+ ?(m?s|[kKM]?i?B)\b|\b\d+ (second|minute)s? ago|\bnow\b|localhost:\d+`)

// shows reports whether a page shows an output. A line "..." stands for any lines, and "..." in a line for any text.
// The width of columns does not count.
func shows(shown, out string) bool {
	lines := func(text string) (all []string) {
		for line := range strings.Lines(varying.ReplaceAllString(text, "#")) {
			if words := strings.Fields(line); len(words) > 0 {
				all = append(all, strings.Join(words, " ")+"\n")
			}
		}
		return all
	}
	pattern := "^"
	for _, line := range lines(shown) {
		if line == "...\n" {
			pattern += `(.*\n)*`
		} else {
			pattern += strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")
		}
	}
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(lines(out), ""))
}
