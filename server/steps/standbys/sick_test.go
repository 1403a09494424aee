package standbys

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/troubles"
)

// examined takes steps for a minute, or until a switch begins. The primary answers polls. Its writes and what its
// standbys find are given; a write with a Problem never reaches it.
func (r *restored) examined(write, finding Answer) *api.Replication {
	polled := Answer{Obeys: true, Senders: []Sender{{Standby: 2, Sync: true}, {Standby: 3, Sync: true}}}
	for end := r.Now.Add(time.Minute); r.Now.Before(end) && !r.record().Switching(); r.Now = r.Now.Add(100 * time.Millisecond) {
		r.answerStep(map[Kind]Answer{Poll: polled, Write: write, Examine: finding})
	}
	return r.record().Replication
}

// answerStep takes one step, and answers its orders.
func (r *restored) answerStep(answers map[Kind]Answer) {
	next := r.watch.Step(r.View(), r.record(), steps.Input{Now: r.Now, IDs: api.NewIDs(r.View().Index()), Leader: noon})
	if next.Command != nil {
		r.Must(next.Command)
	}
	for _, o := range next.Orders {
		r.watch.Answered(o, answers[o.Kind], r.Now)
	}
}

func TestWhenASickPrimaryIsReplaced(t *testing.T) {
	unreached := Answer{Problem: "no answer"}
	for name, c := range map[string]struct {
		write, finding Answer
		replaced       bool
		// withheld is a part of why it stays, or "-" if it is not called sick.
		withheld string
	}{
		"it is well":                    {withheld: "-"},
		"only the leader cannot get in": {write: unreached, withheld: "-"},
		"its disk stalls":               {write: unreached, finding: Answer{Fault: Silent}, replaced: true},
		"it is under load":              {write: unreached, finding: Answer{Fault: Silent, Busy: true}, withheld: "load"},
		"its disk is full under load": {
			write: Answer{Fault: Unwritable}, finding: Answer{Fault: Unwritable, Busy: true}, replaced: true,
		},
		"all disks are nearly full": {
			write: Answer{Fault: Unwritable}, finding: Answer{Fault: Unwritable, Cramped: true}, withheld: "no standby has room",
		},
		"the standbys cannot tell": {write: Answer{Fault: Unwritable}, finding: unreached, withheld: "cannot write either"},
	} {
		x := newRestored(t).examined(c.write, c.finding)
		withheld := "-"
		if x.Sick != nil {
			withheld = x.Sick.Withheld
		}
		if (x.Switch != nil) != c.replaced || !strings.Contains(withheld, c.withheld) {
			t.Errorf("%s: the switch is %+v, and withheld because of %q", name, x.Switch, withheld)
		}
	}
}

// TestAnAdminReplacesASickPrimary that the rack would keep, and loses nothing by it.
func TestAnAdminReplacesASickPrimary(t *testing.T) {
	r := newRestored(t)
	r.examined(Answer{Problem: "no answer"}, Answer{Fault: Silent, Busy: true})
	r.Must(state.ForceFailover{Database: r.database()})
	if s := r.record().Replication.Switch; s == nil || s.Forced {
		t.Errorf("the switch is %+v", s)
	}
}

// TestADatabaseAilsUntilItsNewPrimaryServes: the beginning of a failover is not the end of the outage.
func TestADatabaseAilsUntilItsNewPrimaryServes(t *testing.T) {
	r := newRestored(t)
	ails := func(when string, want bool) {
		t.Helper()
		if got := r.View().AilmentOf(r.record()); (got != nil) != want {
			t.Errorf("%s, the ailment is %+v", when, got)
		}
	}
	r.examined(Answer{Problem: "no answer"}, Answer{Fault: Silent})
	ails("during the failover", true)
	r.Must(state.PromoteStandby{Database: r.database(), Standby: 2, Fenced: []int32{2, 3}})
	ails("before clients reach the new primary", true)
	r.Must(state.ConfirmStandbys{Database: r.database()})
	ails("after the failover", false)

	r.Must(state.BeginSwitch{Database: r.database(), To: 3, Reason: "the service was restarted"})
	ails("during a planned switch", false)
	r.Must(state.PromoteStandby{Database: r.database(), Standby: 3, Fenced: []int32{3}})
	ails("at the end of a planned switch", false)
}

// TestASickPrimaryStaysAfterASwitchWasGivenUp for five minutes, and the rack says why.
func TestASickPrimaryStaysAfterASwitchWasGivenUp(t *testing.T) {
	r := newRestored(t)
	first, _ := r.View().Process("p1")
	r.Must(state.BeginSwitch{Database: r.database(), To: 2, Reason: "the service was restarted"})
	r.report(1, api.ProcessStatus{State: api.StateExited})
	r.Must(state.AbortSwitch{Database: r.database(), Reason: "a standby is away"},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "R1", Copies: []api.Copy{{ID: "p4", Slot: 1, Node: "n1"}}}}},
		state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{"p4": first.Observed}))
	r.Must(state.ConfirmStandbys{Database: r.database()})

	write, finding := Answer{Problem: "no answer"}, Answer{Fault: Silent}
	for minute := range 5 {
		if x := r.examined(write, finding); x.Switch != nil || x.Sick == nil || !strings.Contains(x.Sick.Withheld, "given up") {
			t.Fatalf("in minute %d, the switch is %+v, and the sickness %+v", minute+1, x.Switch, x.Sick)
		}
	}
	if x := r.examined(write, finding); x.Switch == nil {
		t.Errorf("it is not replaced after five minutes: %+v", x.Sick)
	}
}

// TestForceIsAdvisedOnlyBeforeTheFailover: the same command may lose commits once a standby takes over.
func TestForceIsAdvisedOnlyBeforeTheFailover(t *testing.T) {
	r := newRestored(t)
	r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}})
	advice := func() string {
		t.Helper()
		for _, found := range troubles.Find(r.View(), troubles.Input{Now: r.Now}) {
			if found.Kind == api.TroubleDatabase && found.State == "sick" {
				return found.Advice
			}
		}
		t.Fatal("no trouble says that the database is sick")
		return ""
	}
	r.examined(Answer{Problem: "no answer"}, Answer{Fault: Silent, Busy: true})
	if got := advice(); !strings.Contains(got, "--force") {
		t.Errorf("before the failover, the advice is %q", got)
	}
	r.Must(state.ForceFailover{Database: r.database()})
	if got := advice(); got != "" {
		t.Errorf("during the failover, the advice is %q", got)
	}
}

// TestAPrimaryThatStillCommitsGetsAMinute, unless its commits end sooner or its disk is full.
func TestAPrimaryThatStillCommitsGetsAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		fault                Fault
		commitsFor, replaced time.Duration
	}{
		"it commits nothing":    {Silent, 0, sickMax},
		"it keeps committing":   {Silent, time.Hour, committingMax},
		"its commits end":       {Silent, 20 * time.Second, 20*time.Second + sickMax},
		"its disk is full, too": {Unwritable, time.Hour, sickMax},
	} {
		r := newRestored(t)
		began := r.Now
		for ; !r.record().Switching() && r.Now.Sub(began) < 2*time.Minute; r.Now = r.Now.Add(100 * time.Millisecond) {
			at := Position(1 + min(r.Now.Sub(began), c.commitsFor))
			r.answerStep(map[Kind]Answer{
				Poll: {Obeys: true, Position: at, Senders: []Sender{
					{Standby: 2, Sync: true, Flushed: at, Replayed: at}, {Standby: 3, Sync: true, Flushed: at, Replayed: at},
				}},
				Write: {Problem: "no answer"}, Examine: {Fault: c.fault},
			})
		}
		if took := r.Now.Sub(began); (took - c.replaced).Abs() > 2*time.Second {
			t.Errorf("%s: the primary is replaced after %s, want %s", name, took, c.replaced)
		}
	}
}
