package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// takesCommand reports whether the arguments are those of exec or run.
func takesCommand(root *cobra.Command, args []string) bool {
	c, _, err := root.Find(args)
	return err == nil && c.Parent() == root && (c.Name() == "exec" || c.Name() == "run")
}

// insertDoubleDash inserts a missing "--" before the command of exec and run if that has flags that slipway does not
// know, as in: slipway exec web ls -la. Arguments that parse without it are not changed. It sets flags of root,
// which therefore cannot run the command afterwards.
func insertDoubleDash(root *cobra.Command, args []string) []string {
	c, rest, err := root.Find(args)
	if err != nil || !takesCommand(root, args) || slices.Contains(args, "--") {
		return args
	}
	// In "exec web curl --timeout 5", the flag is curl's.
	if c.ParseFlags(rest) == nil && !root.PersistentFlags().Changed("timeout") {
		return args
	}
	words := 0
	for i := 0; i < len(rest); i++ {
		name, isFlag := strings.CutPrefix(rest[i], "-")
		if !isFlag || name == "" {
			if words++; words == 2 { // the first word is the process or service
				return slices.Concat([]string{c.Name()}, rest[:i], []string{"--"}, rest[i:])
			}
			continue
		}
		flag := c.Flags().Lookup(strings.TrimPrefix(name, "-"))
		if len(name) == 1 {
			flag = c.Flags().ShorthandLookup(name)
		}
		if flag != nil && flag.NoOptDefVal == "" {
			i++ // skip the value of the flag
		}
	}
	return args
}
