// Package volumesync applies the changes of an app's source to a volume that the app also writes to.
//
// It compares three versions of each file: the one that it copied last, the source's, and the volume's. Its record is
// in the volume, so that backups, clones and moves take it along. It never deletes what the app has written.
package volumesync

import (
	"cmp"
	"maps"
	"slices"

	"slipway/internal/filetree"
)

// entry describes what is at a path. The zero value stands for nothing.
type entry struct {
	// Sum is the hash of a file, or directory, or other.
	Sum        string `json:"sum"`
	Executable bool   `json:"executable,omitempty"`
	Binary     bool   `json:"binary,omitempty"`
	SQLite     bool   `json:"sqlite,omitempty"`
}

// The values of entry.Sum for what is not a regular file.
const directory, other = "directory", "other"

// tree has entries by their paths in the volume.
type tree map[string]entry

// plan says how a volume changes. Its lists are sorted.
type plan struct {
	remove, write []string
	// save are those of write at which the app has its own version.
	save []string
	// kept are the SQLite databases that both the app and the source have changed. They stay as the app has them.
	kept []string
	// database is another binary file that both the app and the source have changed; "" if there is none.
	database string
	// copied is what counts as copied from the source afterwards.
	copied tree
}

// decide compares what was copied last with the source and the volume.
//
// A binary file that both sides have changed is most likely a database, which the developer also runs locally. Of a
// SQLite database, only its own files are held back. Any file around another kind may be part of it, so then only text
// files that the app has not touched are updated, and nothing is added.
// For the same reason, nothing is removed if the source drops a binary file that the app has changed.
func decide(copied, source, volume tree) plan {
	p := plan{copied: tree{}}
	maps.Copy(p.copied, source)
	touched := func(name string) bool { return volume[name].Sum != copied[name].Sum }
	conflicts := func(name string) bool {
		return touched(name) && volume[name].Sum != "" && volume[name].Sum != source[name].Sum
	}
	changed := slices.DeleteFunc(slices.Sorted(maps.Keys(source)), func(name string) bool {
		return source[name] == copied[name] || source[name] == volume[name] ||
			source[name].Sum == copied[name].Sum && touched(name) // only its mode has changed
	})
	held := writtenDatabases(volume, conflicts)
	p.kept = slices.DeleteFunc(slices.Clone(changed), func(n string) bool { return !held[n] || !volume[n].SQLite })
	for _, name := range changed {
		if conflicts(name) && volume[name].Binary && !held[name] {
			p.database = cmp.Or(p.database, name)
		}
	}
	for _, name := range changed {
		if held[name] || p.database != "" && (touched(name) || volume[name].Sum == "" || source[name].Binary) {
			p.copied[name] = copied[name]
			continue
		}
		p.write = append(p.write, name)
		if conflicts(name) {
			p.save = append(p.save, name)
		}
	}
	maps.DeleteFunc(p.copied, func(_ string, e entry) bool { return e.Sum == "" })
	dropped := slices.DeleteFunc(slices.Sorted(maps.Keys(copied)), func(n string) bool { return source[n].Sum != "" })
	if p.database == "" && !slices.ContainsFunc(dropped, func(n string) bool { return conflicts(n) && volume[n].Binary }) {
		p.remove = slices.DeleteFunc(dropped, func(name string) bool { return touched(name) || held[name] })
	}
	return p
}

// writtenDatabases returns all files of the SQLite databases in a volume that the app has written to, even if the
// writes are still in the write-ahead log. differs reports whether the app has its own version of a file.
func writtenDatabases(volume tree, differs func(name string) bool) map[string]bool {
	all := map[string]bool{}
	for name, e := range volume {
		files := append(filetree.Companions(name), name)
		if e.SQLite && (differs(name) || differs(name+"-wal") && volume[name+"-wal"].Binary) {
			for _, file := range files {
				all[file] = true
			}
		}
	}
	return all
}
