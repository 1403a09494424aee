package commands

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/rackfile"
	"slipway/cmd/slipway/settings"
	"slipway/cmd/slipway/shell"
	"slipway/internal/textfile"
)

func (s CLI) rackExportCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "export", Short: "Export the rack's settings as a file", Example: "  slipway rack export > rack.yml",
		Long: "Print the rack's settings as a file that `slipway rack apply` can read. It\n" +
			"contains the pools, queues, teams, logins, git hosts, shared variables and\n" +
			"alert channels, and each app's team, gates and repository.\n\n" +
			"Secrets appear only as references, so you can commit the file.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			f, err := c.Rack.ExportRack(ctx)
			if err != nil {
				return err
			}
			return s.Print(f, func() error { return settings.Write(s.Out, f) })
		}),
	})
}

// applyFlags are the flags of `rack apply`.
type applyFlags struct {
	client.Apply
	yes, requireSecrets bool
}

// appliedPlan is the JSON output of `rack apply`.
type appliedPlan struct {
	rackfile.Plan
	// Unset lists the references to secrets that had no value.
	Unset []string `json:"unset,omitempty"`
}

func (s CLI) rackApplyCommand() *cobra.Command {
	var how applyFlags
	var f *settings.File
	var unset []string
	c := s.NewCommand(shell.Command{
		Use: "apply FILE", Short: "Apply a settings file to the rack", Args: shell.Between(1, 1),
		Long: "Apply a settings file in the format of `slipway rack export`. The command shows\n" +
			"how the file differs from the rack and, on a terminal, asks for confirmation.\n" +
			"Either all the changes are applied, or none. Pass - as FILE to read standard\n" +
			"input.\n\n" +
			"Sections that are missing from the file are left unchanged, and so are secrets\n" +
			"whose references are not set. Nothing is removed unless you pass --prune, and\n" +
			"apps and data are never removed.\n\n" +
			"To check for drift, including settings that were added by hand, use --dry-run\n" +
			"with --prune.",
		Example: "  slipway rack apply rack.yml --dry-run\n  slipway rack apply rack.yml --prune",
		Check: func(ctx context.Context, args []string) (err error) {
			f, unset, err = s.readRackChange(ctx, args[0], &how)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.applyRack(ctx, c, f, unset, how) }),
	})
	c.Flags().BoolVar(&how.DryRun, "dry-run", false, "only show the differences; exit with code 3 if there are any")
	c.Flags().BoolVar(&how.Prune, "prune", false,
		"within the file's sections, remove settings that the file does not list")
	c.Flags().BoolVar(&how.requireSecrets, "require-secrets", false, "fail if a reference to a secret is not set")
	c.Flags().BoolVarP(&how.yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

func (s CLI) readRackFile(ctx context.Context, name string) (*settings.File, error) {
	var text []byte
	var err error
	if name == "-" {
		var typed string
		if typed, err = s.ReadInput(ctx, settings.SizeMax); err == nil {
			text = textfile.Decode([]byte(typed))
		}
	} else {
		text, err = shell.ReadText(name)
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "read the settings: %w", err)
	}
	return settings.Read(name, text)
}

// readRackChange reads a rack file, and puts the values of its secrets into how. It also returns the secrets that
// have no value.
func (s CLI) readRackChange(ctx context.Context, name string, how *applyFlags) (*settings.File, []string, error) {
	f, err := s.readRackFile(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	if how.Secrets, err = f.Secrets(filepath.Dir(name), s.Env, shell.ReadText); err != nil {
		return nil, nil, err
	}
	unset := slices.DeleteFunc(slices.Sorted(maps.Keys(how.Secrets)),
		func(ref string) bool { return how.Secrets[ref] != "" })
	if how.requireSecrets && len(unset) > 0 {
		return nil, nil, api.Errorf(api.CodeInvalid, "%s: these secrets are not set: %s; nothing was changed", name,
			strings.Join(unset, ", "))
	}
	return f, unset, nil
}

func (s CLI) applyRack(ctx context.Context, c shell.Call, f *settings.File, unset []string, how applyFlags) error {
	asks := !how.yes && !how.DryRun && s.Attended()
	first := how.Apply
	first.DryRun = how.DryRun || asks
	plan, err := c.Rack.ApplyRack(ctx, f.File, first)
	if err != nil {
		return f.Locate(err)
	}
	s.printPlan(&plan, unset)
	how.IfPlan = plan.Digest
	if asks && plan.Changes() > 0 {
		if err := s.Confirm(ctx, "Make these changes?"); err != nil {
			return err
		}
		if plan, err = c.Rack.ApplyRack(ctx, f.File, how.Apply); err != nil {
			return f.Locate(err)
		}
	}
	done := appliedPlan{plan, unset}
	if err := s.Print(done, func() error { return s.Println(planSummary(&done, how.Prune)) }); err != nil {
		return err
	}
	if how.DryRun && plan.Changes() > 0 {
		return &shell.ExitError{Code: shell.ExitConflict}
	}
	return nil
}

func (s CLI) printPlan(plan *rackfile.Plan, unset []string) {
	for _, reference := range unset {
		fmt.Fprintf(s.Err, "warning: %s is not set, so the rack keeps its current value\n", shell.OneLine(reference))
	}
	to := s.Out
	if s.JSON {
		to = s.Err
	}
	for _, d := range plan.Differences {
		fmt.Fprintf(to, "%-6s %s\n", d.Action, shell.OneLine(d.Path))
		for _, line := range d.Details {
			fmt.Fprintf(to, "         %s\n", shell.OneLine(line))
		}
	}
}

func planSummary(plan *appliedPlan, pruned bool) string {
	text := fmt.Sprintf("Changes to make: %d. None was made.", plan.Changes())
	switch {
	case plan.Applied:
		text = fmt.Sprintf("Changes made: %d.", plan.Changes())
	case plan.Changes() == 0:
		text = "Nothing to change."
	}
	if len(plan.Unset) > 0 {
		text += fmt.Sprintf(" Secrets that are not set, and were not compared: %d.", len(plan.Unset))
	}
	kept := 0
	for _, d := range plan.Differences {
		if d.Action == rackfile.Keep && !d.Protected {
			kept++
		}
	}
	if kept > 0 && !pruned {
		text += fmt.Sprintf(" Not in the file: %d; --prune removes them, and --dry-run --prune counts them as drift.", kept)
	}
	return text
}
