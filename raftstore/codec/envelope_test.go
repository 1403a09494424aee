package codec

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

func (e *envelope) proto() *pb.Command {
	return &pb.Command{Version: e.version, Type: string(e.kind), RequestId: string(e.request), At: e.at,
		Actor: string(e.actor), Body: e.body, Reason: string(e.reason)}
}

// TestEnvelopesAreProtocolBuffers: servers of earlier versions read and write them with package proto.
func TestEnvelopesAreProtocolBuffers(t *testing.T) {
	if n := (&pb.Command{}).ProtoReflect().Descriptor().Fields().Len(); n != 7 {
		t.Fatalf("pb.Command has %d fields; add the new ones to envelope.go and to this test", n)
	}
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.OneOf(rapid.String(), rapid.Just(strings.Repeat("long ", 100)))
		e := state.Entry{Request: api.RequestID(text.Draw(t, "request")), At: time.Unix(0, rapid.Int64().Draw(t, "at")),
			Actor: text.Draw(t, "actor"), Reason: text.Draw(t, "reason"), Command: state.RemoveBackupStore{}}
		want := &pb.Command{Version: rapid.Uint32().Draw(t, "format"), Type: e.Command.Type(), RequestId: string(e.Request),
			At: e.At.UnixNano(), Actor: e.Actor, Body: []byte(text.Draw(t, "body")), Reason: e.Reason}
		batch, theirs := &pb.Batch{Command: []*pb.Command{want}}, &pb.Batch{}
		b, err := appendEnvelope(nil, &e, want.Version, want.Body)
		if err != nil || proto.Unmarshal(b, theirs) != nil || !proto.Equal(theirs, batch) {
			t.Fatalf("%v was written as %v, %v", batch, theirs, err)
		}
		b, _ = proto.Marshal(batch)
		if ours, rest, err := nextEnvelope(b); err != nil || len(rest) > 0 || !proto.Equal(ours.proto(), want) {
			t.Fatalf("%v was read as %v, %v", want, ours.proto(), err)
		}
	})
	if _, err := Encode([]state.Entry{{Reason: "\xff", Command: state.RemoveBackupStore{}}}); err == nil {
		t.Error("a text was written that package proto cannot read")
	}
}

// FuzzEnvelope: what package proto reads without an unknown field is read in the same way. What it reads with one is
// refused.
func FuzzEnvelope(f *testing.F) {
	b, err := Encode([]state.Entry{{Request: "q1", At: time.Unix(1, 0), Actor: "ann", Command: state.DeleteApp{App: "shop"}}})
	if err != nil {
		f.Fatal(err)
	}
	for i := range b {
		f.Add(b[:i+1])
		f.Add(append(append(b[:i:i], b[i]^0x48), b[i+1:]...))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var ours, theirs pb.Batch
		var err error
		for rest := b; len(rest) > 0 && err == nil; {
			var e envelope
			e, rest, err = nextEnvelope(rest)
			ours.Command = append(ours.Command, e.proto())
		}
		if proto.Unmarshal(b, &theirs) != nil {
			return
		}
		known := &pb.Batch{}
		_ = proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(b, known)
		if whole := proto.Equal(known, &theirs); whole != (err == nil) || whole && !proto.Equal(&ours, known) {
			t.Fatalf("%v is read as %v, %v", &theirs, &ours, err)
		}
	})
}
