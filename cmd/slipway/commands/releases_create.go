package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// releaseSources are the releases that a new release takes its build and its environment from; "" is the newest one.
type releaseSources struct {
	build, env             string
	activeBuild, activeEnv bool
}

func (s CLI) createFromCommand() *cobra.Command {
	p, f := releaseSources{}, envFlags{}
	c := s.NewCommand(shell.Command{
		Use: "create-from", Short: "Combine one release's build with another's variables",
		Long: "Create a release from one release's build and another release's environment\n" +
			"variables. If you specify only the build or only the variables, the other comes\n" +
			"from the newest release.",
		Example: "  slipway releases create-from --build-from v3 --promote\n  slipway releases create-from --use-active-release-build --env-from v5",
		Check: func(context.Context, []string) error {
			switch {
			case p.activeBuild && p.build != "", p.activeEnv && p.env != "":
				return shell.Usage("use the active release or name another one, not both")
			case p == releaseSources{}:
				return shell.Usage("name a release: --build-from RELEASE or --env-from RELEASE")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			change, err := s.combine(ctx, c, p)
			if err != nil {
				return err
			}
			return s.changeEnv(ctx, c, "Creating release", change, f)
		}),
	})
	f.add(c)
	s.addYesFlag(c)
	c.Flags().StringVar(&p.build, "build-from", "", "use this release's build")
	c.Flags().StringVar(&p.env, "env-from", "", "use this release's environment variables")
	c.Flags().BoolVar(&p.activeBuild, "use-active-release-build", false, "use the active release's build")
	c.Flags().BoolVar(&p.activeEnv, "use-active-release-env", false, "use the active release's environment variables")
	return c
}

// combine looks up the build and the environment for a new release.
func (s CLI) combine(ctx context.Context, c shell.Call, p releaseSources) (change client.EnvChange, err error) {
	if p.activeBuild || p.activeEnv {
		info, err := c.Rack.App(ctx, c.App)
		if err != nil {
			return change, err
		}
		if info.Release == "" {
			return change, api.Errorf(api.CodeConflict, "app %q has no active release; promote one: slipway promote -a %s", c.App,
				c.App)
		}
		if p.activeBuild {
			p.build = string(info.Release)
		}
		if p.activeEnv {
			p.env = string(info.Release)
		}
	}
	if p.build != "" {
		r, err := c.Rack.Release(ctx, c.App, p.build)
		if err != nil {
			return change, err
		}
		change.Build = r.Build
		if r.Build == "" {
			return change, api.Errorf(api.CodeConflict, "release %s of app %q has no build", r.ID, c.App)
		}
	}
	if p.env != "" {
		change.Set, _, err = c.Rack.Env(ctx, c.App, p.env)
		change.Replace = true
	}
	return change, err
}
