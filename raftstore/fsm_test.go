package raftstore

import (
	"testing"

	"github.com/hashicorp/raft"

	"slipway/raftstore/codec"
	"slipway/raftstore/state"
)

// A replica that recovered would go on without the entry, and differ from the others.
func TestAPanicInApplyIsNotRecovered(t *testing.T) {
	data, err := codec.Current.EncodeFor(codec.Current.Newest, []state.Entry{createApp("a")})
	if err != nil {
		t.Fatal(err)
	}
	m := &fsm{state: state.New(), publish: func(*state.View, []state.Result) { panic("a bug") }}
	defer func() {
		if got := recover(); got != "a bug" {
			t.Errorf("Apply has ended with %v", got)
		}
	}()
	m.Apply(&raft.Log{Index: 1, Data: data})
}
