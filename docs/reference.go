package docs

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// CheckReference returns an error if a file is not the reference of a program. With UPDATE=1, it writes the file.
func CheckReference(file string, root *cobra.Command) error {
	want := reference(root)
	if os.Getenv("UPDATE") != "" {
		return os.WriteFile(file, []byte(want), 0o644)
	}
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	have := strings.Split(string(page)+"\x00", "\n")
	for i, line := range strings.Split(want+"\x00", "\n") {
		if line != have[i] {
			return fmt.Errorf("%s:%d differs from the help of %s, which has %q; type: make reference",
				file, i+1, root.Name(), line)
		}
	}
	return nil
}

// reference returns one page of Markdown with the help of all commands of a program. scripts/man.sh makes the man page
// from it. cobra/doc writes a page for each command instead, and repeats the global flags on each.
func reference(root *cobra.Command) string {
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	var b strings.Builder
	fmt.Fprintf(&b, "# %s\n\n<!-- `make reference` writes this page from the help of the commands. -->\n\n%s.\n\n",
		root.Name(), root.Short)
	b.WriteString("## Description\n\n" + paragraphs(root.Long))
	fmt.Fprintf(&b, "To see a command's section of this page in your terminal, run it with `--help`.\n\n")
	writeFlags(&b, "Flags:", root.LocalNonPersistentFlags())
	writeFlags(&b, "Flags for all commands:", root.PersistentFlags())
	b.WriteString("## Commands\n\n")
	writeGroups(&b, root)
	for _, c := range root.Commands() {
		writeCommand(&b, c, "##")
	}
	return strings.TrimSpace(b.String()) + "\n"
}

// writeGroups lists the subcommands under their headings, and then those that have none.
func writeGroups(b *strings.Builder, parent *cobra.Command) {
	for _, group := range parent.Groups() {
		b.WriteString(group.Title + "\n\n")
		writeIndex(b, parent, group.ID)
	}
	writeIndex(b, parent, "")
}

// writeIndex lists the subcommands in a group.
func writeIndex(b *strings.Builder, parent *cobra.Command, group string) {
	before := b.Len()
	for _, c := range parent.Commands() {
		if c.IsAvailableCommand() && c.GroupID == group {
			fmt.Fprintf(b, "- [%s](#%s): %s\n", c.Name(), strings.ReplaceAll(c.CommandPath(), " ", "-"), prose(c.Short))
		}
	}
	if b.Len() > before {
		b.WriteString("\n")
	}
}

// writeCommand writes the section of a command, and those of its subcommands.
func writeCommand(b *strings.Builder, c *cobra.Command, heading string) {
	if !c.IsAvailableCommand() {
		return
	}
	fmt.Fprintf(b, "%s %s\n\n", heading, c.CommandPath())
	if c.CommandPath() == c.Root().Name()+" completion" { // cobra's own, with a long text for each shell
		fmt.Fprintf(b, "Print a shell completion script. The Debian package installs the scripts for bash, zsh and "+
			"fish. Otherwise, add `--help` after the shell's name to see how to install its script.\n\n"+
			"```\n%s bash|zsh|fish|powershell\n```\n\n", c.CommandPath())
		return
	}
	if c.Runnable() {
		fmt.Fprintf(b, "```\n%s %s\n```\n\n", c.Parent().CommandPath(), c.Use)
	}
	if c.Long == "" {
		b.WriteString(prose(c.Short) + ".\n\n")
	}
	b.WriteString(paragraphs(c.Long))
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "Also called `%s`.\n\n", strings.Join(c.Aliases, "`, `"))
	}
	writeFlags(b, "Flags:", c.LocalNonPersistentFlags())
	writeFlags(b, "Flags for this command and its subcommands:", c.PersistentFlags())
	if c.Example != "" {
		fmt.Fprintf(b, "Examples:\n\n```sh\n%s\n```\n\n", indent.ReplaceAllString(c.Example, ""))
	}
	if c.HasAvailableSubCommands() && len(c.Groups()) == 0 {
		b.WriteString("Subcommands:\n\n")
	}
	writeGroups(b, c)
	for _, sub := range c.Commands() {
		writeCommand(b, sub, "###")
	}
}

func writeFlags(b *strings.Builder, title string, flags *pflag.FlagSet) {
	if !flags.HasAvailableFlags() {
		return
	}
	b.WriteString(title + "\n\n")
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + kind)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		fmt.Fprintf(b, "- `%s`: %s", name, prose(usage))
		switch f.DefValue {
		case "", "0", "0s", "false", "[]":
		default:
			fmt.Fprintf(b, " (default: `%s`)", f.DefValue)
		}
		b.WriteString("\n")
	})
	b.WriteString("\n")
}

var (
	indent   = regexp.MustCompile(`(?m)^  `)
	indented = regexp.MustCompile(`(?m)(^  .*\n?)+`)
	// marked matches code, which stays as it is, and what Markdown would change or make a link of.
	marked = regexp.MustCompile("`[^`]+`|" + `\B--[a-z][a-z0-9-]*|[^\s("]*(?:[<>*\\[]|://|\w@\w)(?:\S*[^\s.,;:)"])?`)
)

// paragraphs turns a help text into Markdown. Indented lines keep their layout.
func paragraphs(text string) string {
	var b strings.Builder
	for i, between := range indented.Split(text, -1) {
		for paragraph := range strings.SplitSeq(between, "\n\n") {
			if paragraph = prose(paragraph); paragraph != "" {
				b.WriteString(paragraph + "\n\n")
			}
		}
		if blocks := indented.FindAllString(text, -1); i < len(blocks) {
			fmt.Fprintf(&b, "```\n%s\n```\n\n", strings.TrimRight(indent.ReplaceAllString(blocks[i], ""), "\n"))
		}
	}
	return b.String()
}

// prose joins the lines of a text, and marks flags, URLs and words with signs of Markdown as code.
func prose(text string) string {
	return marked.ReplaceAllStringFunc(strings.Join(strings.Fields(text), " "), func(word string) string {
		return "`" + strings.Trim(word, "`") + "`"
	})
}
