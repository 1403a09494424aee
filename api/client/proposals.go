package client

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// Pipelines lists the pipeline of an app if it has one; "" lists those of all apps.
func (c *Client) Pipelines(ctx context.Context, app api.AppName) ([]api.AppPipeline, error) {
	return many[api.AppPipeline](c.rpc.ListPipelines(ctx, &pb.AppRequest{App: string(app)}))
}

// SetPipeline replaces the pipeline of an app; an empty one removes it. The proposals that wait become stale.
func (c *Client) SetPipeline(ctx context.Context, app api.AppName, p api.Pipeline) error {
	return done(c.rpc.SetPipeline(ctx,
		&pb.SetPipelineRequest{App: string(app), Pipeline: pb.Marshal(p), RequestId: requestID()}))
}

// Freeze holds back the deployments of an app for some time; 0 is until Unfreeze.
func (c *Client) Freeze(ctx context.Context, app api.AppName, length time.Duration) error {
	return done(c.rpc.FreezeApp(ctx,
		&pb.FreezeAppRequest{App: string(app), Length: int64(length), RequestId: requestID()}))
}

// Unfreeze ends a freeze.
func (c *Client) Unfreeze(ctx context.Context, app api.AppName) error {
	return done(c.rpc.FreezeApp(ctx, &pb.FreezeAppRequest{App: string(app), Over: true, RequestId: requestID()}))
}

// PromoteFrom proposes to deploy the images that another app runs; "" is the one that the pipeline names. The proposal
// waits only for the gates of the app.
func (c *Client) PromoteFrom(ctx context.Context, app, from api.AppName, rehearse bool) (api.Proposal, error) {
	change := api.ProposedChange{Kind: api.ProposePromotion, From: from, Rehearse: rehearse}
	return one[api.Proposal](c.rpc.PromoteFrom(ctx,
		&pb.ProposeRequest{App: string(app), Change: pb.Marshal(change), RequestId: requestID()}))
}

// Propose stores a change that acts when a person has approved it, and the other gates of the app are open.
func (c *Client) Propose(ctx context.Context, app api.AppName, change api.ProposedChange) (api.Proposal, error) {
	return one[api.Proposal](c.rpc.Propose(ctx,
		&pb.ProposeRequest{App: string(app), Change: pb.Marshal(change), RequestId: requestID()}))
}

// Proposals lists the proposals of an app, newest first, without their differences; "" lists those of all apps.
func (c *Client) Proposals(ctx context.Context, app api.AppName) ([]api.Proposal, error) {
	return many[api.Proposal](c.rpc.ListProposals(ctx, &pb.AppRequest{App: string(app)}))
}

// Proposal describes a proposal. With reveal, its change has the values that it sets, while it waits.
func (c *Client) Proposal(ctx context.Context, app api.AppName, id api.ProposalID, reveal bool) (api.Proposal, error) {
	return one[api.Proposal](c.rpc.GetProposal(ctx,
		&pb.GetProposalRequest{App: string(app), Id: string(id), Reveal: reveal}))
}

// Approve approves a proposal of somebody else.
func (c *Client) Approve(ctx context.Context, app api.AppName, id api.ProposalID) (api.Proposal, error) {
	return one[api.Proposal](c.rpc.ApproveProposal(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()}))
}

// Reject ends a proposal without its change.
func (c *Client) Reject(ctx context.Context, app api.AppName, id api.ProposalID) (api.Proposal, error) {
	return one[api.Proposal](c.rpc.RejectProposal(ctx,
		&pb.ObjectRequest{App: string(app), Id: string(id), RequestId: requestID()}))
}
