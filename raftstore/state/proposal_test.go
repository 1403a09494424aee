package state

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// Apply holds the gates by itself, whatever a server has seen before it proposes.
func TestApplyHoldsTheGates(t *testing.T) {
	s := New()
	apply := func(actor string, cmd Command, refusal string) {
		t.Helper()
		r := s.Apply(s.View().Index()+1, Entry{At: time.Unix(1000, 0).UTC(), Actor: actor, Command: cmd})
		if (r.Err == nil) != (refusal == "") || r.Err != nil && !strings.Contains(r.Err.Message, refusal) {
			t.Fatalf("%T: %v, want %q", cmd, r.Err, refusal)
		}
	}
	key := ProposalKey{App: "shop", ID: "P1"}
	deploy := CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}}
	carry := CarryOut{Proposal: key, Deployment: &deploy}
	apply("ann", CreateApp{App: api.App{Name: "shop"}}, "")
	apply("ann", CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "web"}}}}, "")
	apply("ann", SetPipeline{App: "shop", Pipeline: api.Pipeline{Approval: true}}, "")
	apply("ann", deploy, "has gates")
	apply("ann", ExpireApp{App: "shop", At: time.Unix(2000, 0)}, "has gates")
	apply("ann", CreateProposal{Proposal: Proposal{Basis: ProposalBasis{Newest: "R1"}, Proposal: api.Proposal{
		ID: "P1", App: "shop", Authors: []string{"ann", "issuer#7"}, Change: api.ProposedChange{Kind: api.ProposeRelease},
	}}}, "")
	apply("ann", carry, "second person")
	apply("Ann", ApproveProposal{Proposal: key}, "has a part")
	apply("renamed", ApproveProposal{Proposal: key, Names: []string{"issuer#7"}}, "has a part")
	apply("bob", ApproveProposal{Proposal: key, Names: []string{"issuer#8"}}, "")
	apply("bob", FreezeApp{App: "shop"}, "")
	apply("ann", carry, "frozen")
	apply("bob", FreezeApp{App: "shop", Over: true}, "")

	var err error
	if s, err = Decode(bytes.NewReader(bytesOf(t, s))); err != nil || len(s.View().waitingOf("shop")) != 1 {
		t.Fatalf("no proposal waits after a snapshot: %v", err)
	}
	apply("ann", carry, "")
	deploy.Deployment.ID = "D2" // of the next leader
	apply("ann", carry, "has ended as done")
}
