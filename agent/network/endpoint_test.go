package network

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"slipway/api"
)

// openAndClose is open for a network that ends with the test.
func openAndClose(t testing.TB) *Network {
	t.Helper()
	n := open(t, t.TempDir())
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

func mustAdd(t testing.TB, n *Network, id api.ProcessID) netip.Addr {
	t.Helper()
	e, err := n.Add(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return e.Addr
}

// TestAnAddressIsTakenUntilItsRemovalEnds: a process that got it earlier would be announced as gone.
func TestAnAddressIsTakenUntilItsRemovalEnds(t *testing.T) {
	n := openAndClose(t)
	mustAdd(t, n, "pold")
	addr, err := n.beginRemoval(t.Context(), "pold")
	if err == nil {
		err = n.disconnect("pold", addr)
	}
	if err != nil {
		t.Fatal(err)
	}
	if n.last = addr.Prev(); mustAdd(t, n, "pearly") == addr {
		t.Errorf("%s is given away during its removal", addr)
	}
	if err := n.Remove(t.Context(), "pold"); err != nil {
		t.Fatal(err)
	}
	if n.last = addr.Prev(); mustAdd(t, n, "plate") != addr {
		t.Errorf("%s is not free after its removal", addr)
	}
}

// BenchmarkAddDuringRemovals measures how long a new process waits for its network while 100 others lose theirs.
func BenchmarkAddDuringRemovals(b *testing.B) {
	n := openAndClose(b)
	var adding, removing time.Duration
	for round := 0; b.Loop(); round++ {
		var removals sync.WaitGroup
		begin, removed := make(chan struct{}), make(chan struct{}, 100)
		for i := range cap(removed) {
			id := api.ProcessID(fmt.Sprint("pold", i))
			mustAdd(b, n, id)
			removals.Go(func() {
				<-begin
				if err := n.Remove(b.Context(), id); err != nil {
					b.Error(err)
				}
				removed <- struct{}{}
			})
		}
		began := time.Now()
		close(begin)
		<-removed
		asked := time.Now()
		mustAdd(b, n, api.ProcessID(fmt.Sprint("pnew", round)))
		adding += time.Since(asked)
		removals.Wait()
		removing += time.Since(began)
	}
	b.ReportMetric(float64(adding.Milliseconds())/float64(b.N), "ms/add")
	b.ReportMetric(float64(removing.Milliseconds())/float64(b.N), "ms/removals")
}
