package strays

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"slipway/api"
)

// declaredFor returns the VOLUME of the image that a file is in, relative to the root; "" for none. A directory with
// files of the image does not count, because programs keep their caches beside their code.
func (f *finder) declaredFor(name string) string {
	for _, dir := range f.Declared {
		if dir = dir[1:]; strings.HasPrefix(name, dir+"/") && (f.found[dir] != nil || !f.inImage(dir)) {
			return dir
		}
	}
	return ""
}

// UseOf reports whether the directory of a volume has a file that the layers of an image do not have at its mount path.
// Empty files do not count, because they are the mount points of other files. If it cannot tell, the volume is used.
func UseOf(dir, at string, image []string) api.VolumeUse {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return api.VolumesUsed
	}
	defer root.Close()
	use, seen := api.VolumesUnused, 0
	_ = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error { // errors end up in use
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if seen++; err != nil || seen > entriesMax || info.Mode().IsRegular() && info.Size() > 0 &&
			!slices.ContainsFunc(image, func(layer string) bool { return hasFile(layer, path.Join(at[1:], name), info) }) {
			use = api.VolumesUsed
			return fs.SkipAll
		}
		return nil
	})
	return use
}

// hasFile reports whether a layer has a file with the size and the time of another one, as a copy of it would.
func hasFile(layer, name string, like fs.FileInfo) bool {
	root, err := os.OpenRoot(layer)
	if err != nil {
		return false
	}
	defer root.Close()
	info, err := root.Lstat(name)
	return err == nil && info.Size() == like.Size() && info.ModTime().Equal(like.ModTime())
}
