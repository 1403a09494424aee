package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// PromoteFlags has the flags of commands that promote a release.
type PromoteFlags struct {
	Wait         bool
	id           bool // print only the ID of the release
	notesPrinted bool // the notes of the release were already printed
	Continue     bool // do not promote, but let a canary go on
	rehearse     bool
	back         bool // it is a rollback
}

// rehearseUsage and rehearseHelp describe the flag --rehearse.
const (
	rehearseUsage = "first run the before-promote hook on a copy of the databases"
	rehearseHelp  = "With --rehearse, the before-promote hook (typically your migrations) first runs\n" +
		"against a copy of the databases. You see how long it took, its longest lock,\n" +
		"and whether the old release stayed healthy. If the hook fails on the copy,\n" +
		"nothing is deployed. If the old release fails, the deployment needs --yes."
)

func (s CLI) promoteCommand() *cobra.Command {
	c := s.newPromoteCommand()
	c.Example = "  slipway promote\n  slipway promote --from staging -a production"
	return c
}

// newPromoteCommand returns the command for `promote` and `releases promote`.
func (s CLI) newPromoteCommand() *cobra.Command {
	p, from := PromoteFlags{}, ""
	c := s.NewCommand(shell.Command{
		Use: "promote [RELEASE]", Names: shell.ReleaseNames, Short: "Deploy an existing release",
		Long: "Deploy a release that already exists, such as one created by\n" +
			"`slipway builds create` or `slipway env set`. The default is the newest release.\n" +
			"You cannot promote a release that is older than the active one; use\n" +
			"`slipway rollback` instead.\n\n" +
			"With --from, the command deploys the images that another app is running, such\n" +
			"as your staging app, with this app's environment variables.\n\n" +
			"If a variable that the Dockerfile reads with ARG differs from the value in the\n" +
			"images, the rack first rebuilds them from the same source and base images.\n\n" +
			"If the app has gates that are not yet satisfied (see `slipway pipeline`), the\n" +
			"deployment waits as a proposal and the command exits with code 3. With the\n" +
			"proposer role, --from always creates a proposal that waits for approval.\n\n" +
			"During a canary deployment, --continue skips the remaining wait and moves the\n" +
			"next share of clients to the new release.",
		Example: "  slipway promote RABCDEFGHIJ\n  slipway promote --continue", Args: shell.Between(0, 1),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			if p.Continue && p.rehearse {
				return shell.Usage("--continue starts no deployment, so there is none to rehearse")
			}
			if from != "" && (p.Continue || len(c.Args) > 0) {
				return shell.Usage("--from promotes what the other app runs, so it takes no release and no --continue")
			}
			if from != "" {
				return s.promoteFrom(ctx, c.Rack, c.App, api.AppName(from), p)
			}
			if p.Continue {
				return s.continueCanary(ctx, c.Rack, c.App, c.Args, p)
			}
			return s.promote(ctx, c.Rack, c.App, shell.First(c.Args), p)
		}),
	})
	c.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait for the deployment to finish")
	c.Flags().StringVar(&from, "from", "", "deploy the images that this other app is running")
	c.Flags().BoolVar(&p.Continue, "continue", false, "advance the current canary deployment to its next step")
	c.Flags().BoolVar(&p.rehearse, "rehearse", false, rehearseUsage)
	s.addYesFlag(c)
	return c
}

// promote deploys a release; "" is the newest.
func (s CLI) promote(ctx context.Context, rack *client.Client, app api.AppName, release string, p PromoteFlags) error {
	what := release
	if what == "" {
		what = "newest release"
	}
	promote := rack.Promote
	if p.rehearse {
		promote = rack.PromoteRehearsed
	}
	var d api.Deployment
	var rebuilding api.ProposalID
	err := s.detail("Promoting "+what, func() (_ string, err error) {
		err = s.withConsent(ctx, func(ctx context.Context) (err error) {
			d, err = promote(ctx, app, release)
			return err
		})
		if rebuilding = api.Rebuilding(err); rebuilding != "" {
			return string(rebuilding), nil
		}
		return string(d.ID), err
	})
	if err != nil {
		return err
	}
	if rebuilding != "" {
		return s.followProposal(ctx, rack, app, rebuilding, p)
	}
	return s.afterPromotion(ctx, rack, app, d, p)
}

// promoteFrom deploys the images of another app; "" is the one that the pipeline names.
func (s CLI) promoteFrom(ctx context.Context, rack *client.Client, app, from api.AppName, p PromoteFlags) error {
	var made api.Proposal
	err := s.detail("Proposing the promotion to "+string(app), func() (_ string, err error) {
		err = s.withConsent(ctx, func(ctx context.Context) (err error) {
			made, err = rack.PromoteFrom(ctx, app, from, p.rehearse)
			return err
		})
		if api.CodeOf(err) == api.CodeDenied { // a proposer may still ask for approval
			change := api.ProposedChange{Kind: api.ProposePromotion, From: from, Rehearse: p.rehearse}
			if asked, refused := rack.Propose(ctx, app, change); api.CodeOf(refused) != api.CodeDenied {
				made, err = asked, refused
			}
		}
		return string(made.ID), err
	})
	if err != nil {
		return err
	}
	s.warnOfProposal(&made)
	return s.followProposal(ctx, rack, app, made.ID, p)
}

// afterPromotion prints the plan, the notes of the release and the variables that change. Then it follows the
// deployment, or says how to.
func (s CLI) afterPromotion(
	ctx context.Context, rack *client.Client, app api.AppName, d api.Deployment, p PromoteFlags,
) error {
	if !p.Continue { // the canary's plan was printed when its deployment began
		s.sayPlan(d.Plan, s.nameRelease(ctx, rack, app, d.Release))
	}
	if !p.notesPrinted {
		var r api.ReleaseInfo
		err := s.Retry(ctx, true, func(func()) (err error) {
			r, err = rack.Release(ctx, app, string(d.Release))
			return err
		})
		if err != nil {
			return err
		}
		for _, note := range r.Notes {
			s.Say("note: %s", shell.Clean(note))
		}
	}
	s.sayVariables(ctx, rack, &d, p.back)
	if p.Wait {
		last, err := s.showProgress(ctx, rack, app, string(d.ID), false)
		if err != nil {
			return err
		}
		return s.reportDeployment(ctx, rack, last, p.id)
	}
	if p.id {
		return s.Println(string(d.Release))
	}
	return s.Print(d, func() error {
		return s.Println(fmt.Sprintf("Follow it with: slipway deploy --attach -a %s", app))
	})
}
