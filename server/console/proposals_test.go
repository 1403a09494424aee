package console

import (
	"context"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) proposal() api.Proposal {
	return api.Proposal{ID: "P1", App: "shop", Summary: "change the variables LOG", Author: "agent", Reason: "<b>why</b>",
		Created: f.ago(time.Hour), Status: api.ProposalWaiting, Change: api.ProposedChange{Kind: api.ProposeVariables},
		Gates:  []api.Gate{{Name: api.GateApproval, Text: "a second person must approve it"}},
		Diff:   &api.ReleaseDiff{Env: []api.ValueDiff{{Name: "LOG", Change: "add"}}},
		WhatIf: &api.WhatIf{Services: []api.WhatIfService{{App: "shop", Service: "web", Missing: 2}}}}
}

func (f *fakeRack) ListPipelines(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.AppPipeline{{App: "shop", Pipeline: api.Pipeline{From: "staging", Wait: time.Hour, Approval: true,
		Freeze: &api.Freeze{Author: "ann"}}}}), nil
}

func (f *fakeRack) ListProposals(context.Context, *pb.AppRequest) (*pb.Documents, error) {
	return pb.Docs([]api.Proposal{f.proposal()}), nil
}

func (f *fakeRack) GetProposal(context.Context, *pb.GetProposalRequest) (*pb.Document, error) {
	return pb.Doc(f.proposal()), nil
}

func TestAProposalShowsWhatItChanges(t *testing.T) {
	u, _ := newUser(t)
	page := u.get("apps/shop/proposals/P1").Body.String()
	for _, want := range []string{"&lt;b&gt;why", "<code>LOG</code>", "2 missing", "approve?proposal=P1"} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %q:\n%s", want, page)
		}
	}
}
