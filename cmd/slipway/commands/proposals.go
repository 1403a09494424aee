package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) proposalsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "proposals", Short: "List, approve and reject proposals", Run: s.OnRack(s.listProposals),
		Long: "List the proposals: changes that are waiting for an approval or another gate.\n" +
			"Recently closed proposals are listed too.",
		Example: "  slipway pipeline proposals\n  slipway pipeline proposals info PABCDEFGHIJ\n" +
			"  slipway pipeline proposals approve PABCDEFGHIJ",
	})
	reveal, flags := false, PromoteFlags{}
	info := s.proposalCommand("info", "Show a proposal",
		"Show a proposal's gates, deployment plan, diff and what-if analysis.",
		func(ctx context.Context, rack *client.Client, app api.AppName, id api.ProposalID) error {
			p, err := rack.Proposal(ctx, app, id, reveal)
			if err != nil {
				return err
			}
			return s.Print(p, func() error { return s.printProposal(&p) })
		})
	info.Flags().BoolVar(&reveal, "reveal", false, "show the values that the proposal sets")
	approve := s.proposalCommand("approve", "Approve a proposal",
		"Approve someone else's proposal, and follow the change as it is applied. If the\n"+
			"proposal is stale or is still waiting for another gate, the command exits with\n"+
			"code 3.",
		func(ctx context.Context, rack *client.Client, app api.AppName, id api.ProposalID) error {
			var p api.Proposal
			err := s.Step("Approving "+string(id), func() (_ string, err error) {
				p, err = rack.Approve(ctx, app, id)
				return shell.OneLine(p.Summary), err
			})
			if err != nil {
				return err
			}
			s.warnOfProposal(&p)
			if !flags.Wait {
				return s.Print(p, shell.Nothing)
			}
			return s.followProposal(ctx, rack, app, id, flags)
		})
	approve.Flags().BoolVarP(&flags.Wait, "wait", "w", true,
		"wait for the change to be applied and its deployment to finish")
	c.AddCommand(info, approve, s.proposalCommand("reject", "Reject a proposal",
		"Reject a proposal, so that its change is never applied. A token with the\n"+
			"proposer role can only withdraw its own proposals.",
		func(ctx context.Context, rack *client.Client, app api.AppName, id api.ProposalID) error {
			var p api.Proposal
			err := s.Step("Rejecting "+string(id), func() (_ string, err error) {
				p, err = rack.Reject(ctx, app, id)
				return "", err
			})
			if err != nil {
				return err
			}
			if p.Change.Kind == api.ProposeRelease && p.Diff != nil && len(p.Diff.Env) > 0 {
				s.Say("note: the newest release keeps its variables, so the next change has them too; to drop them, run: "+
					"slipway releases create-from --use-active-release-build --use-active-release-env -a %s", app)
			}
			return s.Print(p, shell.Nothing)
		}))
	return c
}

// proposalCommand returns a command for one proposal.
func (s CLI) proposalCommand(
	verb, short, long string, run func(context.Context, *client.Client, api.AppName, api.ProposalID) error,
) *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: verb + " PROPOSAL", Short: short, Long: long, Args: shell.Between(1, 1),
		Example: "  slipway pipeline proposals " + verb + " PABCDEFGHIJ",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return run(ctx, c.Rack, c.App, api.ProposalID(c.Args[0]))
		}),
	})
}

func (s CLI) listProposals(ctx context.Context, c shell.Call) error {
	app, err := s.AppOrAll(ctx)
	if err != nil {
		return err
	}
	list, err := c.Rack.Proposals(ctx, app)
	if err != nil {
		return err
	}
	return s.Print(list, func() error {
		var rows [][]string
		for _, p := range list {
			status := string(p.Status)
			if i := slices.IndexFunc(p.Gates, func(g api.Gate) bool { return !g.Open }); i >= 0 {
				status += ": " + p.Gates[i].Name
			}
			rows = append(rows, []string{string(p.ID), string(p.App), status, p.Author, s.Ago(p.Created), p.Summary})
		}
		return s.Table([]string{"ID", "APP", "STATUS", "AUTHOR", "CREATED", "CHANGE"}, rows)
	})
}

func (s CLI) printProposal(p *api.Proposal) error {
	fields := []string{"ID", string(p.ID), "Change", p.Summary, "Status", string(p.Status), "Author", p.Author}
	add := func(name, text string) {
		if text != "" {
			fields = append(fields, name, shell.OneLine(text))
		}
	}
	add("Reason", p.Reason)
	add("Approver", p.Approver)
	add("Problem", p.Problem)
	add("Cause", p.Cause)
	add("Backup", string(p.Backup))
	add("Deployment", string(p.Deployment))
	if c := p.Commits; c != nil {
		for _, one := range c.List {
			add(fmt.Sprintf("Commit %.10s", shell.OneLine(one.Hash)), strings.TrimSpace(one.Title+" ("+one.Author+")"))
		}
		if c.More > 0 {
			add("More commits", fmt.Sprint(c.More))
		}
		add("Commits", c.Problem)
		add("Compare", c.Link)
	}
	for _, g := range p.Gates {
		add("Gate "+g.Name, map[bool]string{true: "open: ", false: "closed: "}[g.Open]+g.Text)
	}
	if p.Private && p.WhatIf == nil {
		add("Note", "the manifest reads variables, so only deployers see the changes of services and the what-if")
	}
	s.warnOfProposal(p)
	err := s.PrintFields(fields...)
	if err == nil && p.Plan != nil {
		err = s.printDeploymentPlan(p.Plan)
	}
	if err == nil && p.Diff != nil {
		for i := range p.Diff.Env {
			p.Diff.Env[i].To = p.Change.Set[p.Diff.Env[i].Name]
		}
		err = s.printDiff(*p.Diff)
	}
	if err == nil && p.WhatIf != nil {
		err = s.PrintWhatIf(*p.WhatIf)
	}
	return err
}

func (s CLI) warnOfProposal(p *api.Proposal) {
	for _, warning := range p.Warnings {
		fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(warning))
	}
}

// proposalPoll is how often a client asks for a proposal that it follows.
const proposalPoll = 250 * time.Millisecond

// followProposal waits while the rack works on a proposal, and then follows its deployment. It returns an error if the
// proposal waits for a person or a time, or has ended without its change.
func (s CLI) followProposal(
	ctx context.Context, rack *client.Client, app api.AppName, id api.ProposalID, flags PromoteFlags,
) error {
	p, err := s.awaitProposal(ctx, rack, app, id, flags.Wait, "")
	if err == nil && flags.Wait && p.Rebuild != "" {
		if err = s.followRebuild(ctx, rack, &p); err == nil {
			p, err = s.awaitProposal(ctx, rack, app, id, true, p.Rebuild)
		}
	}
	if err != nil {
		return err
	}
	if api.Rebuilding(p.Unfinished()) != "" {
		return s.leaveRebuild(&p, flags)
	}
	if err := p.Unfinished(); err != nil {
		if p.Plan.Destructive() {
			s.Say("This deployment %s.", shell.OneLine(p.Plan.Losses()))
		}
		return err
	}
	if p.Deployment == "" {
		return s.Print(p, func() error { return s.Println("The rack has begun to " + shell.OneLine(p.Summary) + ".") })
	}
	d, err := rack.Deployment(ctx, app, string(p.Deployment))
	if err != nil {
		return err
	}
	return s.afterPromotion(ctx, rack, app, d, flags)
}

// awaitProposal waits until a proposal has ended, needs a person or a time, or has started another build than seen.
func (s CLI) awaitProposal(
	ctx context.Context, rack *client.Client, app api.AppName, id api.ProposalID, wait bool, seen api.BuildID,
) (p api.Proposal, err error) {
	said := ""
	err = s.Await(ctx, proposalWork(app, "proposal", id), proposalPoll, func() (_ bool, err error) {
		if p, err = rack.Proposal(ctx, app, id, false); err != nil {
			return false, err
		}
		i := slices.IndexFunc(p.Gates, func(g api.Gate) bool { return !g.Open })
		if p.Status != api.ProposalWaiting || p.Rebuild != seen || i >= 0 && (!wait || p.Closed(api.GateApproval) ||
			p.Closed(api.GateFreeze) || p.Closed(api.GateWait) || p.Closed(api.GateReceipt)) {
			return true, nil
		}
		if i >= 0 && p.Gates[i].Name != api.GateBuild && p.Gates[i].Text != said {
			said = p.Gates[i].Text
			s.Say("Waiting: %s", shell.OneLine(said))
		}
		return false, nil
	})
	return p, err
}
