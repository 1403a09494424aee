package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) proposeUpdateCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "update", Short: "Try the newest images on a copy of the data, and propose them",
		Long: "Look up the tags of the app's images. If one has a new image, start it in a clone that has the data and\n" +
			"reaches nothing, load its pages, and try the old image again. If that works, a proposal waits for your\n" +
			"approval, which makes a backup and deploys. With `updates: true`, the rack does this each night.",
		Example: "  slipway propose update", Run: func(ctx context.Context, _ []string) error { return s.proposeUpdate(ctx) },
	})
}

// proposeUpdate begins an update, and waits for the result of its trial.
func (s CLI) proposeUpdate(ctx context.Context) error {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return err
	}
	p, err := rack.Propose(ctx, app, api.ProposedChange{Kind: api.ProposeUpdate})
	if err != nil {
		return err
	}
	id, said := p.ID, ""
	work := proposalWork(app, "trial", id)
	err = s.Await(ctx, work, proposalPoll, func() (_ bool, err error) {
		if p, err = rack.Proposal(ctx, app, id, false); err != nil || !p.Closed(api.GateTrial) {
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
		return s.Print(p, func() error { return s.Println(fmt.Sprintf("%s runs the newest images.", app)) })
	case p.Status != api.ProposalWaiting && p.Status != api.ProposalDone:
		return p.Unfinished()
	}
	return s.Print(p, func() error { return s.printProposal(&p) })
}
