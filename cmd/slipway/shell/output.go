package shell

import (
	"cmp"
	"io"

	"slipway/api"
	"slipway/internal/durable"
)

// CheckOutput refuses to write binary data to a terminal, or to standard output together with JSON.
func (s *Shell) CheckOutput(file string) error {
	if file == "" && Terminal(s.Out) != nil {
		return Usage("the output is not text, and standard output is a terminal; name a file with -f")
	}
	if file == "" && s.JSON {
		return Usage("with --json, standard output is for the answer; name a file with -f")
	}
	return nil
}

// WriteOutput writes an archive to standard output, or atomically to a file.
func (s *Shell) WriteOutput(file string, write func(io.Writer) error, doc map[string]any) error {
	if file == "" {
		return write(s.Out)
	}
	err := s.Step("Writing "+OneLine(file), func() (string, error) {
		size, err := durable.Write(file, func(f io.Writer) error { return syncMeanwhile(f, write) })
		doc["file"], doc["bytes"] = file, size
		return api.Bytes(size).String(), err
	})
	if err != nil {
		return err
	}
	return s.Print(doc, Nothing)
}

// syncEvery is after how many bytes a file is synced while it is written.
const syncEvery = 4 << 20

// syncMeanwhile lets the disk work while write still fills a file, so that little is left for the sync at its end.
func syncMeanwhile(w io.Writer, write func(io.Writer) error) error {
	file, ok := w.(interface{ Sync() error })
	if !ok {
		return write(w)
	}
	due, synced := make(chan struct{}, 1), make(chan error, 1)
	go func() {
		var err error // the kernel reports it only once
		for range due {
			err = cmp.Or(err, file.Sync())
		}
		synced <- err
	}()
	err := write(&dueWriter{w: w, due: due})
	close(due)
	return cmp.Or(err, <-synced)
}

// dueWriter signals each time that syncEvery bytes were written.
type dueWriter struct {
	w     io.Writer
	due   chan<- struct{}
	since int
}

// Write implements io.Writer.
func (d *dueWriter) Write(p []byte) (int, error) {
	n, err := d.w.Write(p)
	if d.since += n; d.since >= syncEvery {
		d.since = 0
		select {
		case d.due <- struct{}{}:
		default:
		}
	}
	return n, err
}
