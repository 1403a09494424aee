package state

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
)

// TestARevertGoesToTheNewestStandby: its process goes on, and nothing else is deleted.
func TestARevertGoesToTheNewestStandby(t *testing.T) {
	s := durable(t)
	revert := RevertVolume{App: "shop", Volume: s.record(database).ID, Generation: 3}
	process := s.record(database).Standby(3).Process
	s.must(NoteStandby{Database: s.database(), Standby: 3, Problem: api.ProblemNewest})
	const advice = "slipway rack upgrade --finish; then: slipway backups undo db --generation 3 -a shop"
	if info := s.View().CopiesOf(s.record(database)); info.Safe || !strings.HasSuffix(info.Why, advice) {
		t.Errorf("the copies are %+v", info)
	}
	s.refuses(revert, "no older generation 3")

	s.must(RaiseFormat{To: formatForgotten})
	s.refuses(RevertVolume{App: "shop", Volume: revert.Volume, Generation: 2}, "no older generation 2")
	s.must(revert)
	r := s.record(database)
	if r.Current.Number != 3 || r.Replication.Primary != process || r.Replication.Safe || s.View().ForgottenOf(r) != nil {
		t.Errorf("the record is %+v, with %+v", r, r.Replication)
	}
	if len(r.Older) != 2 || r.Replaced().Number != 1 ||
		slices.ContainsFunc(r.Older, func(g api.Generation) bool { return g.Unfinished || !g.Until.After(s.now) }) {
		t.Errorf("kept are %+v", r.Older)
	}
	for p := range s.View().LiveOf(database) {
		if runs := p.Desired == api.DesiredRun; runs != (p.ID == process) || runs != (p.Kind == api.KindService) {
			t.Errorf("%s is a %s, and is to %s", p.ID, p.Kind, p.Desired)
		}
	}
}

func TestTheAdviceForALostPrimaryKeepsTheNewestData(t *testing.T) {
	s := durable(t)
	s.must(RaiseFormat{To: formatForgotten}, SetNodeStatus{Node: "n1", Status: api.NodeDown})
	s.must(BeginSwitch{Database: s.database()})
	s.must(NoteStandby{Database: s.database(), Standby: 2, Problem: api.ProblemNewest})
	want := []string{"slipway backups undo db --generation 2 -a shop"}
	if loss := s.View().LossOf(s.record(database)); !slices.Equal(loss.Next, want) {
		t.Errorf("the advice is %q", loss.Next)
	}
	s.must(RevertVolume{App: "shop", Volume: s.record(database).ID, Generation: 2})
	if r := s.record(database); r.Switching() || s.View().LossOf(r) != nil {
		t.Errorf("the record is %+v", r)
	}
}
