package agent

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
)

// fileSystem is a measurement of one of the node's file systems.
type fileSystem struct {
	space.Disk
	path               string         // the node's first directory on it
	kinds              []api.DiskKind // what the node stores on it
	inodes, freeInodes int64          // 0 if it has no such limit
}

func (f *fileSystem) holds(kind api.DiskKind) bool { return slices.Contains(f.kinds, kind) }

// describe returns the measurement as the servers get it. before is the level of the last one.
func (f *fileSystem) describe(before api.DiskLevel) *api.Disk {
	d := &api.Disk{Path: f.path, Size: f.Size, Free: f.Free, Inodes: f.inodes, FreeInodes: f.freeInodes}
	d.Level = diskLevel(d, before)
	return d
}

// manyInodes is the number of inodes beyond which thresholds stop growing, as they do for the bytes of a large disk.
const manyInodes = 2_000_000

// usable returns the free space. If inodes are scarcer than bytes, it returns the space that would be equally scarce,
// so that the same thresholds serve both.
func (f *fileSystem) usable() api.Bytes {
	if f.inodes == 0 {
		return f.Free
	}
	share := float64(f.freeInodes) / float64(min(f.inodes, manyInodes))
	return api.Bytes(min(float64(f.Free), share*float64(f.At(100))))
}

// measureDir measures the file system of a directory.
func (d *Disks) measureDir(dir string) (f fileSystem, err error) {
	measure := d.Measure
	if measure == nil {
		measure = statfs.Measure
	}
	f.path = dir
	f.Disk, err = measure(dir)
	if err == nil && d.Inodes != nil {
		f.inodes, f.freeInodes, err = d.Inodes(dir)
	}
	return f, err
}

// fileSystems measures the file systems of the node in dir. Volumes, logs, builds and images may each have their own.
func (d *Disks) fileSystems(dir string) ([]fileSystem, error) {
	var all []fileSystem
	for _, place := range []struct {
		dir  string
		kind api.DiskKind
	}{
		{dir, api.DiskRack},
		{filepath.Join(dir, "volumes"), api.DiskVolumes},
		{filepath.Join(dir, "logs"), api.DiskLogs},
		{cmp.Or(d.BuildDir, dir), api.DiskBuildCache},
		{cmp.Or(d.LayersDir, dir), api.DiskUnpacked},
	} {
		f, err := d.measureDir(place.dir)
		if errors.Is(err, fs.ErrNotExist) {
			f, err = d.measureDir(dir)
		}
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(all, func(known fileSystem) bool { return known.ID == f.ID })
		if i < 0 {
			i = len(all)
			all = append(all, f)
		}
		all[i].kinds = append(all[i].kinds, place.kind)
	}
	return all, nil
}

// countInodes is Disks.Inodes for real file systems.
func countInodes(dir string) (all, free int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, &fs.PathError{Op: "count the inodes of", Path: dir, Err: err}
	}
	return int64(st.Files), int64(st.Ffree), nil
}
