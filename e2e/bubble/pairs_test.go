package bubble

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// moment says when the second operation of a pair begins, and whether both are on the database or on the volume.
type moment struct {
	after    time.Duration
	database bool
}

// moments fall into different steps of the first operation; see the times of the ledger.
// The short test gives one moment to a pair with an operation on the whole app.
func moments(kinds ...api.OperationKind) []moment {
	var all []moment
	for after := time.Duration(0); after < 9*time.Second; after += 600 * time.Millisecond {
		all = append(all, moment{after, true}, moment{after, false})
	}
	if slices.ContainsFunc(kinds, onWholeApp) {
		return need.Size([]moment{{600 * time.Millisecond, true}}, all)
	}
	return need.Size([]moment{{0, true}, {900 * time.Millisecond, false}, {2800 * time.Millisecond, true}}, all)
}

// pairedInCI are the operations during which CI begins each other one. The finders of e2e/mutants need them.
var pairedInCI = []api.OperationKind{api.OpDeployment, api.OpJob, api.OpRestore, api.OpRevert, api.OpRun, api.OpTimer}

// TestEveryPair begins each kind of operation during each other one, and during itself. Both must succeed. The second
// may be refused, and must then succeed afterwards, as its error advises. A second app writes to the same database,
// except in moves to AWS, which refuse a shared database.
func TestEveryPair(t *testing.T) {
	for _, first := range api.OperationKinds() {
		t.Run(string(first), func(t *testing.T) {
			if !slices.Contains(pairedInCI, first) {
				need.Long(t)
			}
			t.Parallel()
			// Each round checks the whole ledger, so the long test takes a new rack for each pair.
			for seconds := range slices.Chunk(api.OperationKinds(), need.Size(len(api.OperationKinds()), 1)) {
				pairs(t, first, seconds)
			}
		})
	}
}

// TestPairsAtNarrowMoments has moments that only the long TestEveryPair meets.
func TestPairsAtNarrowMoments(t *testing.T) {
	for name, c := range map[string]struct {
		first, second api.OperationKind
		at            moment
	}{
		"a restore between two copies":      {api.OpPassword, api.OpRestore, moment{1800 * time.Millisecond, false}},
		"a restore as a task starts":        {api.OpJob, api.OpRestore, moment{0, false}},
		"a backup as a one-off starts":      {api.OpRun, api.OpBackup, moment{0, false}},
		"a restart while an upgrade copies": {api.OpUpgrade, api.OpSwitch, moment{3600 * time.Millisecond, true}},
		"a revert after a build's hook":     {api.OpBuild, api.OpRevert, moment{2400 * time.Millisecond, true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withLedger(t, copiesFor(c.first, c.second), func(s *ledgerApp) {
				for range 3 { // the third is on the whole app
					s.pair(c.first, c.second, c.at)
				}
			})
		})
	}
}

// copiesFor returns how many copies the database needs for some operations. Only one with a standby has switches.
func copiesFor(kinds ...api.OperationKind) int {
	if slices.Contains(kinds, api.OpSwitch) {
		return 2
	}
	return 1
}

var onlySecond = flag.String("second", "", "in TestEveryPair, only this second operation")

// pairs begins some operations at each moment of another one, on as few racks as they need.
func pairs(t *testing.T, first api.OperationKind, all []api.OperationKind) {
	for _, copies := range []int{1, 2} {
		seconds := slices.DeleteFunc(slices.Clone(all), func(second api.OperationKind) bool {
			return copiesFor(first, second) != copies || *onlySecond != "" && *onlySecond != string(second)
		})
		withMove := func(second api.OperationKind) bool { return first == api.OpAWSMove || second == api.OpAWSMove }
		for _, second := range seconds {
			if withMove(second) {
				t.Run(string(second), func(t *testing.T) {
					for _, at := range moments(first, second) {
						withAWS(t, copies, func(s *ledgerApp) { s.pair(first, second, at) })
					}
				})
			}
		}
		seconds = slices.DeleteFunc(seconds, withMove)
		if len(seconds) == 0 {
			continue
		}
		t.Run(fmt.Sprint(seconds), func(t *testing.T) {
			withLedger(t, copies, func(s *ledgerApp) {
				s.shareDatabase()
				for _, second := range seconds {
					for _, at := range moments(first, second) {
						s.pair(first, second, at)
					}
				}
			})
		})
	}
}

func (s *ledgerApp) pair(first, second api.OperationKind, at moment) {
	s.open(fmt.Sprintf("%s, and %s after %s, on the database: %t", first, second, at.after, at.database), at.database,
		first, second)
	if err := s.begin(first, at.database); err != nil {
		s.refusedForGood(first, second, err)
		return
	}
	s.pass(at.after)
	if s.away() || s.movedToAWS() { // it is too late to meet the first
		s.finish()
	}
	if !s.movedToAWS() {
		s.beginSecond(second, at)
	}
	s.finish()
	for i, b := range s.begun {
		if b.Status != api.OperationDone && !(len(s.begun) == 2 && b.givesWayTo(s.begun[1-i], i == 0)) {
			s.errorf("the %s is %s: %s", b.Kind, b.Status, b.Message)
		}
		if b.Kind == api.OpStop && b.Status == api.OperationDone && b.Message != "" {
			s.errorf("the stop warns: %s", b.Message)
		}
	}
	s.check(0)
}

// refusedForGood fails the test, unless a rename is refused because AWS already has the app's new database.
func (s *ledgerApp) refusedForGood(first, second api.OperationKind, err error) {
	if first != api.OpRename || second != api.OpAWSMove {
		s.t.Fatalf("%s: %v", s.name, err)
	}
	s.refused(err, "at AWS")
}

func (s *ledgerApp) beginSecond(second api.OperationKind, at moment) {
	refused := s.begin(second, at.database)
	if refused == nil {
		return
	}
	s.finish()
	moved := s.movedToAWS()
	switch {
	case api.CodeOf(refused) == api.CodeConflict:
	case moved: // the database is already at AWS while the move's last deployment runs
		s.refused(refused, "is at AWS")
	default:
		s.errorf("the second is refused with %s: %v", api.CodeOf(refused), refused)
	}
	if moved { // the rack no longer has the database that the second was for
		return
	}
	if err := s.begin(second, at.database); err != nil {
		s.errorf("the second is refused with %q, and afterwards with %q", refused, err)
	}
}

// givesWayTo reports whether the manual says that another operation ends this one. The newest deployment wins, and an
// app that stops ends its one-offs and timers.
func (b *begun) givesWayTo(other *begun, beganFirst bool) bool {
	switch b.Kind {
	case api.OpDeployment, api.OpStop:
		return b.Status == api.OperationCancelled &&
			(other.Kind == api.OpBuild || other.Kind == api.OpDeployment && beganFirst)
	case api.OpRun, api.OpTimer:
		return other.Kind == api.OpStop || other.Kind == api.OpRename
	}
	return false
}
