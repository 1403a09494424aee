package strays

import (
	"errors"
	"os"
	"path/filepath"

	"slipway/api"
)

// Carried holds the strays of a copy that its node restarts in place, and gives them to the new container. The servers
// hear of no end, so nobody could rescue these files.
type Carried struct {
	Store   Store
	App     api.AppName
	Process api.ProcessID
}

const carriedSuffix = "@carried"

// Dir returns the directory that has the files at their own paths. It exists only after a restart.
func (c Carried) Dir() string {
	return filepath.Join(string(c.Store), string(c.App), string(c.Process)+carriedSuffix)
}

// Any reports whether there are files to carry.
func (c Carried) Any() bool { return exists(c.Dir()) }

// Keep takes the strays of the old container in place of those of an earlier one, and notes in each if it cannot.
func (c Carried) Keep(l Layer, all []api.Stray) error {
	if len(all) == 0 {
		return c.Drop()
	}
	c.Store.Keep(c.App, c.Process+carriedSuffix, l, all)
	return nil
}

// Give puts the files into the file system of the new container, at root.
func (c Carried) Give(root string) error {
	from, err := openDir(c.Dir(), "")
	if from == nil {
		return err
	}
	defer from.Close()
	return transferInto(root, "/", from, transfer{replace: true})
}

// Settle makes the files the strays of the process, because it has ended before it got a new container.
func (c Carried) Settle() error {
	own := filepath.Join(string(c.Store), string(c.App), string(c.Process))
	return errors.Join(os.RemoveAll(own), os.Rename(c.Dir(), own))
}

// Drop removes the files.
func (c Carried) Drop() error { return os.RemoveAll(c.Dir()) }
