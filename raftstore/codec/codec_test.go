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

// TestInvalidTextIsNotWritten: every replica would stop at it.
func TestInvalidTextIsNotWritten(t *testing.T) {
	if _, err := Encode([]state.Entry{{Reason: "\xff", Command: state.RemoveBackupStore{}}}); err == nil {
		t.Error("a text was written that package proto cannot read")
	}
}

// FuzzDecode: whatever is read can be written, and is then read again.
func FuzzDecode(f *testing.F) {
	b, err := Encode([]state.Entry{{Request: "q1", At: time.Unix(1, 0), Actor: "ann", Command: state.DeleteApp{App: "shop"}}})
	if err != nil {
		f.Fatal(err)
	}
	for i := range b {
		f.Add(b[:i+1])
		f.Add(append(append(b[:i:i], b[i]^0x48), b[i+1:]...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		entries, err := Decode(b)
		if err != nil {
			return
		}
		if b, err = Encode(entries); err != nil {
			t.Fatalf("%+v is not written: %v", entries, err)
		}
		if again, err := Decode(b); err != nil || len(again) != len(entries) {
			t.Fatalf("%+v is read as %+v, %v", entries, again, err)
		}
	})
}
