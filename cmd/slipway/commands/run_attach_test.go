package commands

import (
	"context"
	"io"
	"testing"
	"testing/iotest"
)

// TestInputGoesOn: the next session reads what the one before has not.
func TestInputGoesOn(t *testing.T) {
	from, to := io.Pipe()
	in := newInput(from)
	first, end := context.WithCancel(t.Context())
	reader := in.during(first)
	if in.used.Load() {
		t.Error("used before anything was read")
	}
	go to.Write([]byte("one"))
	b := make([]byte, 2)
	if n, err := reader.Read(b); string(b[:n]) != "on" || err != nil || !in.used.Load() {
		t.Errorf("%q, %v", b[:n], err)
	}
	if n, err := reader.Read(b); string(b[:n]) != "e" || err != nil {
		t.Errorf("%q, %v", b[:n], err)
	}
	end()
	if n, err := reader.Read(b); n != 0 || err != io.EOF {
		t.Errorf("after the end of the session: %d, %v", n, err)
	}
	go func() {
		to.Write([]byte("two"))
		to.CloseWithError(io.ErrNoProgress)
	}()
	rest, err := io.ReadAll(iotest.OneByteReader(in.during(t.Context())))
	if string(rest) != "two" || err != io.ErrNoProgress {
		t.Errorf("%q, %v", rest, err)
	}
}
