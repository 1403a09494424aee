package proposals

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// Author says who proposes a change, and why.
type Author struct {
	Name   string
	Reason string
	// OtherNames also identify the author, who may not approve the proposal under any of them.
	OtherNames []string
}

// NewProposal returns the record of a proposal, which Describe completes.
func NewProposal(id api.ProposalID, a *api.App, by Author, change api.ProposedChange) *state.Proposal {
	return &state.Proposal{Proposal: api.Proposal{
		ID: id, App: a.Name, Change: change, Author: by.Name, Reason: by.Reason,
		Authors: append([]string{by.Name}, by.OtherNames...),
	}}
}

// HoldBuild returns the command that ends a build: end with the plan of its deployment, or a command with a proposal if
// the deployment must wait for gates, for consent, or because a build argument has changed during the build.
func (rn *Runner) HoldBuild(ctx context.Context, b *api.Build, end state.EndBuild) (state.Command, error) {
	v := rn.cfg.Store.View()
	a, ok := v.App(b.App)
	if !ok || end.Deployment == nil {
		return end, nil
	}
	held, refused := v.Held(a, end.Release, rn.cfg.Now())
	if refused != nil {
		return nil, refused
	}
	rb, err := rn.findRebuild(ctx, v, a, &state.Proposal{}, b, end.Release)
	if err != nil {
		return nil, err
	}
	held = held || rb != nil
	next := rb.expected(releases.Candidate{Release: end.Release, Images: end.Images})
	plan, unconfirmed, err := releases.Review(v, rn.cfg.Releases.WithSwitches(ctx, v, next), b.Options.Consent)
	unconfirmed = unconfirmed || err != nil // the losses have changed during the build, and nobody is there to ask
	if !held && !unconfirmed {
		end.Deployment.Plan = plan
		return end, nil
	}
	p := NewProposal(api.NewIDs(rn.cfg.Rand()).Proposal(), a, Author{Name: b.Author, Reason: b.Reason},
		api.ProposedChange{Kind: api.ProposeRelease, Release: end.Release.ID, Rehearse: b.Options.Rehearse})
	if err := rn.describeOutline(v, a, p, end.Release); err != nil {
		return nil, err
	}
	rn.describeServices(v, a, p, end.Release)
	p.Plan, p.Consent, p.Unconfirmed = plan, b.Options.Consent, unconfirmed
	rb.announce(p)
	end.Deployment = nil
	return state.HoldBuild{End: end, Proposal: *p}, nil
}

// candidate returns the release that a command deploys, with the images of its new build if it has one.
func candidate(cmd *state.CarryOut, r *api.Release) releases.Candidate {
	next := releases.Candidate{Release: r, Build: cmd.Build, Back: cmd.Deployment.AtOnce}
	if cmd.Build != nil {
		next.Images = cmd.Build.Images
	}
	return next
}

// finalPlan plans the deployment of a proposal whose gates are open. An approval covers only the losses that it showed.
func finalPlan(v *state.View, p *state.Proposal, next releases.Candidate) (*api.DeploymentPlan, error) {
	consent := p.Consent
	if p.Plan != nil && p.Approver != "" {
		consent = p.Plan.Consent()
	} else if p.Trial != nil {
		consent = api.ConsentHold
	}
	plan, unconfirmed, err := releases.Review(v, next, consent)
	if unconfirmed || err != nil {
		return nil, api.Errorf(api.CodeConflict, "its deployment now %s, which nobody has confirmed; deploy or propose it again",
			plan.Losses())
	}
	if p.Consent == api.ConsentAll { // an approval does not take back what the author has accepted
		releases.AcceptAll(v, plan)
	}
	return plan, nil
}
