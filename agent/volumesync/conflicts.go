package volumesync

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"
)

// conflicts names the files that both the app and the source had changed at the last update.
type conflicts struct {
	Replaced []string `json:"replaced,omitempty"`
	Database string   `json:"database,omitempty"` // see plan
	Kept     []string `json:"kept,omitempty"`     // see plan
}

// Notes returns what the user should know about the last update of a volume.
func Notes(dir string) []string {
	volume, err := os.OpenRoot(dir)
	if err != nil {
		return nil
	}
	defer volume.Close()
	return readRecord(volume).Conflicts.notes()
}

func (c conflicts) notes() (notes []string) {
	if c.Database != "" {
		notes = append(notes, fmt.Sprintf("new files and binary files of the source were NOT deployed, because both the "+
			"app and the source have changed the binary file %.200q; remove that file from the source", c.Database))
	}
	for _, name := range c.Kept[:min(len(c.Kept), 3)] {
		notes = append(notes, fmt.Sprintf("the app keeps its own SQLite database %.200q instead of the source's", name))
	}
	if len(c.Replaced) == 0 {
		return notes
	}
	files := fmt.Sprintf("%.200q", c.Replaced[0])
	if len(c.Replaced) > 1 {
		files += fmt.Sprintf(" and %d more", len(c.Replaced)-1)
	}
	return append(notes, "the source has REPLACED "+files+", which the app had changed; to get the app's version back, "+
		"roll back, or undo the change in the source and deploy")
}

// savedPath is where the app's version of a file is kept, under the version of the source that it was based on.
func savedPath(name string, base entry) string {
	return path.Join(ownDir, "replaced", cmp.Or(base.Sum, "new"), name)
}

// save moves what the app has at a path out of the way. It never overwrites what was saved earlier.
func (u *update) save(name string) error {
	to := savedPath(name, u.before[name])
	if _, err := u.volume.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		to = savedPath(name, entry{Sum: time.Now().UTC().Format("20060102-150405.000000")})
	}
	if err := cmp.Or(u.volume.MkdirAll(path.Dir(to), 0o700), u.volume.Rename(name, to)); err != nil {
		return err
	}
	u.conflicts.Replaced = append(u.conflicts.Replaced, name)
	return nil
}

// hasSaved reports whether the app had its own version of a file when the source was last as it is now.
func (u *update) hasSaved(name string) bool {
	info, err := u.volume.Lstat(savedPath(name, u.source[name]))
	return err == nil && info.Mode().IsRegular()
}

// restore brings that version back.
func (u *update) restore(name string) error {
	return u.volume.Rename(savedPath(name, u.source[name]), name)
}
