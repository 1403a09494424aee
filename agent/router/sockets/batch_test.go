package sockets

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"slipway/e2e/virtual"
)

// recorder is a socket that counts its writes.
type recorder struct {
	bytes.Buffer
	writes int
	err    error
	closed bool
}

func (r *recorder) Write(p []byte) (int, error) {
	r.writes++
	if r.err != nil {
		return 0, r.err
	}
	return r.Buffer.Write(p)
}

func (r *recorder) Close() error {
	r.closed = true
	return nil
}

func TestABatchSendsEverythingInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var to recorder
		var want []byte
		b := NewBatch(&to)
		for i, n := range rapid.SliceOfN(rapid.IntRange(0, 3*size), 0, 20).Draw(t, "sizes") {
			p := bytes.Repeat([]byte{byte(i)}, n)
			want = append(want, p...)
			if written, err := b.Write(p); written != n || err != nil {
				t.Fatalf("%d of %d bytes were written: %v", written, n, err)
			}
			clear(p) // the caller may reuse it
		}
		if err := b.Flush(); err != nil || !bytes.Equal(to.Bytes(), want) {
			t.Fatalf("%d bytes arrived, want %d: %v", to.Len(), len(want), err)
		}
	})
}

func TestABatchSendsWithoutBeingFlushed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var to recorder
		b := NewBatch(&to)
		for range 1000 {
			io.WriteString(b, "frame")
		}
		synctest.Wait()
		if to.Len() != 5000 || to.writes >= 1000 || b.buf != nil {
			t.Errorf("%d bytes arrived in %d writes; it still has a buffer: %t", to.Len(), to.writes, b.buf != nil)
		}
	})
}

func TestABatchReportsAFailedWrite(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		to := recorder{err: errors.New("broken pipe")}
		b := NewBatch(&to)
		io.WriteString(b, "lost")
		synctest.Wait()
		_, err := io.WriteString(b, "next")
		if !errors.Is(err, to.err) || !errors.Is(b.Flush(), to.err) || !to.closed || to.writes != 1 {
			t.Errorf("the next write returns %v, after %d writes; closed: %t", err, to.writes, to.closed)
		}
	})
}
