package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) proposeUpdateCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "update", Short: "Test newer images on a copy of the data, and propose the update",
		Long: "Check whether the app's image tags point to newer images. If so, the rack\n" +
			"starts the new images in an isolated clone that has a copy of the data, loads\n" +
			"the clone's pages, and then tries the old images again. If all of that works,\n" +
			"it creates a proposal. Approving the proposal takes a backup and deploys the\n" +
			"update.\n\n" +
			"With `updates: true` in the manifest, the rack does this every night.",
		Example: "  slipway pipeline propose update",
		Run:     s.OnApp(s.proposeUpdate),
	})
}

// proposeUpdate begins an update, and waits for the result of its trial.
func (s CLI) proposeUpdate(ctx context.Context, c shell.Call) error {
	p, err := c.Rack.Propose(ctx, c.App, api.ProposedChange{Kind: api.ProposeUpdate})
	if err != nil {
		return err
	}
	id, said := p.ID, ""
	work := proposalWork(c.App, "trial", id)
	err = s.Await(ctx, work, proposalPoll, func() (_ bool, err error) {
		if p, err = c.Rack.Proposal(ctx, c.App, id, false); err != nil || !p.Closed(api.GateTrial) {
			return true, err
		}
		if now := p.Trial.Doing(); now != said {
			said = now
			s.Say("Waiting: %s", shell.OneLine(now))
		}
		return false, nil
	})
	switch {
	case err != nil:
		return err
	case p.Status == api.ProposalNeedless:
		return s.sayNoUpdate(ctx, c.Rack, &p)
	case p.Status != api.ProposalWaiting && p.Status != api.ProposalDone:
		return p.Unfinished()
	}
	return s.Print(p, func() error { return s.printProposal(&p) })
}

// sayNoUpdate prints the result of an update that has found no new image.
func (s CLI) sayNoUpdate(ctx context.Context, rack *client.Client, p *api.Proposal) error {
	result := fmt.Sprintf("%s runs the newest images.", p.App)
	if p.Trial != nil && p.Trial.Fetch != "" {
		fetch, err := rack.Build(ctx, p.App, string(p.Trial.Fetch))
		if err != nil || fetch.Unconfirmed {
			result = fmt.Sprintf("%s was not updated: %s.", p.App, shell.OneLine(p.Cause))
		}
	}
	return s.Print(p, func() error { return s.Println(result) })
}
