// Package flagonce finds flags that take one value and were given several. pflag would silently keep the last one.
package flagonce

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Error names such a flag. It leaves out the values, which may be secrets.
type Error struct {
	Command *cobra.Command
	Flag    string
}

// Error implements error.
func (e *Error) Error() string {
	return fmt.Sprintf("--%s is given more than once with different values, but takes only one; remove the others, "+
		"or see: %s --help", e.Flag, e.Command.CommandPath())
}

// Check returns the first such flag of a command line, or nil. It sets no flag, and leaves other mistakes to cobra.
func Check(root *cobra.Command, args []string) *Error {
	c, rest, err := root.Find(args)
	if err != nil {
		return nil
	}
	flags := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	flags.Usage = func() {}
	flags.SetNormalizeFunc(c.Flags().GetNormalizeFunc())
	flags.AddFlagSet(c.LocalFlags())
	flags.AddFlagSet(c.InheritedFlags())
	var found *Error
	given := map[string]string{}
	_ = flags.ParseAll(rest, func(f *pflag.Flag, value string) error {
		name := f.Name
		if key, _, _ := strings.Cut(value, "="); f.Value.Type() == "stringToString" {
			name += " " + key
		}
		_, takesAll := f.Value.(pflag.SliceValue)
		if before, twice := given[name]; twice && before != value && !takesAll {
			found = &Error{Command: c, Flag: name}
			return found
		}
		given[name] = value
		return nil
	})
	return found
}
