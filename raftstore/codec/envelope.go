package codec

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"slipway/raftstore/state"
)

// envelope is a pb.Command whose texts are parts of the Raft entry. Package proto would copy each of them, which takes
// as long as to apply a small command. A test compares what both read and write.
type envelope struct {
	version                            uint32
	at                                 int64
	kind, request, actor, body, reason []byte
}

// appendEnvelope appends the command of an entry to a pb.Batch.
func appendEnvelope(batch []byte, e *state.Entry, format uint32, body []byte) ([]byte, error) {
	for _, text := range []string{string(e.Request), e.Actor, e.Reason} {
		if !utf8.ValidString(text) { // servers of earlier versions would stop at it
			return nil, fmt.Errorf("%q is not valid UTF-8", text)
		}
	}
	var room [256]byte
	head := appendNumber(room[:0], 1, uint64(format))
	head = appendText(head, 2, e.Command.Type())
	head = appendText(head, 3, string(e.Request))
	head = appendNumber(head, 4, uint64(e.At.UnixNano()))
	head = appendText(head, 5, e.Actor)
	head = appendText(head, 7, e.Reason)
	head = protowire.AppendVarint(protowire.AppendVarint(head, textField(6)), uint64(len(body)))
	size := len(head) + len(body)
	batch = protowire.AppendVarint(slices.Grow(batch, 1+protowire.SizeBytes(size)), textField(1))
	return append(append(protowire.AppendVarint(batch, uint64(size)), head...), body...), nil
}

func appendNumber(b []byte, n protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendVarint(b, numberField(n)), value)
}

func appendText(b []byte, n protowire.Number, text string) []byte {
	if text == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendVarint(b, textField(n)), text)
}

// nextEnvelope reads the first command of a pb.Batch. Anything unknown is an error.
func nextEnvelope(batch []byte) (e envelope, rest []byte, err error) {
	f, rest, err := nextField(batch)
	if err != nil {
		return e, nil, err
	}
	if f.tag != textField(1) {
		return e, nil, Newer("an entry has more than commands")
	}
	known := true
	for b := f.text; len(b) > 0 && err == nil; {
		f, b, err = nextField(b)
		known = e.set(f) && known
	}
	if err == nil && !known {
		err = Newer(fmt.Sprintf("the envelope of command %q has a field that is not known here", e.kind))
	}
	return e, rest, err
}

// set stores a field, if it is known.
func (e *envelope) set(f field) bool {
	switch f.tag {
	case numberField(1):
		e.version = uint32(f.number)
	case textField(2):
		e.kind = f.text
	case textField(3):
		e.request = f.text
	case numberField(4):
		e.at = int64(f.number)
	case textField(5):
		e.actor = f.text
	case textField(6):
		e.body = f.text
	case textField(7):
		e.reason = f.text
	default:
		return false
	}
	return true
}

// field is a field of a protocol buffer. It has a number, a text, or something else that is not read.
type field struct {
	tag, number uint64
	text        []byte
}

func numberField(n protowire.Number) uint64 { return protowire.EncodeTag(n, protowire.VarintType) }
func textField(n protowire.Number) uint64   { return protowire.EncodeTag(n, protowire.BytesType) }

func nextField(b []byte) (f field, rest []byte, err error) {
	number, kind, n := protowire.ConsumeTag(b)
	if n > 0 {
		f.tag, b = protowire.EncodeTag(number, kind), b[n:]
		switch kind {
		case protowire.VarintType:
			f.number, n = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			f.text, n = protowire.ConsumeBytes(b)
		default:
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
	}
	if n < 0 {
		return f, nil, fmt.Errorf("decode batch: %w", protowire.ParseError(n))
	}
	return f, b[n:], nil
}

// countEnvelopes returns how many commands a pb.Batch has, as far as it can be read.
func countEnvelopes(batch []byte) (n int) {
	for ; len(batch) > 0; n++ {
		_, batch, _ = nextField(batch) // nothing is left after an error, which nextEnvelope returns
	}
	return n
}
