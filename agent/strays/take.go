package strays

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	continuity "github.com/containerd/continuity/fs"

	"slipway/internal/durable"
)

// Volume is the directory of a volume.
type Volume string

// The suffixes of files beside a volume.
const (
	// newSuffix exists while the volume has nothing that is newer than the files of the copies without it.
	newSuffix = "@new"
	// imageSuffix lists the files that the volume got from the image, as imageFiles.
	imageSuffix = "@image"
)

// imageFiles has the modification time of each file, by its inode.
type imageFiles map[uint64]int64

func (all imageFiles) has(_ string, info fs.FileInfo) bool {
	modified, ok := all[info.Sys().(*syscall.Stat_t).Ino]
	return ok && modified == info.ModTime().UnixNano()
}

// Expect notes that a volume is new, if it does not exist. It must be called before the volume is created.
func (v Volume) Expect() error {
	if exists(string(v)) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(string(v)), 0o755); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(string(v)+imageSuffix), durable.WriteFile(string(v)+newSuffix, nil))
}

// Use notes that a volume is in use, so that nothing replaces its files any more.
func (v Volume) Use() error {
	if err := os.Remove(string(v) + newSuffix); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(string(v)))
}

// listImage records the files of a new volume, unless that was done before an earlier deployment failed.
func (v Volume) listImage() error {
	if exists(string(v) + imageSuffix) {
		return nil
	}
	dir, err := openDir(string(v), "")
	if dir == nil {
		return err
	}
	defer dir.Close()
	all := imageFiles{}
	err = eachFile(dir, func(info fs.FileInfo) { all[info.Sys().(*syscall.Stat_t).Ino] = info.ModTime().UnixNano() })
	if err != nil {
		return err
	}
	return writeJSON(string(v)+imageSuffix, all)
}

// Gift is the files of an ended process, and the directory of a volume that gets them.
type Gift struct {
	Files
	Sub string
}

// outcome records what has become of the files of a process.
type outcome struct {
	// Volume is set if they went into a new volume. Only that has them now, in the directory Sub.
	Volume Volume `json:"volume,omitempty"`
	Sub    string `json:"sub,omitempty"`
	// Conflict is the file that kept them out of the volume.
	Conflict string `json:"conflict,omitempty"`
}

// Take puts the files of ended processes into a volume, once. In a new volume, the files of the first process replace
// those of the image. Otherwise, the files of a process are added only if none of them differs from a file that the
// volume has: a mix of two databases would be worse than either. It may be repeated.
func (v Volume) Take(gifts []Gift) error {
	isNew := exists(string(v) + newSuffix)
	if isNew {
		if err := v.listImage(); err != nil {
			return err
		}
	}
	for _, g := range gifts {
		if exists(g.mark("taken")) {
			continue
		}
		differs, err := v.take(g)
		if err != nil {
			return err
		}
		done := outcome{Conflict: differs}
		if isNew && differs == "" {
			done = outcome{Volume: v, Sub: g.Sub}
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(g.dir("")), 0o700), writeJSON(g.mark("taken"), done)); err != nil {
			return err
		}
		if done.Volume != "" {
			if err := os.RemoveAll(g.left()); err != nil {
				return err
			}
		}
	}
	return v.Use()
}

// take transfers the files of one process, or returns the file that prevents it.
func (v Volume) take(g Gift) (differs string, err error) {
	to, err := openDir(string(v), g.Sub)
	if to == nil { // a single file is mounted
		return "", err
	}
	defer to.Close()
	sources, err := g.open()
	defer closeAll(sources)
	replace, files := exists(string(v)+newSuffix), 0
	for _, from := range sources {
		err = errors.Join(err, eachFile(from, func(fs.FileInfo) { files++ }))
		if !replace && differs == "" && err == nil {
			differs, err = conflict(from, to)
		}
	}
	if err != nil || differs != "" || len(sources) == 0 {
		return differs, err
	}
	for _, from := range sources {
		if err := (transfer{replace: replace}).run(from, to); err != nil {
			return "", err
		}
	}
	if err := syncDisk(string(v)); err != nil || files == 0 {
		return "", err
	}
	return "", v.Use()
}

// open returns the directories in which the store has the files. A process that ended before anyone knew of the volume
// has left nothing on purpose, but its strays may still be there.
func (f Files) open() (all []*os.Root, err error) {
	tops := []string{f.dir(restSuffix), f.dir("")}
	if f.isLeft() {
		tops = []string{f.left()}
	}
	for _, top := range tops {
		dir, failed := openDir(top, f.Path)
		err = errors.Join(err, failed)
		if dir != nil {
			all = append(all, dir)
		}
	}
	return all, err
}

// Conflict returns the file that kept the others out of their volume; "" for none.
func (f Files) Conflict() string { return f.outcome().Conflict }

func (f Files) outcome() (o outcome) {
	readJSON(f.mark("taken"), &o)
	return o
}

// TakeBack puts the files into the file system of a container that has no volume for them, at root. If they have gone
// into a new volume, it takes everything from there that did not come with the image. That volume then counts as new
// again, because the container has the newer files from now on.
func (f Files) TakeBack(root string) error {
	target, err := continuity.RootPath(root, f.Path)
	if err != nil {
		return err
	}
	t, taken := transfer{replace: true}, f.outcome()
	var sources []*os.Root
	defer func() { closeAll(sources) }()
	if taken.Volume == "" {
		sources, err = f.open()
	} else if dir, failed := openDir(string(taken.Volume), taken.Sub); dir == nil {
		err = failed
	} else {
		var image imageFiles
		readJSON(string(taken.Volume)+imageSuffix, &image)
		sources, t.skip = []*os.Root{dir}, image.has
		err = durable.WriteFile(string(taken.Volume)+newSuffix, nil)
	}
	for _, from := range sources {
		err = errors.Join(err, transferInto(root, target[len(filepath.Clean(root)):], from, t))
	}
	return err
}

func closeAll(dirs []*os.Root) {
	for _, dir := range dirs {
		dir.Close()
	}
}

func writeJSON(name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return durable.WriteFile(name, text)
}

// readJSON leaves a value as it is if its file does not exist. These files are written atomically.
func readJSON(name string, value any) {
	if text, err := os.ReadFile(name); err == nil {
		_ = json.Unmarshal(text, value)
	}
}
