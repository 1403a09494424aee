// Package configs takes the files and directories that a manifest names as configs from a source to a node. The CLI
// finds them to know what it must send, a server finds them again and packs them, and an agent unpacks them.
package configs

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"slipway/api"
)

// Entry is a file, a directory or a link of a source.
type Entry struct {
	Mode fs.FileMode
	Size int64
	Link string // the target of a link
}

// Source has the files of an app. Names are clean paths with slashes, and have no links above their last part.
type Source interface {
	// Stat does not follow a link. Its error is fs.ErrNotExist if there is no such entry.
	Stat(name string) (Entry, error)
	// List returns the names in a directory, sorted.
	List(dir string) ([]string, error)
}

// Item is a file or a directory of a config. It is never a link: a process could not follow that.
type Item struct {
	Entry
	Name string // below the config; "." is the config itself
	From string // in the source, without links
}

// Found is what some configs consist of.
type Found struct {
	// Items has those of each config by its path, each directory before what is in it.
	Items map[string][]Item
	// Links are those of the source that lead to them.
	Links []string

	source      Source
	files, size int64
}

// linksMax is how many links one path can lead through, as in Linux.
const linksMax = 40

// Find looks up the configs at some paths of a source. It refuses what is missing, leaves the source, or is too much.
func Find(source Source, paths []string) (*Found, error) {
	f := &Found{Items: map[string][]Item{}, source: source}
	for _, config := range paths {
		if f.Items[config] != nil {
			continue
		}
		if err := f.add(config, ".", config, nil); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// add adds what is at a path of the source to a config. above are the directories that it is in.
func (f *Found) add(config, name, at string, above []string) error {
	written := path.Join(config, name)
	from, e, err := f.follow(written, at)
	if err != nil {
		return err
	}
	if e.Mode.IsRegular() {
		f.size += min(e.Size, int64(api.ConfigBytesMax)+1)
	}
	switch f.files++; {
	case f.files > api.ConfigFilesMax || f.size > int64(api.ConfigBytesMax):
		return api.Errorf(api.CodeExhausted,
			"with %.200q, the configs have more than %s or %d files; copy large files into an image, and keep data in a volume",
			config, api.ConfigBytesMax, api.ConfigFilesMax)
	case !e.Mode.IsRegular() && !e.Mode.IsDir():
		return api.Errorf(api.CodeInvalid, "the config %.200q is neither a file nor a directory; remove it", written)
	case slices.Contains(above, from):
		return api.Errorf(api.CodeInvalid, "the config %.200q is a link to a directory above it; remove it", written)
	}
	f.Items[config] = append(f.Items[config], Item{e, name, from})
	if !e.Mode.IsDir() {
		return nil
	}
	names, err := f.source.List(from)
	for i := 0; i < len(names) && err == nil; i++ {
		err = f.add(config, path.Join(name, names[i]), path.Join(from, names[i]), append(above, from))
	}
	return err
}

// follow returns where a path leads in the source. written is its name for messages.
func (f *Found) follow(written, at string) (from string, e Entry, err error) {
	outside := api.Errorf(api.CodeInvalid,
		"the config %.200q leads out of the source; put the file itself there, not a link to it", written)
	from, rest := ".", strings.Split(at, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(from, rest[0])
		rest = rest[1:]
		if next == ".." {
			return "", e, outside
		}
		switch e, err = f.source.Stat(next); {
		case errors.Is(err, fs.ErrNotExist):
			return "", e, api.Errorf(api.CodeInvalid,
				"the source has no %.200q; create it, or correct its path under configs, which begins at the app's directory",
				path.Join(next, path.Join(rest...)))
		case err != nil:
			return "", e, err
		case e.Mode&fs.ModeSymlink == 0:
			from = next
		case path.IsAbs(e.Link):
			return "", e, outside
		case links == linksMax:
			return "", e, api.Errorf(api.CodeInvalid, "the config %.200q is a link that leads in a circle; remove it", written)
		default:
			links, f.Links, rest = links+1, append(f.Links, next), append(strings.Split(e.Link, "/"), rest...)
		}
	}
	return from, e, nil
}
