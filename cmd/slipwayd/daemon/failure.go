package daemon

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// tailSize is how much of the end of a log Failure reads.
const tailSize = 64 << 10

// Failure quotes the line of a daemon's log that most likely says why the daemon has exited.
func Failure(logFile string) string {
	tail, err := readTail(logFile)
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(tail), "\n")
	cause := lines[len(lines)-1]
	if cause == "" {
		return logFile + " is empty"
	}
	if strings.HasPrefix(cause, "\t") { // the end of a stack trace
		for _, line := range slices.Backward(lines) {
			if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
				cause = line
				break
			}
		}
	}
	return fmt.Sprintf("%.300s (from %s)", strings.TrimPrefix(cause, "slipwayd: "), logFile)
}

func readTail(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	tail, err := io.ReadAll(io.NewSectionReader(f, max(0, info.Size()-tailSize), tailSize))
	return string(tail), err
}
