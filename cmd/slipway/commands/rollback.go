package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// codeOnlyUsage describes the flag --code-only.
const codeOnlyUsage = "keep the active release's environment variables"

func (s CLI) rollbackCommand() *cobra.Command {
	p, codeOnly := PromoteFlags{}, false
	c := s.NewCommand(shell.Command{
		Use: "rollback [RELEASE]", Names: shell.ReleaseNames, Short: "Roll back to an earlier release",
		Long: "Roll the app back to the release that was live before the current one, or to\n" +
			"RELEASE. The command creates a new release with the earlier release's build and\n" +
			"environment variables, and deploys it. The releases in between are kept, and\n" +
			"your data is not rolled back: the app keeps the databases and volumes that it\n" +
			"has now, even if the earlier release did not have them.\n\n" +
			"The command lists the variables that change. Later deployments keep the\n" +
			"restored values. To roll back the code but keep your current variables, for\n" +
			"example because you have since rotated an API key, pass --code-only. Changes\n" +
			"that you have saved but not deployed stay saved.\n\n" +
			"During a deployment, the default is the release that this deployment replaces.",
		Example: "  slipway rollback\n  slipway rollback v3 --code-only", Args: shell.Between(0, 1),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			s.Quiet = p.id
			return s.rollback(ctx, c, shell.First(c.Args), codeOnly, p)
		}),
	})
	c.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait for the deployment to finish")
	c.Flags().BoolVar(&codeOnly, "code-only", false, codeOnlyUsage)
	c.Flags().BoolVar(&p.id, "id", false, "print only the release ID to standard output")
	s.addYesFlag(c)
	return c
}

// rollbackReleaseCommand is the same below releases. It needs its argument, so that a script whose variable is empty
// fails.
func (s CLI) rollbackReleaseCommand() *cobra.Command {
	c := s.rollbackCommand()
	c.Use, c.Example = "rollback RELEASE", "  slipway rollback v3"
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) == 1 && args[0] == "" {
			return shell.Usage("the release is empty; list the releases with: slipway releases")
		}
		return shell.Between(1, 1)(c, args)
	}
	c.Long = "Roll the app back to RELEASE. The command creates a new release with that\n" +
		"release's build and environment variables, and deploys it."
	return shell.SameAs("rollback", c)
}

func (s CLI) rollback(ctx context.Context, c shell.Call, release string, codeOnly bool, p PromoteFlags) (err error) {
	if release == "" {
		if release, err = previousRelease(ctx, c.Rack, c.App); err != nil {
			return err
		}
	}
	back := c.Rack.Rollback
	if codeOnly {
		back = c.Rack.RollbackCode
	}
	var d api.Deployment
	err = s.Step("Rolling back to "+release, func() (string, error) {
		err = s.withConsent(ctx, func(ctx context.Context) (err error) {
			d, err = back(ctx, c.App, release)
			return err
		})
		return s.forScripts(string(d.Release)), err
	})
	if err != nil {
		return err
	}
	saved, _ := c.Rack.DiffReleases(ctx, c.App, string(d.Release), "", false) // the deployment goes on in any case
	if len(saved.Env) > 0 {
		s.Say("These changes stay saved for the next deployment: %s", changedNames(saved.Env))
	}
	p.back = true
	return s.afterPromotion(ctx, c.Rack, c.App, d, p)
}

// previousRelease asks the rack where a rollback would go, so that the command can name the release before it begins.
func previousRelease(ctx context.Context, rack *client.Client, app api.AppName) (string, error) {
	r, err := rack.Release(ctx, app, client.PreviousRelease)
	return fmt.Sprintf("v%d", r.Number), err
}

// sayVariables names the variables that a deployment changes. back means that it is a rollback.
func (s CLI) sayVariables(ctx context.Context, rack *client.Client, d *api.Deployment, back bool) {
	if d.Previous == "" {
		return
	}
	_, next := nextRelease(ctx, rack, d.App)
	s.sayFailedVariables(d.App, next)
	diff, err := rack.DiffReleases(ctx, d.App, string(d.Previous), string(d.Release), false)
	if err != nil { // the deployment goes on, so the command must follow it
		s.Say("warning: the variables were not compared with those of the active release: %s", shell.Clean(err.Error()))
		return
	}
	if len(diff.Env) == 0 {
		return
	}
	s.Say("Variables that differ from the active release: %s", changedNames(diff.Env))
	if back {
		s.Say("To keep them as they were: slipway releases create-from --env-from %s --promote -a %s",
			s.nameRelease(ctx, rack, d.App, d.Previous), d.App)
	} else if d.Plan != nil && slices.ContainsFunc(d.Plan.Hooks, func(h api.PlannedHook) bool { return h.Skipped }) {
		s.Say("The before-promote hook does not run this time, because the migrations of this code have run before.")
	}
}

// changedNames lists variables without their values: "A (added), B (changed)".
func changedNames(env []api.ValueDiff) string {
	var names []string
	for _, e := range env {
		names = append(names, e.Name+" ("+strings.TrimSuffix(e.Change, "e")+"ed)")
	}
	return shell.OneLine(strings.Join(names, ", "))
}
