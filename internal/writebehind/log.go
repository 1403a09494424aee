package writebehind

import (
	"fmt"
	"io"
	"sync"
)

// backlogMax is how many bytes of a log wait for the disk. Later lines are dropped.
const backlogMax = 1 << 20

// Log passes the lines of a log on to a writer that may hang.
type Log struct {
	To io.Writer

	disk    Queue
	mu      sync.Mutex
	backlog []byte
	dropped int
}

// Write takes one line. It returns when the line is written, or at once if the writer hangs.
func (l *Log) Write(line []byte) (int, error) {
	l.mu.Lock()
	if len(l.backlog) < backlogMax {
		l.backlog = append(l.backlog, line...)
	} else {
		l.dropped++
	}
	l.mu.Unlock()
	_ = l.disk.Do("", l.flush) // a log has no place for its own errors
	return len(line), nil
}

func (l *Log) flush() error {
	l.mu.Lock()
	lines := l.backlog
	if l.dropped > 0 {
		lines = fmt.Appendf(lines, "level=WARN msg=\"log lines dropped because the disk was slow\" count=%d\n", l.dropped)
	}
	l.backlog = nil
	l.dropped = 0
	l.mu.Unlock()
	_, err := l.To.Write(lines)
	return err
}
