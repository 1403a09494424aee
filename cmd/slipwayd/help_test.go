package main

import (
	"strings"
	"testing"
)

func TestHelpShowsSwitchesWithoutValues(t *testing.T) {
	for _, line := range []string{"--help", "check --help", "help server"} {
		var out strings.Builder
		root := rootCommand()
		root.SetOut(&out)
		root.SetArgs(strings.Fields(line))
		err := root.Execute()
		if help := out.String(); err != nil || !strings.Contains(help, "--help ") || strings.Contains(help, "true|false") {
			t.Errorf("slipwayd %s: %v\n%s", line, err, help)
		}
	}
}
