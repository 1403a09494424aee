package state

import (
	"slices"
	"testing"

	"slipway/api"
)

// TestEveryKindHasARule: a new kind of operation cannot be left out of the rules, and these name no other.
func TestEveryKindHasARule(t *testing.T) {
	parts := []api.OperationKind{api.OpCopy, api.OpHook, api.OpClaim, api.OpPause, api.OpRestart}
	known := append(api.OperationKinds(), parts...)
	for _, kind := range api.OperationKinds() {
		if _, _, ok := Rule(kind); !ok {
			t.Errorf("a %s has no rule", kind)
		}
	}
	for kind, r := range rules {
		for _, other := range slices.Concat(r.refused, r.waits, []api.OperationKind{kind}) {
			if !slices.Contains(known, other) {
				t.Errorf("the rule of %s names %s", kind, other)
			}
		}
	}
}

// TestOlderRacksSwitchAtOnce: servers before format 13 do, and all must come to the same state.
func TestOlderRacksSwitchAtOnce(t *testing.T) {
	for format, generation := range map[uint32]int32{formatVolumes: 2, formatOperations: 1} {
		w := newWholeAppIn(t, format)
		w.backUp("K1", api.BackupProved)
		w.must(CreateProcess{Process: api.Process{ID: "prun", App: "shop", Service: "web", Kind: api.KindRun, Release: "R1"}},
			ApplyPlan{Assign: []api.Assign{{Process: "prun", Node: "n1"}}},
			BeginFileRestore{App: "shop", From: "shop", Volume: "VWEB", Backup: "K1web", Suffix: "b"},
			StartFileRestore{App: "shop", Volume: "VWEB", Into: "shop@b", Node: "n1"},
			EndFileRestore{App: "shop", Volume: "VWEB", Into: "shop@b"})
		if r := w.record("VWEB"); r.Current.Number != generation || (r.Restore.Course == nil) != (format < formatOperations) {
			t.Errorf("format %d: %+v, %+v", format, r, r.Restore)
		}
	}
}

// TestCancelsAndClonesAreRecorded: each leaves an event that says who it was.
func TestCancelsAndClonesAreRecorded(t *testing.T) {
	w := newWholeApp(t)
	w.backUp("K1", api.BackupProved)
	for _, cmd := range []Command{
		BeginOwnedRestore{Files: &BeginFileRestore{App: "shop", From: "shop", Volume: "VWEB", Suffix: "b"}},
		CancelOperation{App: "shop", Operation: "OB"},
		BeginClone{Clone: "OC", App: api.App{Name: "twin", Origin: "shop"}, Release: "R1"},
		CancelOperation{App: "shop", Operation: "OC"},
	} {
		w.must(cmd)
		events := w.View().Events()
		if last := events[len(events)-1]; last.Index != w.View().Index() || last.Actor != "ann" {
			t.Errorf("%T: the last event is %+v", cmd, last)
		}
	}
	w.refuses(CancelOperation{App: "shop", Operation: "OB"}, "has ended")
	w.refuses(CancelOperation{App: "other", Operation: "OC"}, "has ended")
}
