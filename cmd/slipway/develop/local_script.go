package develop

import (
	"fmt"
	"path/filepath"

	"slipway/api/tree"
	"slipway/source"
)

// badScript returns an error if a changed file is a script that Linux cannot run, because its first line ends like a
// line on Windows.
func (f *localFiles) badScript(c fileChange) error {
	if c.after.Type != tree.File {
		return nil
	}
	interpreter := source.CRLFInterpreter(filepath.Join(f.dir, filepath.FromSlash(c.path())))
	if interpreter == "" {
		return nil
	}
	return fmt.Errorf("%s has the line endings of Windows: Linux will look for the program %q and not find it",
		c.path(), interpreter)
}
