package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/dotenv"
)

func (s CLI) envEditCommand(release *string) *cobra.Command {
	f := envFlags{release: release}
	var editor []string
	c := s.NewCommand(shell.Command{
		Use: "edit", Short: "Edit environment variables in your editor",
		Long: "Open the app's environment variables in $EDITOR as a .env file: one NAME=VALUE\n" +
			"per line, with multi-line values in quotes. Save the file and close the editor\n" +
			"to create a new release. Pass --promote to deploy it right away.\n\n" +
			"Only the variables that you add, change or remove are updated, so changes that\n" +
			"other people make while you are editing are kept.",
		Example: "  EDITOR=vim slipway env edit --promote",
		Check: func(context.Context, []string) error {
			editor = editorCommand(runtime.GOOS, s.Env)
			if len(editor) == 0 {
				return shell.Usage("no editor is set; set the variable EDITOR")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error { return s.editEnv(ctx, c, editor, f) }),
	})
	f.add(c)
	s.addYesFlag(c)
	return c
}

func (s CLI) editEnv(ctx context.Context, c shell.Call, editor []string, f envFlags) error {
	env, _, err := c.Rack.Env(ctx, c.App, *f.release)
	if err != nil {
		return err
	}
	edited, err := s.edit(ctx, editor, dotenv.Format(env)+"\n")
	if err != nil {
		return err
	}
	set, _, err := dotenv.Parse(edited)
	if err != nil {
		return shell.Usage("the file you saved: %w; nothing was changed", err)
	}
	if len(set) == 0 && len(env) > 0 {
		return shell.Usage("the file you saved has no variables; nothing was changed; to remove all: slipway env set --replace --allow-empty")
	}
	change := difference(env, set)
	if len(change.Set)+len(change.Unset) == 0 {
		s.Say("Nothing was changed.")
		return s.Print(map[string]any{"changed": false}, shell.Nothing)
	}
	names := slices.Sorted(maps.Keys(change.Set))
	return s.changeEnv(ctx, c, "Changing "+strings.Join(append(names, change.Unset...), ", "), change, f)
}

// editorCommand returns the command that edits the file that follows it; nil if the user has no editor.
func editorCommand(system string, env map[string]string) []string {
	words := commandWords(cmp.Or(env["VISUAL"], env["EDITOR"]))
	if len(words) == 0 && system == "windows" {
		return []string{"notepad"}
	}
	return words
}

// difference returns what was changed in the editor. Changes that others made in the meantime are kept.
func difference(from, to map[string]string) client.EnvChange {
	change := client.EnvChange{Set: map[string]string{}}
	for name, value := range to {
		if old, ok := from[name]; !ok || old != value {
			change.Set[name] = value
		}
	}
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if _, ok := to[name]; !ok {
			change.Unset = append(change.Unset, name)
		}
	}
	return change
}

// edit opens a text in an editor and returns the result. Only the owner can read the temporary file.
func (s CLI) edit(ctx context.Context, editor []string, text string) (string, error) {
	dir, err := os.MkdirTemp("", "slipway-env-")
	if err != nil {
		return "", fmt.Errorf("edit: %w", err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "env")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return "", fmt.Errorf("edit: %w", err)
	}
	c := exec.CommandContext(ctx, editor[0], append(editor[1:], path)...)
	c.Stdin, c.Stdout, c.Stderr, c.Env = s.In, s.Err, s.Err, s.Environ()
	if err := c.Run(); err != nil {
		return "", fmt.Errorf("editor %s: %w; nothing was changed", editor[0], err)
	}
	edited, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("edit: %w", err)
	}
	return string(edited), nil
}
