package codec

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// TestEachCommandHasItsOwnBody: what is wrong with one command of an entry is never taken for a part of the next one.
func TestEachCommandHasItsOwnBody(t *testing.T) {
	var all []state.Entry
	for _, app := range []api.AppName{"shop", "blog", api.AppName(strings.Repeat("long", 1000)), "wiki"} {
		all = append(all, state.Entry{At: time.Unix(1, 0).UTC(), Actor: "ann", Command: state.LockApp{App: app, Locked: true}})
	}
	b, err := Encode(all)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(b)
	if err != nil || len(got) != len(all) {
		t.Fatalf("%d commands, %v", len(got), err)
	}
	for i := range all {
		if got[i] != all[i] {
			t.Errorf("command %d is %+v", i, got[i])
		}
	}
	for _, damage := range []string{"", "{", `{"App": "shop"} {}`, `{"App": "shop"}}`, `{"App": "shop", "Other": 1}`} {
		var batch pb.Batch
		if err := proto.Unmarshal(b, &batch); err != nil {
			t.Fatal(err)
		}
		batch.Command[1].Body = []byte(damage)
		damaged, err := proto.Marshal(&batch)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Decode(damaged); err == nil {
			t.Errorf("the body %q is read, and the next command is %+v", damage, got[2])
		}
	}
}
