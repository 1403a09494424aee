// Package flaghelp adjusts how slipway and slipwayd list their flags in the help.
package flaghelp

import "github.com/spf13/pflag"

// plainSwitch hides the IsBoolFlag method of a value, which is what makes pflag add "[=true|false]".
type plainSwitch struct{ pflag.Value }

// PlainSwitches makes the help show a boolean flag as --json instead of --json[=true|false]. It does not change how the
// flags are parsed.
func PlainSwitches(flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Value.Type() == "bool" {
			f.Value = plainSwitch{f.Value}
		}
	})
}
