package api

import (
	"strings"
	"testing"
	"time"
)

func TestTheWayBackIsNotWhatAMoveHasLeft(t *testing.T) {
	restored, moved, failed := Generation{Number: 1}, Generation{Number: 2, Moved: true}, Generation{Number: 3, Unfinished: true}
	for name, c := range map[string]struct {
		older   []Generation
		restore *Restore
		loss    *Loss
		want    int32
	}{
		"a restore, then a move":        {[]Generation{failed, moved, restored}, &Restore{}, nil, 1},
		"the data of before have gone":  {[]Generation{moved}, &Restore{}, nil, 0},
		"the data in use are lost, too": {[]Generation{moved}, &Restore{}, &Loss{}, 2},
		"only a move":                   {[]Generation{moved}, nil, nil, 2},
		"only a restore that failed":    {[]Generation{failed}, &Restore{}, nil, 0},
	} {
		v, got := VolumeStatus{VolumeRecord: VolumeRecord{Older: c.older, Restore: c.restore}, Loss: c.loss}, int32(0)
		if g := v.WayBack(); g != nil {
			got = g.Number
		}
		if got != c.want {
			t.Errorf("%s: a revert goes to generation %d, want %d", name, got, c.want)
		}
	}
}

// TestAdviceToGoBackNamesWhatWasReplaced: after a switch nothing was, and a revert would undo an earlier restore.
func TestAdviceToGoBackNamesWhatWasReplaced(t *testing.T) {
	at := time.Unix(1e9, 0)
	r := VolumeRecord{ID: "V1", App: "shop", Current: Generation{Number: 2, Since: at},
		Older: []Generation{{Number: 1, Until: at.Add(KeptGeneration)}}}
	if _, err := r.AwaitStart(false, StartMax); !strings.HasSuffix(err.Error(), "backups undo V1 --generation 1 -a shop") {
		t.Errorf("after a restore: %v", err)
	}
	r.Current = Generation{Number: 3, Since: at.Add(time.Hour)}
	if _, err := r.AwaitStart(false, StartMax); strings.Contains(err.Error(), "undo") {
		t.Errorf("after a switch: %v", err)
	}
}
