package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"syscall"

	"slipway/api/pattern"
)

// levelField matches the beginning of a line that slog's text handler has written.
var levelField = pattern.New(`^(?:time=\S+ )?level=([A-Z]+)`)

// priorities has the prefix that gives a line in the journal its priority, by slog's level. See sd-daemon(3).
var priorities = map[string]string{"DEBUG": "<7>", "INFO": "<6>", "WARN": "<4>", "ERROR": "<3>"}

// journal gives each line the priority of its level. A line without a level is an error.
type journal struct{ to io.Writer }

// withPriorities returns a writer for whole lines. It adds priorities only if systemd has connected this very file to
// the journal, because child processes with other files inherit the variable too.
func withPriorities(f *os.File) io.Writer {
	var s syscall.Stat_t
	if syscall.Fstat(int(f.Fd()), &s) != nil || os.Getenv("JOURNAL_STREAM") != fmt.Sprintf("%d:%d", s.Dev, s.Ino) {
		return f
	}
	return journal{f}
}

// Write implements io.Writer.
func (j journal) Write(lines []byte) (int, error) {
	var marked []byte
	for line := range bytes.Lines(lines) {
		level := "ERROR"
		if found := levelField.FindStringSubmatch(string(line)); found != nil {
			level = found[1]
		}
		marked = append(marked, priorities[level]...)
		marked = append(marked, line...)
	}
	if _, err := j.to.Write(marked); err != nil {
		return 0, err
	}
	return len(lines), nil
}
