package develop

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"slipway/api/tree"
)

// firstLineMax is how much of a file is read to look at its first line, in bytes.
const firstLineMax = 256

// badScript returns an error if a changed file is a script that Linux cannot run, because its first line ends like a
// line on Windows.
func (f *localFiles) badScript(c fileChange) error {
	if c.after.Type != tree.File {
		return nil
	}
	r, err := os.Open(filepath.Join(f.dir, filepath.FromSlash(c.path())))
	if err != nil {
		return nil //nolint:nilerr // whoever sends it tells
	}
	defer r.Close()
	line, err := bufio.NewReader(io.LimitReader(r, firstLineMax)).ReadString('\n')
	if err != nil || !strings.HasPrefix(line, "#!") || !strings.HasSuffix(line, "\r\n") {
		return nil //nolint:nilerr // this is no script
	}
	return fmt.Errorf("%s has the line endings of Windows: Linux will look for the program %q and not find it",
		c.path(), strings.TrimSuffix(line[2:], "\n"))
}
