package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/cmd/slipway/shell"
	"slipway/internal/flaghelp"
)

// wrapLeast is the narrowest terminal on which there is room for the text of a flag beside its name.
const wrapLeast = 60

// firstHelp returns the help that fits a screen.
func firstHelp(s *shell.Shell, root *cobra.Command) string {
	text := root.Short + ".\n\n" + s.Paint(s.Out, shell.Bold, "Usage:") + " slipway COMMAND [-a APP]\n\n"
	for name := range strings.FieldsSeq(daily) {
		c, _, err := root.Find([]string{name})
		if err != nil {
			panic(err) // the names are constants
		}
		text += fmt.Sprintf("  %-12s %s\n", name, c.Short)
	}
	return text + "\nAll commands: slipway help --all    Help for a command: slipway COMMAND --help\n"
}

// setHelp gives the commands their help, and the command help its flag.
func setHelp(s *shell.Shell, root *cobra.Command) {
	all := false
	var asked []string // the arguments of the command help
	root.SetHelpFunc(func(c *cobra.Command, _ []string) {
		if words := append(asked, c.Flags().Args()...); c == root && len(words) > 0 {
			defer fmt.Fprintf(c.ErrOrStderr(), "\n%s\n", shell.Clean(shell.NoArgs(c, words).Error()))
		}
		if c == root && !all {
			fmt.Fprint(c.OutOrStdout(), firstHelp(s, c))
			return
		}
		fmt.Fprint(c.OutOrStdout(), helpOf(s, c))
	})
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		if c.Name() == "help" {
			c.Flags().BoolVar(&all, "all", false, "list all commands, the global flags and the exit codes")
			c.PreRun = func(_ *cobra.Command, args []string) { asked = args }
			c.Example = "  slipway help --all\n  slipway help env set"
		}
	}
}

// helpOf returns the help of a command. It begins with what to type; the explanation follows.
func helpOf(s *shell.Shell, c *cobra.Command) string {
	var parts []string
	add := func(title, text string) {
		if text = strings.TrimRight(text, " \n"); text == "" {
			return
		}
		if title != "" {
			text = s.Paint(s.Out, shell.Bold, title) + "\n" + text
		}
		parts = append(parts, text)
	}
	add("Usage:", usageOf(c))
	add("Examples:", c.Example)
	if c.HasParent() {
		add("", c.Long)
	}
	if other := shell.OtherWay(c); other != "" {
		add("", "This name keeps working, but the help and the manual use: slipway "+other)
	}
	add("Also called:", indented(strings.Join(c.Aliases, ", ")))
	for _, group := range c.Groups() {
		add(group.Title, commandList(c, group.ID))
	}
	add("Commands:", commandList(c, ""))
	add("Flags:", flagList(s, c.LocalFlags()))
	add("Inherited flags:", flagList(s, c.InheritedFlags()))
	if !c.HasParent() {
		add("", c.Long) // too long to stand before the commands
	}
	if c.HasAvailableSubCommands() {
		add("", "Help for a command: "+c.CommandPath()+" COMMAND --help")
	}
	return strings.Join(parts, "\n\n") + "\n"
}

func usageOf(c *cobra.Command) string {
	text := ""
	if c.HasParent() {
		text = indented(c.UseLine()) + "\n"
	}
	if c.HasAvailableSubCommands() {
		text += indented(c.CommandPath() + " COMMAND")
	}
	return text
}

func indented(text string) string { return "  " + text }

// commandList lists the subcommands under a heading, or under none.
func commandList(c *cobra.Command, group string) string {
	var b strings.Builder
	for _, sub := range c.Commands() {
		if sub.GroupID == group && (sub.IsAvailableCommand() || sub.Name() == "help") {
			fmt.Fprintf(&b, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		}
	}
	return b.String()
}

// flagList lists flags. On a terminal, their texts are wrapped.
func flagList(s *shell.Shell, flags *pflag.FlagSet) string {
	flaghelp.PlainSwitches(flags)
	if f := shell.Terminal(s.Out); f != nil {
		if columns := int(shell.TerminalSize(f).Cols); columns >= wrapLeast {
			return flags.FlagUsagesWrapped(columns)
		}
	}
	return flags.FlagUsages()
}
