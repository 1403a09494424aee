//go:build !linux

package shell

import (
	"os"
	"time"
)

// pipeHasData relies on the size that macOS reports for a pipe. Windows reports none.
func pipeHasData(_ *os.File, info os.FileInfo) bool { return info.Size() > 0 }

// differsFromParent is false, because only Linux shows the standard input of another process.
func differsFromParent(os.FileInfo) bool { return false }

func awaitPipe(*os.File, time.Duration) {}
