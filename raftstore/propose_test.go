package raftstore

import (
	"fmt"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"slipway/e2e/virtual"
)

// TestCloseAmidProposalsLeavesNoGoroutine: a test in virtual time fails if one still waits at its end.
func TestCloseAmidProposalsLeavesNoGoroutine(t *testing.T) {
	for range 100 {
		virtual.Test(t, func(t *testing.T) {
			addr, transport := raft.NewInmemTransport("s1.test:1")
			s, err := Open(Config{Dir: t.TempDir(), ID: "s1", Addr: string(addr), Transport: transport, Bootstrap: true,
				Tune: fast, sealCost: cheap})
			if err != nil {
				t.Fatal(err)
			}
			wait(t, "leadership", s.IsLeader)
			var writers sync.WaitGroup
			for w := range 8 {
				writers.Go(func() {
					for i := range 3 {
						if _, err := s.Propose(t.Context(), createApp(fmt.Sprintf("app-%d-%d", w, i))); err != nil {
							break // another writer has closed it
						}
					}
					if err := s.Close(); err != nil {
						t.Error(err)
					}
				})
			}
			writers.Wait()
		})
	}
}
