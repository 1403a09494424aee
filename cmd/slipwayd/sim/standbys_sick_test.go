package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// sicknesses are the faults of a copy that keeps running.
var sicknesses = []string{string(frozen), string(slow), string(full), "stopped", "crowded"}

// sicken gives a sickness to the disk of a node, or to its server.
func (l *ledger) sicken(n *node, sickness string) {
	l.w.note("%s is %s", n.id, sickness)
	if sickness != "stopped" && sickness != "crowded" {
		l.disks[n] = diskFault(sickness)
		return
	}
	for _, id := range slices.Sorted(maps.Keys(l.servers)) {
		switch s := l.servers[id]; {
		case s.node != n || s.joining:
		case sickness == "crowded":
			s.crowded = true
		default:
			s.stopped, s.proc.l.Status.Health = true, api.HealthUnhealthy
			s.proc.l.Status.Probe = &api.ProbeResult{Error: "no answer", At: n.now()}
			n.step(s.proc)
		}
	}
}

// heal ends all sicknesses.
func (l *ledger) heal() {
	clear(l.slow)
	clear(l.disks)
	l.boot()
	for _, id := range slices.Sorted(maps.Keys(l.servers)) {
		s := l.servers[id]
		if s.crowded = false; s.stopped {
			s.stopped, s.proc.l.Status.Health, s.proc.l.Status.Probe = false, api.HealthHealthy, nil
			s.node.step(s.proc)
		}
	}
}

// forget lets a database that is whole fail over without the servers. To them that is as if they had been restored to
// a time before. The clients follow, and the rack must too.
func (l *ledger) forget() {
	r := recordOf(l.w.State.View())
	old, next := l.servers[r.Replication.Primary], l.servers[r.Standbys[l.w.pick(len(r.Standbys))].Process]
	l.w.note("%s takes over from %s, and the servers forget it", next.id, old.id)
	next.wal, next.sync, next.strict, old.waiting = slices.Clone(old.wal), nil, old.strict, nil
	for _, id := range slices.Sorted(maps.Keys(l.servers)) {
		s := l.servers[id]
		s.standby, s.source, s.revision, s.timeline = s != next, next.id, s.revision+3, s.timeline+1
		if s != next {
			next.sync = append(next.sync, s.proc.generation)
		}
	}
	for _, n := range l.w.nodes {
		l.clients[n] = next.id
	}
	clear(l.leaders) // they begin anew
	l.w.RunUntil(time.Minute, func(v *state.View) bool { return recordOf(v).Current.Number == next.proc.generation })
	if now := recordOf(l.w.State.View()); now.Current.Number != next.proc.generation {
		l.w.fail("the rack has not adopted %s: %+v, %+v", next.id, now, now.Replication)
	}
}

func (l *ledger) primaryNode() *node { return l.w.byID[recordOf(l.w.State.View()).Current.Node] }

func wholeLedger(t *testing.T) *ledger {
	l := newLedger(NewCluster(1, 3, 3), 3, false)
	l.awaitWhole(3)
	t.Cleanup(func() {
		if len(l.w.broken) > 0 || t.Failed() {
			t.Errorf("%s\n%s", strings.Join(l.w.broken, "\n"), l.w.Trace())
		}
	})
	return l
}

func TestASickPrimaryIsReplacedUnlessItIsOnlyFull(t *testing.T) {
	for _, sickness := range sicknesses {
		t.Run(sickness, func(t *testing.T) {
			l := wholeLedger(t)
			before := l.primaryNode()
			l.sicken(before, sickness)
			l.w.Run(15 * time.Second)
			commitsNothing := sickness == string(frozen) || sickness == string(full)
			if replaced := l.primaryNode() != before; replaced != commitsNothing {
				t.Errorf("after 15 seconds, it is replaced: %t", replaced)
			}
			l.w.Run(50 * time.Second)
			if replaced := l.primaryNode() != before; replaced != (sickness != "crowded") {
				t.Errorf("after 65 seconds, it is replaced: %t", replaced)
			}
			l.heal()
			l.awaitWhole(3)
		})
	}
}

// TestAFailoverThatWouldNotHelp is withheld, and the rack does not call it ready.
func TestAFailoverThatWouldNotHelp(t *testing.T) {
	for why, prepare := range map[string]func(*ledger){
		"cannot write either": func(l *ledger) {
			for _, n := range l.w.nodes {
				l.sicken(n, string(full))
			}
		},
		"2 primaries in a row were sick": func(l *ledger) {
			for range 2 {
				l.sicken(l.primaryNode(), string(frozen))
				l.w.Run(20 * time.Second)
				l.heal()
				l.awaitWhole(3)
			}
		},
	} {
		t.Run(why, func(t *testing.T) {
			l := wholeLedger(t)
			prepare(l)
			before := l.primaryNode()
			l.sicken(before, string(full))
			l.w.Run(time.Minute)
			v := l.w.State.View()
			if info := v.CopiesOf(recordOf(v)); l.primaryNode() != before || info.Safe || !strings.Contains(info.Why, why) ||
				v.AilmentOf(recordOf(v)) == nil {
				t.Errorf("the primary is on %s, was on %s, and the rack says %+v", l.primaryNode().id, before.id, info)
			}
			l.heal()
			l.awaitWhole(3)
			l.w.Run(5 * time.Second)
			if v = l.w.State.View(); v.AilmentOf(recordOf(v)) != nil {
				t.Error("it is still called sick")
			}
		})
	}
}
