package bubble

import (
	"fmt"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// removeDatabase deploys the shop without its database.
func (s *ledgerApp) removeDatabase() {
	s.t.Helper()
	s.accepting(func() {
		s.deployImages("shop", bare(1, "  uploads: {image: uploads, volumes: [files:/files]}\n"), "web", "uploads")
	})
}

func (s *ledgerApp) databaseEnds() {
	s.t.Helper()
	s.await("end of the database", time.Minute, func() bool { return len(s.live("shop")) == 2 })
}

func TestARemovedDatabaseRunsUntilItsJobsEnd(t *testing.T) {
	for _, copies := range []int{1, 3} {
		t.Run(fmt.Sprint(copies), func(t *testing.T) {
			withLedger(t, copies, func(s *ledgerApp) {
				first, err := s.RunJob(s.ctx, "shop", api.JobRequest{Name: "fill", Tasks: 12, Parallel: 1, Tries: 1})
				s.must(nil, err)
				second, err := s.RunJob(s.ctx, "shop", api.JobRequest{Name: "fill", After: first.ID, Tries: 1})
				s.must(nil, err)
				s.removeDatabase()
				deployed := time.Now()
				s.restartServer()
				for _, id := range []api.JobID{first.ID, second.ID} {
					if j, _ := s.jobEnds(id, api.JobSucceeded); !j.Ended.After(deployed) {
						t.Errorf("the deployment has waited for job %s", id)
					}
				}
				s.databaseEnds()
			})
		})
	}
}

func TestARemovedDatabaseRunsUntilAOneOffEnds(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		p, err := s.Run(s.ctx, "shop", client.Run{Service: "uploads", Command: []string{"write", "1m"}, Detach: true})
		s.must(nil, err)
		s.removeDatabase()
		wait(time.Minute)
		s.databaseEnds()
		if now, err := s.Process(s.ctx, "shop", p.ID); err != nil || now.Exit == nil || *now.Exit != 0 {
			t.Errorf("the one-off: %+v, %v", now, err)
		}
	})
}

func TestAJobIsNotRetriedWithoutItsDatabase(t *testing.T) {
	withLedger(t, 1, func(s *ledgerApp) {
		j, err := s.RunJob(s.ctx, "shop", api.JobRequest{Name: "long"})
		s.must(nil, err)
		cancel := func() {
			s.must(s.CancelJob(s.ctx, "shop", j.ID))
			s.jobEnds(j.ID, api.JobCancelled)
		}
		cancel()
		s.must(s.RetryJob(s.ctx, "shop", j.ID))
		cancel()
		s.removeDatabase()
		s.databaseEnds()
		s.fails(api.CodeConflict, "uses resource usual")(s.RetryJob(s.ctx, "shop", j.ID))
	})
}
