package control_test

import (
	"context"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// fullFor is a store whose disk has no room for the change of one proposal.
type fullFor struct {
	control.Store
	proposal api.ProposalID
	freed    atomic.Bool
}

// Propose implements control.Store.
func (f *fullFor) Propose(ctx context.Context, e state.Entry) (state.Result, error) {
	if cmd, ok := e.Command.(state.CarryOut); ok && cmd.Proposal.ID == f.proposal && !f.freed.Load() {
		return state.Result{}, api.Errorf(api.CodeExhausted, "the disk is full: %w", syscall.ENOSPC)
	}
	return f.Store.Propose(ctx, e)
}

// TestAProposalThatIsTriedAgainSaysWhyAndHoldsUpNoOther: it acts when the disk has room.
func TestAProposalThatIsTriedAgainSaysWhyAndHoldsUpNoOther(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := &fullFor{proposal: "P1"}
		r, s := newRacingStore(t, func(cfg *control.Config) { disk.Store, cfg.Store = cfg.Store, disk })
		r.run(api.ServiceSpec{Name: "web"}, "n1")
		r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: "D-web", Status: api.DeploySucceeded}})
		shop, _ := r.View().App("shop")
		for _, id := range []api.ProposalID{"P1", "P2"} {
			p := state.Proposal{Proposal: api.Proposal{ID: id, App: "shop", Change: api.ProposedChange{Kind: api.ProposeRestart}}}
			p.Basis = r.View().Basis(shop, &p.Change)
			r.Must(state.CreateProposal{Proposal: p})
		}
		go s.Parts().Proposals.Run(t.Context())
		later := func(id string) api.Proposal {
			t.Helper()
			time.Sleep(5 * time.Second) // virtual time
			p, err := s.GetProposal(t.Context(), &pb.GetProposalRequest{App: "shop", Id: id})
			if err != nil {
				t.Fatal(err)
			}
			return *p
		}
		if p := later("P2"); p.Status != api.ProposalDone {
			t.Errorf("the other proposal: %v", p.Unfinished())
		}
		if p := later("P1"); !p.Closed(api.GateRack) || !strings.Contains(p.Unfinished().Error(), "the disk is full") {
			t.Errorf("on a full disk: %v", p.Unfinished())
		}
		disk.freed.Store(true)
		time.Sleep(5 * time.Second) // virtual time: the tries have become rarer
		if p := later("P1"); p.Status != api.ProposalDone {
			t.Errorf("with room: %v", p.Unfinished())
		}
	})
}
