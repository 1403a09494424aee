package sim

import (
	"testing"
	"time"
)

// TestTwoCandidatesGiveOneLeader: both followers stand in the same term, which random faults seldom bring about.
func TestTwoCandidatesGiveOneLeader(t *testing.T) {
	w := NewCluster(1, 3, 1)
	w.Run(time.Minute)
	old := w.Leader()
	term := old.term + 1
	for _, s := range w.servers {
		if s != old {
			s.campaign()
		}
	}
	w.Run(time.Second)
	if w.leaders[term] == "" || len(w.Broken()) > 0 {
		t.Errorf("%q leads in term %d; broken: %q\n%s", w.leaders[term], term, w.Broken(), w.Trace())
	}
}

// Random faults seldom restart a server between two requests for its vote.
func TestAVoteSurvivesARestart(t *testing.T) {
	w := NewCluster(1, 3, 1)
	w.Run(time.Minute)
	voter, first, second := w.servers[0], w.servers[1], w.servers[2]
	term := voter.term + 1
	index, lastTerm := voter.last()
	voter.askedToVote(first, term, index, lastTerm)
	voter.crash()
	voter.restart()
	voter.askedToVote(second, term, index, lastTerm)
	if voter.vote != first.name {
		t.Errorf("%s voted for %s, and after a restart for %q", voter.name, first.name, voter.vote)
	}
}
