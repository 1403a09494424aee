package files

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/internal/space"
)

func entry(path string, mode uint32) *filetree.Entry {
	return &filetree.Entry{Path: path, Mode: mode, UID: uint32(os.Getuid()), GID: uint32(os.Getgid())}
}

// built applies records to a new directory, and returns it and the file with its list.
func built(t *testing.T, records ...filetree.Record) (dir, list string, err error) {
	var stream, entries bytes.Buffer
	w, lw := filetree.NewWriter(&stream), filetree.NewWriter(&entries)
	for _, r := range records {
		_ = w.Write(r) // a buffer takes everything
	}
	_ = w.End()
	dir, list = t.TempDir(), filepath.Join(t.TempDir(), "list")
	err = build(dir, &stream, lw, nil)
	_ = lw.End()
	if err := os.WriteFile(list, entries.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, list, err
}

func create(e *filetree.Entry) filetree.Record {
	return filetree.Record{Kind: filetree.Create, Entry: e}
}

// TestTheComparisonFindsEachDifference changes a restored file before it is compared with its list.
func TestTheComparisonFindsEachDifference(t *testing.T) {
	text, file := []byte("precious"), entry("data/a", filetree.Regular|0o644)
	file.Size, file.Chunks = 8, []filetree.Chunk{{Length: 8, Hash: sha256.Sum256(text)}}
	data := filetree.Record{Kind: filetree.Data, Hash: file.Chunks[0].Hash, Data: new(filetree.Codec).Compress(nil, text)}
	for want, change := range map[string]func(path string) error{
		"":             func(string) error { return nil },
		"missing":      os.Remove,
		"not in":       func(path string) error { return os.Mkdir(path+"b", 0o700) },
		"type or mode": func(path string) error { return os.Chmod(path, 0o600) },
		"length":       func(path string) error { return os.Truncate(path, 9) },
		"contents":     func(path string) error { return os.WriteFile(path, []byte("previous"), 0) },
	} {
		dir, list, err := built(t, create(entry("data", filetree.Directory|0o755)), create(file), data)
		if err == nil {
			err = change(dir + "/data/a")
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range []string{"/data", "/data/a"} {
			_ = os.Chtimes(dir+path, time.Time{}, time.Unix(0, 0)) // one is gone
		}
		p := &pass{visitor: &comparer{make([]byte, 8)}, frozen: true}
		err = p.run(t.Context(), dir, []string{"data"}, list, os.DevNull)
		if want == "" && err != nil || want != "" && (!filetree.IsDamaged(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestADamagedListWritesNothingOutside: its entries lead through a link to another directory of the test.
func TestADamagedListWritesNothingOutside(t *testing.T) {
	outside := t.TempDir()
	if err := os.WriteFile(outside+"/a", []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	link, toFile, second := entry("data/link", filetree.Symlink), entry("data/link", filetree.Symlink), entry("data/z", filetree.Regular)
	link.Target, toFile.Target, second.First = outside, outside+"/a", "data/link/a"
	for name, records := range map[string][]filetree.Record{
		"a file below it": {create(link), create(entry("data/link/a", filetree.Regular))},
		"a hard link":     {create(link), create(second)},
		"an update":       {create(toFile), {Kind: filetree.Update, Entry: entry("data/link", filetree.Regular)}},
	} {
		_, _, err := built(t, append([]filetree.Record{create(entry("data", filetree.Directory|0o755))}, records...)...)
		if text, _ := os.ReadFile(outside + "/a"); err == nil || string(text) != "precious" {
			t.Errorf("%s: %v; the file has %q", name, err, text)
		}
	}
}

// TestALargeDiskNeedsNoTenth: a backup is proved on any disk whose reserve stays free.
func TestALargeDiskNeedsNoTenth(t *testing.T) {
	for disk, want := range map[api.Bytes]api.Bytes{20 * api.GiB: api.GiB, 4000 * api.GiB: 2560 * api.MiB} {
		if got := (space.Disk{Size: disk}).At(spareForProof); got != want {
			t.Errorf("a disk of %s keeps %s free, want %s", disk, got, want)
		}
	}
}
