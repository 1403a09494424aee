package commands

import (
	"context"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// followRebuild shows the progress of the build that a proposal has started. It returns an error if that fails.
func (s CLI) followRebuild(ctx context.Context, rack *client.Client, p *api.Proposal) error {
	b, err := rack.Build(ctx, p.App, string(p.Rebuild))
	if err != nil {
		return err
	}
	s.Say("Building again, because build arguments differ (%s).", shell.OneLine(b.Description))
	if s.brief() {
		return s.watchBriefly(ctx, rack, p.App, &b)
	}
	return s.watchBuild(ctx, rack, p.App, &b, func(l api.LogLine) { s.Say("%s", shell.Clean(l.Text)) })
}

// leaveRebuild ends a command that does not wait, while the rack builds the images of a proposal again.
func (s CLI) leaveRebuild(p *api.Proposal, flags PromoteFlags) error {
	if flags.id {
		return s.Println(string(p.Change.Release))
	}
	return s.Print(p, func() error {
		return s.Println("The rack builds the images again, and then deploys them. Follow it with: " +
			"slipway deploy --attach -a " + string(p.App))
	})
}

// attachRebuild follows the proposal of an app that waits only for its rebuild, and reports whether there is one.
func (s CLI) attachRebuild(ctx context.Context, rack *client.Client, app api.AppName, p PromoteFlags) (bool, error) {
	all, err := rack.Proposals(ctx, app)
	for i := range all {
		if id := api.Rebuilding(all[i].Unfinished()); id != "" {
			return true, s.followProposal(ctx, rack, app, id, p)
		}
	}
	return false, err
}
