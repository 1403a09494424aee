//go:build !linux

package shell

import "os"

// pipeHasData relies on the size that macOS reports for a pipe. Windows reports none.
func pipeHasData(_ *os.File, info os.FileInfo) bool { return info.Size() > 0 }
