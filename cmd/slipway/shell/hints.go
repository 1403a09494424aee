package shell

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
)

// removeVerb is the verb of every command that removes something.
const removeVerb = "remove"

// AddRemoveAliases lets every command that removes something answer to all verbs that people use for it.
func AddRemoveAliases(c *cobra.Command) {
	verbs := []string{removeVerb, "delete", "rm"}
	if slices.Contains(verbs, c.Name()) || c.Name() == "unset" {
		for _, verb := range verbs {
			if verb != c.Name() && !c.HasAlias(verb) {
				c.Aliases = append(c.Aliases, verb)
			}
		}
	}
	for _, sub := range c.Commands() {
		AddRemoveAliases(sub)
	}
}

// synonyms are verbs of other programs, and the verb that has their meaning here.
var synonyms = map[string]string{
	"destroy": removeVerb, "revoke": removeVerb, "del": removeVerb, "ls": "list", "show": "info", "describe": "info",
	"inspect": "info", "status": "info", "new": "create", "add": "create", "create": "add", "kill": "stop",
}

// commandHint says what to type instead of words that name no command below c. It never runs the command that it
// guesses: the same verb may do something else here.
func commandHint(c *cobra.Command, words []string) string {
	if hint := knownHint(c, words); hint != "" {
		return hint
	}
	if parts := strings.Split(words[0], ":"); len(parts) > 1 { // as in apps:create
		if group := subcommand(c, parts[0]); group != nil {
			return hintBelow(group, parts[1:])
		}
	}
	if sub := subcommand(c, synonyms[words[0]]); sub != nil {
		return "did you mean: " + listedPath(sub) + "?"
	}
	if below := commandsBelow(c, words[0]); len(below) > 0 {
		return "did you mean: " + strings.Join(below[:min(3, len(below))], ", or ") + "?"
	}
	var known []string
	for _, sub := range c.Commands() {
		known = append(known, sub.Name())
	}
	switch near := subcommand(c, api.Nearest(words[0], known)); {
	case near == nil:
		return "see: " + c.CommandPath() + " --help"
	case near.Hidden:
		return "did you mean: " + listedPath(near) + "?"
	default:
		return fmt.Sprintf("did you mean %q?", near.Name())
	}
}

// hintBelow names the command that some verbs lead to from c, or the help of the last one that they reach.
func hintBelow(c *cobra.Command, verbs []string) string {
	for _, verb := range verbs {
		sub := cmp.Or(subcommand(c, verb), subcommand(c, synonyms[verb]))
		if sub == nil {
			return "see: " + c.CommandPath() + " --help"
		}
		c = sub
	}
	return "did you mean: " + listedPath(c) + "?"
}

// knownHint returns the hint for the longest command of another platform that a command line begins with, or "".
func knownHint(c *cobra.Command, words []string) string {
	path := strings.Fields(c.CommandPath())[1:]
	line := strings.Join(slices.Concat(path, words[:min(2, len(words))]), " ")
	foreign, convox := ForeignCommands(), UnsupportedCommands()
	for own := len(strings.Join(path, " ")); len(line) > own; {
		if hint := cmp.Or(foreign[line], convox[line]); hint != "" {
			return hint
		}
		line = line[:max(0, strings.LastIndexAny(line, " :"))]
	}
	return ""
}

// flagOf returns the flag that an error of the parser is about, as it was typed, or "".
func flagOf(err error) string {
	if e, ok := errors.AsType[*pflag.NotExistError](err); ok && e.GetSpecifiedShortnames() != "" {
		return "-" + e.GetSpecifiedName()
	} else if ok {
		return "--" + e.GetSpecifiedName()
	}
	if e, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return "--" + e.GetSpecifiedName()
	}
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok && strings.HasPrefix(e.GetValue(), "-") {
		return "--" + e.GetFlag().Name // it was typed without a value, and took the next flag for one
	}
	return ""
}

// subcommand returns the command directly below c that has a name or alias, or nil.
func subcommand(c *cobra.Command, name string) *cobra.Command {
	for _, sub := range c.Commands() {
		if sub.Name() == name || sub.HasAlias(name) {
			return sub
		}
	}
	return nil
}

// commandsBelow returns the commands with a name that are not directly in c, such as "slipway apps undelete".
func commandsBelow(c *cobra.Command, name string) []string {
	var out []string
	for _, sub := range c.Commands() {
		if sub.Hidden || sub.Name() == "propose" { // it repeats the verbs of other commands
			continue
		}
		if found := subcommand(sub, name); found != nil && found.IsAvailableCommand() {
			out = append(out, found.CommandPath())
		}
	}
	return out
}
