package shell

import (
	"io"
	"os"
)

// InputWaits reports whether a stream is a file or a pipe with unread data. It reads nothing and never blocks, because
// the data may be meant for the script that runs the command.
func InputWaits(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	switch {
	case err != nil:
		return false
	case info.Mode().IsRegular():
		at, err := f.Seek(0, io.SeekCurrent)
		return err == nil && at < info.Size()
	}
	return info.Mode()&os.ModeNamedPipe != 0 && pipeHasData(f, info)
}
