package state

import (
	"fmt"
	"slices"
	"testing"

	"slipway/api"
)

func (s *shop) database() Database { return DatabaseOf(s.record(database)) }

// durable returns a shop whose database is on n1, with the standbys 2 and 3 on n2 and n3.
func durable(t *testing.T) *shop {
	s := newShop(t, formatVolumes)
	s.must(SetWant{Key: database, Want: []api.Want{{Release: "R1", Count: 1}}})
	s.serve(s.start(database, 1, "n1"))
	for _, number := range []int32{2, 3} {
		s.must(AddStandby{Database: s.database(), Node: api.NodeID(fmt.Sprint("n", number)), Suffix: fmt.Sprint(number)})
		s.startStandby(number)
		s.must(SetStandby{Database: s.database(), Standby: number, Status: api.StandbySync})
	}
	s.must(ConfirmStandbys{s.database()})
	return s
}

func (s *shop) serve(id api.ProcessID) {
	s.report(id, api.ProcessStatus{State: api.StateRunning, Started: s.now, Health: api.HealthHealthy, Addr: "10.88.0.2"})
}

func (s *shop) startStandby(number int32) {
	s.t.Helper()
	s.made++
	id := api.ProcessID(fmt.Sprint("s", s.made))
	s.must(StartStandby{Database: s.database(), Standby: number, Process: id, Release: "R1"})
	s.serve(id)
}

func TestAFailoverNeedsEveryStandbyThatCounts(t *testing.T) {
	s := durable(t)
	stale := s.database()
	s.must(SetStandby{Database: stale, Standby: 3, Status: api.StandbyLeaving})
	s.refuses(ConfirmStandbys{stale}, "have changed meanwhile")
	s.refuses(DropStandby{Database: s.database(), Standby: 3}, "no standby 3 that can be deleted")
	s.refuses(SetStandby{Database: s.database(), Standby: 3, Status: api.StandbyCloning}, "can become cloning")
	s.must(SetNodeStatus{Node: "n3", Status: api.NodeDown})
	s.refuses(BeginSwitch{Database: s.database()}, "waits for the standby on node host-n3")
	s.must(SetNodeStatus{Node: "n3", Status: api.NodeReady})
	s.startStandby(3)

	s.must(BeginSwitch{Database: s.database()})
	_, plan := s.plan(database, 1, "n1")
	s.refuses(plan, "a standby takes over")
	s.refuses(PromoteStandby{Database: s.database(), Standby: 2, Fenced: []int32{2}}, "without a loss")
	s.must(PromoteStandby{Database: s.database(), Standby: 2, Fenced: []int32{2, 3}})
	r := s.record(database)
	if _, serves := s.View().Serving(r); serves || r.Current.Node != "n2" || r.Standby(1).Status != api.StandbyRewinding {
		t.Errorf("before the confirmation, it serves: %t, with %+v", serves, r)
	}
	s.refuses(BeginSwitch{Database: s.database()}, "node host-n2 may have commits that no standby has")
	s.must(ConfirmStandbys{s.database()})
	if p, serves := s.View().Serving(s.record(database)); !serves || p.Node != "n2" || s.record(database).Replication.Safe {
		t.Errorf("%+v serves, with %+v", p, s.record(database).Replication)
	}
}

func TestAForcedFailoverKeepsWhatItLeavesOut(t *testing.T) {
	s := durable(t)
	s.refuses(ForceFailover{s.database()}, "serves, so nothing was forced")
	s.must(SetNodeStatus{Node: "n1", Status: api.NodeDown}, SetNodeStatus{Node: "n3", Status: api.NodeDown})
	if loss := s.View().LossOf(s.record(database)); !slices.Equal(loss.Next, []string{"slipway resources failover db --force -a shop"}) {
		t.Errorf("the advice is %q", loss.Next)
	}
	s.must(ForceFailover{s.database()})
	s.must(PromoteStandby{Database: s.database(), Standby: 2, Fenced: []int32{2}})
	r := s.record(database)
	if len(r.Standbys) != 0 || len(r.Older) != 2 || r.Older[0].Unfinished || r.Older[1].Unfinished {
		t.Errorf("the record is %+v", r)
	}
}

// TestStandbysOutliveAPrimaryThatIsGivenUp: they may be all that is left of its data.
func TestStandbysOutliveAPrimaryThatIsGivenUp(t *testing.T) {
	s := durable(t)
	s.must(SetNodeStatus{Node: "n1", Status: api.NodeDown})
	s.must(GiveUpVolume{App: "shop", Volume: s.record(database).ID, Suffix: "x"})
	r := s.record(database)
	if len(r.Standbys) != 0 || r.Replication.Safe || len(r.Older) != 3 ||
		slices.ContainsFunc(r.Older, func(g api.Generation) bool { return g.Unfinished || !g.Until.After(s.now) }) {
		t.Errorf("the record is %+v", r)
	}
	for p := range s.View().LiveOf(database) {
		if p.Desired == api.DesiredRun {
			t.Errorf("%s keeps running", p.ID)
		}
	}
}
