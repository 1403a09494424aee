package logdrains

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"slipway/api/endpoint"
)

// file is a file on the node. When it is full, it gets a number, and the oldest one is deleted.
type file struct {
	endpoint endpoint.Endpoint
	open     *os.File // nil if it is closed
	size     int64
	buf      bytes.Buffer
}

// Send appends the lines to the file.
func (f *file) Send(_ context.Context, lines []logLine) outcome {
	f.buf.Reset()
	if f.endpoint.JSON {
		encode(&f.buf, endpoint.JSON, lines)
	}
	for i := range lines {
		if l := &lines[i]; !f.endpoint.JSON {
			fmt.Fprintf(&f.buf, "%s %s %s %s %s %s\n", l.At.UTC().Format(syslogTime), l.App, l.Service,
				l.Process, l.Stream, l.Text)
		}
	}
	if err := f.write(f.buf.Bytes()); err != nil {
		f.Close()
		return outcome{Verdict: sendAgain, Problem: err.Error()}
	}
	return outcome{}
}

func (f *file) write(text []byte) error {
	if err := f.reopen(); err != nil {
		return err
	}
	if f.size > 0 && f.size+int64(len(text)) > int64(f.endpoint.Max) {
		if err := f.turn(); err != nil {
			return err
		}
	}
	if _, err := f.open.Write(text); err != nil {
		_ = f.open.Truncate(f.size) // the lines come again
		return err
	}
	f.size += int64(len(text))
	return nil
}

// reopen opens the file, also if somebody has moved it away.
func (f *file) reopen() error {
	path := f.endpoint.Path
	if f.open != nil {
		mine, err := f.open.Stat()
		there, gone := os.Stat(path)
		if err == nil && gone == nil && os.SameFile(mine, there) {
			return nil
		}
		f.Close()
	}
	err := os.MkdirAll(filepath.Dir(path), 0o750)
	if err != nil {
		return err
	}
	if f.open, err = os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o640); err != nil {
		f.open = nil
		return err
	}
	f.size, err = f.open.Seek(0, 2)
	return err
}

// turn begins the next file.
func (f *file) turn() error {
	f.Close()
	path, numbered := f.endpoint.Path, func(n int) string { return fmt.Sprintf("%s.%d", f.endpoint.Path, n) }
	for n := f.endpoint.Files; n > 1; n-- {
		if err := os.Rename(numbered(n-1), numbered(n)); err != nil && !os.IsNotExist(err) {
			return err
		}
	}
	if err := os.Rename(path, numbered(1)); err != nil {
		return err
	}
	return f.reopen()
}

// Gone returns nil: the kernel has what was written.
func (*file) Gone() <-chan struct{} { return nil }

// Unsettled returns 0: the kernel has what was written.
func (*file) Unsettled() int { return 0 }

// Close closes the file.
func (f *file) Close() {
	if f.open != nil {
		_ = f.open.Close()
		f.open = nil
	}
}
