package daemon

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"
)

// A log file that has grown beyond logMax is cut down to its last logKept bytes.
const (
	logMax        = 8 << 20
	logKept       = 2 << 20
	logCheckEvery = time.Minute
)

// BoundLogs limits the size of daemons' log files until ctx ends.
func BoundLogs(ctx context.Context, files []string, log *slog.Logger) {
	for tick := time.Tick(logCheckEvery); ; {
		for _, file := range files {
			if err := shortenLog(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
				log.Warn("log file not shortened", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// shortenLog cuts a file in place, because its daemon keeps it open and the disk may have no room for a copy. A line
// that is written at that moment may be lost.
func shortenLog(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Size() <= logMax {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	tail, err := io.ReadAll(io.NewSectionReader(f, info.Size()-logKept, logMax))
	if err != nil {
		return err
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	_, err = f.Write(tail[bytes.IndexByte(tail, '\n')+1:])
	return err
}
