package console

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
)

// showProposals shows the gates of an app, and lists its proposals.
func showProposals(l *call) (*page, error) {
	proposals, err := l.rack.Proposals(l, l.app())
	pipelines, err2 := l.rack.Pipelines(l, l.app())
	return &page{Title: l.title("Proposals"), Tab: "proposals", Parts: []part{{ID: "proposals",
		Data: map[string]any{"App": l.app(), "Proposals": proposals, "Pipelines": pipelines, "Deploys": l.deploys()}}},
	}, firstError(err, err2)
}

// showProposal shows a proposal with its gates, its difference and its what-if.
func showProposal(l *call) (*page, error) {
	p, err := l.rack.Proposal(l, l.app(), api.ProposalID(l.r.PathValue("id")), false)
	if err != nil {
		return nil, err
	}
	data := map[string]any{"App": l.app(), "Proposal": p, "Diff": p.Diff, "Hidden": p.Private && !l.deploys(),
		"Decides": l.deploys() && p.Status == api.ProposalWaiting, "Approves": p.Closed(api.GateApproval)}
	data["Plan"] = showPlan(p.Plan, nil)
	if p.Diff != nil {
		data["Lines"] = diffLines(p.Diff.Manifest)
	}
	return &page{Title: "Proposal " + string(p.ID), Tab: "proposals", Parts: []part{{ID: "proposal", Data: data}}}, nil
}

// proposalForm returns a proposal with the values that it sets, and the start of a form about it.
func (l *call) proposalForm(verb, label string) (api.Proposal, *form, error) {
	p, err := l.rack.Proposal(l, l.app(), api.ProposalID(l.field("proposal")), true)
	return p, &form{Title: fmt.Sprintf("%s: %s", label, p.Summary), Label: label, Tab: "proposals",
		Back: l.at("proposals/" + string(p.ID)), Command: l.command("pipeline proposals %s %s", verb, p.ID)}, err
}

func askApprove(l *call) (*form, error) {
	p, f, err := l.proposalForm("approve", "Approve")
	if err != nil {
		return nil, err
	}
	f.Says, f.Warnings = fmt.Sprintf("The change proposed by %s is applied as soon as it has passed all its other gates.",
		p.Author), p.Warnings
	for _, name := range slices.Sorted(maps.Keys(p.Change.Set)) {
		f.Items = append(f.Items, item{Word: "set", Name: name, Says: p.Change.Set[name]})
	}
	if p.Plan.Destructive() {
		plan := showPlan(p.Plan, nil)
		f.Items = append(f.Items, plan.Items...)
		f.Warnings = append(f.Warnings, plan.Warnings...)
		f.Danger = true
	}
	if p.Change.Kind == api.ProposeRestore {
		f.Confirm, f.Danger = string(l.app()), true
	}
	f.do = func() (outcome, error) {
		_, err := l.rack.Approve(l, l.app(), p.ID)
		return said("Approved.", err)
	}
	return f, nil
}

func askReject(l *call) (*form, error) {
	p, f, err := l.proposalForm("reject", "Reject")
	if err != nil {
		return nil, err
	}
	f.Says = "The proposal is closed, and its change is not applied."
	if p.Change.Kind == api.ProposeRelease && p.Diff != nil && len(p.Diff.Env) > 0 {
		f.Warnings = []string{"The proposed environment variables stay in the newest release, so the next deployment will " +
			"include them."}
	}
	f.do = func() (outcome, error) {
		_, err := l.rack.Reject(l, l.app(), p.ID)
		return said("Rejected.", err)
	}
	return f, nil
}

func askPromoteFrom(l *call) (*form, error) {
	return &form{Title: "Promote to " + string(l.app()), Label: "Promote", Back: l.at("proposals"), Tab: "proposals",
		Says: "This takes the images from the previous app in the pipeline and deploys them with this app's " +
			"environment variables, once the change has passed this app's gates.",
		Command: "slipway pipeline workflows run " + string(l.app()),
		do: func() (outcome, error) {
			p, err := l.rack.PromoteFrom(l, l.app(), "", false)
			return outcome{To: l.at("proposals/" + string(p.ID))}, err
		},
	}, nil
}
