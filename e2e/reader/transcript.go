package reader

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

var blocks = regexp.MustCompile("(?s)```(console|diff)\n(.*?)```")

// Follow types the commands in the console blocks of a text, and makes the edits of its diff blocks.
func (r *Reader) Follow(text string) {
	r.t.Helper()
	for _, block := range blocks.FindAllStringSubmatch(text, -1) {
		if block[1] == "diff" {
			r.edit(block[2])
			continue
		}
		commands := strings.Split("\n"+block[2], "\n$ ")[1:]
		for i, c := range commands {
			line, shown, _ := strings.Cut(c, "\n")
			r.Expect(line, shown)
			if fails := i+1 < len(commands) && strings.HasPrefix(commands[i+1], "echo $?"); r.code != 0 && !fails {
				r.t.Fatalf("%s: exit code %d", line, r.code)
			}
		}
	}
}

// edit applies a diff without line numbers to the file that its first line names.
func (r *Reader) edit(diff string) {
	r.t.Helper()
	head, diff, _ := strings.Cut(diff, "\n")
	file := strings.TrimPrefix(head, "--- ")
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	text, err := os.ReadFile(filepath.Join(r.Dir, file))
	if err != nil || strings.Count(string(text), before) != 1 {
		r.t.Fatalf("%s does not have these lines once (%v):\n%s", file, err, before)
	}
	r.Write(file, strings.Replace(string(text), before, after, 1))
}

// lookups change nothing, so a reader who is too early types them again.
var lookups = regexp.MustCompile(`^slipway (status|ps|rack certs|logs .*)$`)

// curlUntrusted is the exit code of curl for a certificate that it does not trust. It has sent no request then.
const curlUntrusted = 60

// Expect types a line, and compares its output with what a page shows.
func (r *Reader) Expect(line, shown string) {
	r.t.Helper()
	var out string
	r.rack.Await("output of "+line, 30*time.Second, func() (string, bool) {
		out = r.shell(line, nil)
		early := lookups.MatchString(line) && !shows(shown, out) || r.code == curlUntrusted // the router gets it last
		return out, !early
	})
	if !shows(shown, out) {
		r.t.Errorf("%s: the page shows another output:\n%s", line, shown)
	}
}
