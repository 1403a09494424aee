package shell

import (
	"bytes"
	"errors"
	"io"
	"syscall"
	"testing"
)

// failingDisk reports a failed write once, as the kernel does.
type failingDisk struct {
	bytes.Buffer
	err error
}

func (d *failingDisk) Sync() error {
	err := d.err
	d.err = nil
	return err
}

// TestEarlySyncKeepsItsError: the sync at the end of a file would not report what an earlier one has.
func TestEarlySyncKeepsItsError(t *testing.T) {
	for _, want := range []error{nil, syscall.EIO} {
		disk, content := &failingDisk{err: want}, bytes.Repeat([]byte("x"), syncEvery)
		err := syncMeanwhile(disk, func(w io.Writer) error {
			_, first := w.Write(content)
			_, second := w.Write(content)
			return errors.Join(first, second)
		})
		if !errors.Is(err, want) || disk.Len() != 2*syncEvery {
			t.Errorf("%d bytes and %v, want %v", disk.Len(), err, want)
		}
	}
}
