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
func moments() []moment {
	var all []moment
	for after := time.Duration(0); after < 9*time.Second; after += 600 * time.Millisecond {
		all = append(all, moment{after, true}, moment{after, false})
	}
	return need.Size([]moment{{0, true}, {900 * time.Millisecond, false}, {2800 * time.Millisecond, true}}, all)
}

// TestEveryPair begins each kind of operation during each other one, and during itself. Both must succeed. The second
// may be refused, and must then succeed afterwards, as its error advises.
func TestEveryPair(t *testing.T) {
	for _, first := range api.OperationKinds() {
		t.Run(string(first), func(t *testing.T) {
			t.Parallel()
			for _, copies := range []int{1, 2} { // only a database with a standby has switches
				seconds := slices.DeleteFunc(api.OperationKinds(), func(second api.OperationKind) bool {
					return (copies == 2) != (first == api.OpSwitch || second == api.OpSwitch)
				})
				if len(seconds) > 0 {
					withLedger(t, copies, func(s *ledgerApp) { s.pairs(first, seconds) })
				}
			}
		})
	}
}

var onlySecond = flag.String("second", "", "in TestEveryPair, only this second operation")

func (s *ledgerApp) pairs(first api.OperationKind, seconds []api.OperationKind) {
	for _, second := range seconds {
		for _, at := range moments() {
			if *onlySecond == "" || *onlySecond == string(second) {
				s.pair(first, second, at)
			}
		}
	}
}

func (s *ledgerApp) pair(first, second api.OperationKind, at moment) {
	s.open(fmt.Sprintf("%s, and %s after %s, on the database: %t", first, second, at.after, at.database), at.database,
		first, second)
	if err := s.begin(first, at.database); err != nil {
		s.t.Fatalf("%s: %v", s.name, err)
	}
	s.pass(at.after)
	if refused := s.begin(second, at.database); refused != nil {
		if api.CodeOf(refused) != api.CodeConflict {
			s.errorf("the second is refused with %s: %v", api.CodeOf(refused), refused)
		}
		s.finish()
		if err := s.begin(second, at.database); err != nil {
			s.errorf("the second is refused with %q, and afterwards with %q", refused, err)
		}
	}
	s.finish()
	for i, b := range s.begun {
		superseded := i == 0 && first == api.OpDeployment && second == first && b.Status == api.OperationCancelled
		if b.Status != api.OperationDone && !superseded {
			s.errorf("the %s is %s: %s", b.Kind, b.Status, b.Message)
		}
	}
	s.check(0)
}
