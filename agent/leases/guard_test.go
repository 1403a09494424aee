package leases

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/virtual"
	"slipway/internal/lease"
)

// leader grants a lease to pone and exempts pfree, unless it is stingy.
type leader struct {
	pb.AgentsClient
	delay  time.Duration
	stingy bool
}

func (l leader) RenewLease(context.Context, *pb.RenewLeaseRequest, ...grpc.CallOption) (*pb.RenewLeaseReply, error) {
	time.Sleep(l.delay) // virtual time
	if l.stingy {
		return &pb.RenewLeaseReply{}, nil
	}
	return &pb.RenewLeaseReply{DurationMs: lease.Duration.Milliseconds(), Leased: []string{"pone"},
		Exempt: []string{"pfree"}}, nil
}

func withBook(t *testing.T, test func(t *testing.T, b *Book, renew func(leader))) {
	dir := t.TempDir()
	virtual.Test(t, func(t *testing.T) {
		boot := time.Now()
		b := &Book{Dir: dir, Clock: func() time.Duration { return time.Since(boot) }}
		test(t, b, func(l leader) {
			if err := b.Renew(t.Context(), l, []api.ProcessID{"pone", "pfree"}); err != nil {
				t.Error(err)
			}
		})
	})
}

func TestALeaseCountsFromItsRequestAndExpiresForGood(t *testing.T) {
	withBook(t, func(t *testing.T, b *Book, renew func(leader)) {
		renew(leader{delay: 4 * time.Second})
		renew(leader{stingy: true})
		if _, exempt := b.Term("pfree"); exempt || b.Left()["pone"] != 56*time.Second {
			t.Errorf("left: %v; still exempt: %v", b.Left(), exempt)
		}
		err := b.Surrender("pone")
		renew(leader{})
		if err != nil || b.Left()["pone"] > 0 {
			t.Errorf("after the end: %v, %v", b.Left(), err)
		}
	})
}

// TestTheGuardNeedsNoAgent: it renews for as long as the leader agrees, then stops the process, and then ends.
func TestTheGuardNeedsNoAgent(t *testing.T) {
	withBook(t, func(t *testing.T, b *Book, renew func(leader)) {
		renew(leader{})
		if err := b.SetStopSignal("pone", syscall.SIGQUIT); err != nil {
			t.Fatal(err)
		}
		var got []string
		g := &Guard{Book: b, Log: slog.New(slog.DiscardHandler), Signal: func(id api.ProcessID, sig syscall.Signal) error {
			if len(got) == 2 {
				return api.Errorf(api.CodeNotFound, "gone")
			}
			got = append(got, fmt.Sprintf("%s %s %s", id, sig, b.Clock()))
			return nil
		}}
		go g.Cover(t.Context(), func(context.Context, []api.ProcessID) error {
			renew(leader{stingy: b.Clock() > 5*time.Minute})
			return nil
		})
		g.Enforce(t.Context())
		if want := []string{"pone quit 6m0s", "pone killed 6m9.5s"}; !slices.Equal(got, want) {
			t.Errorf("sent %q, want %q", got, want)
		}
	})
}
