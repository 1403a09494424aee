package shell

import (
	"io"
	"os"
	"time"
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

// inputPatience is how long InputGiven waits for the program at the other end of a pipe to start writing.
const inputPatience = time.Second

// InputGiven reports whether data was piped or redirected to this very command. That is not so for input that the
// command has only inherited, such as the rest of the list that a "while read" loop is going through. It is false if
// the system cannot tell the two apart. It reads nothing.
func InputGiven(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || !differsFromParent(info) {
		return false
	}
	if info.Mode()&os.ModeNamedPipe != 0 {
		awaitPipe(f, inputPatience)
	}
	return InputWaits(f)
}
