package strays

import (
	"bytes"
	"cmp"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"slipway/api"
	"slipway/api/pattern"
)

// Layer is the file system of a container: what it has written, and the layers of its image.
type Layer struct {
	Written string
	Image   []string
	// Declared are the paths with data that the image declares with VOLUME, sorted.
	Declared []string
	// Carried is the directory with the strays that the container got from an earlier one; "" for none.
	Carried string
}

// What names tell. They only decide what is reported; KeepRest keeps the other files too.
var (
	// scratch matches the directories whose files nobody misses, or that only programs fill.
	scratch = pattern.New(`(?i)cache|^(te?mp|logs?|run|sessions?|framework|node_modules|vendor|site-packages|` +
		`thumb(nail)?s?|previews?|staticfiles|\.git|\.npm|\.next|\.pki|\.mozilla|chromium|google-chrome)$`)
	// system matches the places where package managers have databases.
	system  = pattern.New(`^(usr/lib|usr/share/rpm|var/lib/(rpm|dnf|apt|dpkg)|etc/pki|dev|proc|sys)$`)
	uploads = pattern.New(`(?i)^((user[_-]?)?uploads?|uploaded[_-]?files|attachments|avatars|media|mediafiles|storage)$`)
	// noUpload matches the files that a program writes for itself.
	noUpload = pattern.New(`(?i)^\.|cache|^index\.html?$|\.(log|pid|lock|sock|te?mp|php|pyc?|js|css|map|key)$|` +
		`\.log\.|-(wal|shm|journal)$`)
	document = pattern.New(`(?i)\.(jpe?g|png|gif|webp|heic|pdf|mp[34]|mov|docx?|xlsx?|odt)$`)
	// bucket matches the directories by which programs spread their files: dates, and parts of hashes.
	bucket = pattern.New(`^(\d+|[0-9a-f]{2}|[0-9a-f-]{16,})$`)
)

// The limits of a look: entries of the layer, and bytes of a path.
const entriesMax, pathMax = 200_000, 300

// finder is one look at a layer.
type finder struct {
	Layer
	root             *os.Root
	started, serving time.Time
	found            map[string]*api.Stray
}

// Find returns the strays in a layer, the largest first. A database counts if it has changed since the process started.
// Uploads count from when it began to serve: before that, it may have unpacked its own files.
func Find(l Layer, started, serving time.Time) ([]api.Stray, error) {
	root, err := os.OpenRoot(l.Written)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	f, seen := &finder{l, root, started, serving, map[string]*api.Stray{}}, 0
	err = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, gone error) error {
		switch seen++; {
		case seen > entriesMax:
			return fs.SkipAll
		case gone != nil:
		case d.IsDir() && (scratch.MatchString(d.Name()) || system.MatchString(name)):
			return fs.SkipDir
		case d.Type().IsRegular():
			f.file(name, d)
		}
		return nil
	})
	var all []api.Stray
	for _, name := range slices.Sorted(maps.Keys(f.found)) {
		if len(name) <= pathMax && utf8.ValidString(name) && !strings.ContainsFunc(name, unicode.IsControl) {
			all = append(all, *f.found[name])
		}
	}
	slices.SortStableFunc(all, func(a, b api.Stray) int { return cmp.Compare(b.Size, a.Size) })
	return all[:min(len(all), api.StraysMax)], err
}

// file judges a regular file.
func (f *finder) file(name string, d fs.DirEntry) {
	info, err := d.Info()
	if err != nil || info.Size() == 0 || scratch.MatchString(d.Name()) {
		return
	}
	changed := time.Unix(info.Sys().(*syscall.Stat_t).Ctim.Unix())
	if log, err := f.root.Lstat(name + "-wal"); err == nil && log.ModTime().After(info.ModTime()) {
		info = grown{info, log}
	}
	switch carried := f.Carried != "" && exists(path.Join(f.Carried, name)); {
	case changed.Before(f.started) && !carried:
	case f.isSQLite(name):
		if carried || !info.ModTime().Before(f.started) { // or it is that of the image, and was only opened
			f.found[name] = &api.Stray{Path: "/" + name, SQLite: true, Files: 1, Size: api.Bytes(info.Size()),
				Beside: f.inImage(path.Dir(name))}
		}
	case f.declaredFor(name) != "":
		f.count(f.declaredFor(name), api.Bytes(info.Size()))
	case (carried || !changed.Before(f.serving)) && !noUpload.MatchString(d.Name()):
		f.upload(name, api.Bytes(info.Size()))
	}
}

// grown describes a database with its write-ahead log.
type grown struct {
	fs.FileInfo
	log fs.FileInfo
}

// Size implements fs.FileInfo.
func (g grown) Size() int64 { return g.FileInfo.Size() + g.log.Size() }

// ModTime implements fs.FileInfo.
func (g grown) ModTime() time.Time { return g.log.ModTime() }

// upload counts a file for the directory of uploads that it is in, if there is one.
func (f *finder) upload(name string, size api.Bytes) {
	dirs := strings.Split(path.Dir(name), "/")
	if i := slices.IndexFunc(dirs, uploads.MatchString); i >= 0 {
		dirs = dirs[:i+1]
	} else {
		for len(dirs) > 1 && bucket.MatchString(dirs[len(dirs)-1]) {
			dirs = dirs[:len(dirs)-1]
		}
		if !document.MatchString(name) || slices.Contains(dirs, "assets") ||
			f.found[path.Join(dirs...)] == nil && f.inImage(path.Join(dirs...)) {
			return
		}
	}
	f.count(path.Join(dirs...), size)
}

// count counts a file for a directory that is reported.
func (f *finder) count(dir string, size api.Bytes) {
	if f.found[dir] == nil {
		f.found[dir] = &api.Stray{Path: "/" + dir}
	}
	f.found[dir].Files++
	f.found[dir].Size += size
}

var sqliteHeader = []byte("SQLite format 3\x00")

// isSQLite reads the beginning of a file. The process may have put a pipe in its place.
func (f *finder) isSQLite(name string) bool {
	file, err := f.root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	head := make([]byte, len(sqliteHeader))
	_, err = io.ReadFull(io.NewSectionReader(file, 0, int64(len(head))), head)
	return err == nil && bytes.Equal(head, sqliteHeader)
}

// inImage reports whether the image has more in a directory than what keeps it in git.
func (f *finder) inImage(dir string) bool {
	return dir == "." || slices.ContainsFunc(f.Image, func(layer string) bool {
		own, err := os.OpenInRoot(layer, dir)
		if err != nil {
			return false
		}
		defer own.Close()
		names, _ := own.Readdirnames(10) // none if it is a file
		return slices.ContainsFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, ".") && f.found[path.Join(dir, name)] == nil
		})
	})
}
