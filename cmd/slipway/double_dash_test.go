package main

import (
	"io"
	"strings"
	"testing"

	"slipway/cmd/slipway/shell"
)

func TestInsertDoubleDash(t *testing.T) {
	for typed, want := range map[string]string{
		"exec web ls -la":                   "exec web -- ls -la",
		"exec -a shop web ls -la /tmp":      "exec -a shop web -- ls -la /tmp",
		"exec web --app shop ls --color":    "exec web --app shop -- ls --color",
		"--rack prod exec web ps -ef":       "exec --rack prod web -- ps -ef",
		"run web rake db:migrate --trace":   "run web -- rake db:migrate --trace",
		"exec web ls -a shop":               "exec web ls -a shop", // this -a is a flag of slipway, for the app
		"exec web -- ls -la":                "exec web -- ls -la",
		"exec web --nonsense":               "exec web --nonsense",
		"timers run cleanup now --nonsense": "timers run cleanup now --nonsense",
		"exec web wget --timeout 5":         "exec web -- wget --timeout 5",
		"exec --timeout 5 web ls":           "exec --timeout 5 web -- ls",
		"run web ls --timeout 5":            "run web ls --timeout 5",
		"ps -la":                            "ps -la",
	} {
		root := rootCommand(shell.New(strings.NewReader(""), io.Discard, io.Discard, nil))
		if got := strings.Join(insertDoubleDash(root, strings.Fields(typed)), " "); got != want {
			t.Errorf("%q becomes %q, want %q", typed, got, want)
		}
	}
}
