package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/cmd/slipway/shell"
	"slipway/internal/flagonce"
)

// TestNoFlagDropsAValue gives every flag of every command two values. It must keep both, or be refused.
func TestNoFlagDropsAValue(t *testing.T) {
	root, flags := rootCommand(shell.New(nil, nil, nil, nil)), 0
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		check := func(f *pflag.Flag) {
			flags++
			args := append(strings.Fields(c.CommandPath())[1:], "--"+f.Name+"=one", "--"+f.Name+"=two")
			if twice := flagonce.Check(root, args); twice != nil && twice.Flag == f.Name {
				return
			}
			list, isList := f.Value.(pflag.SliceValue)
			if !isList || f.Value.Set("one") != nil || f.Value.Set("two") != nil || len(list.GetSlice()) < 2 {
				t.Errorf("slipway %s drops a value", strings.Join(args, " "))
			}
		}
		c.LocalFlags().VisitAll(check)
		c.InheritedFlags().VisitAll(check)
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	if visit(root); flags < 1000 {
		t.Errorf("only %d flags", flags)
	}
}

func TestAFlagGivenTwice(t *testing.T) {
	for line, want := range map[string]string{
		"ps -a one --app two":                                   "--app is given more than once",
		"-a one ps -atwo":                                       "--app is given more than once",
		"logs --grep secret --filter other":                     "--filter is given more than once",
		"deploy --wait --wait=false":                            "--wait is given more than once",
		"builds test -e A=secret -e A=2":                        `gives "A" two different values`,
		"jobs run x -e A=secret -e A=2":                         `gives "A" two different values`,
		"import nomad job.hcl --var A=secret --var A=2":         `gives "A" two different values`,
		"jobs run x --after JAAAAAAAAAA --after=":               "--after is empty",
		"ps -a one -a one":                                      "",
		"exec web -a one -- ls -a -a two":                       "",
		"jobs run x --after JAAAAAAAAAA --after JBBBBBBBBBB -d": "",
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields(line), strings.NewReader(""), &out, &out, []string{"HOME=" + t.TempDir()})
		said := out.String()
		if want == "" && strings.Contains(said, "more than once") ||
			want != "" && (code != shell.ExitUsage || !strings.Contains(said, want) || strings.Contains(said, "secret")) {
			t.Errorf("slipway %s exits with %d: %s", line, code, said)
		}
	}
}
