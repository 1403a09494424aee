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
