package oldrack

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// sizeMax keeps the repository small.
const sizeMax = 400 << 10

// TestStoreRacks writes the file of each release that has none. It also fills a rack of the last release, so that this
// code still works at the next one.
func TestStoreRacks(t *testing.T) {
	need.Long(t)
	need.Rack(t)
	for _, release := range programs.Releases() {
		_, err := os.Stat(archive(release.Version))
		missing := errors.Is(err, fs.ErrNotExist)
		if !missing && release != programs.LastRelease() {
			continue
		}
		t.Run(release.Version, func(t *testing.T) {
			t.Parallel()
			packed := pack(t, run(t, release))
			if len(packed) > sizeMax {
				t.Fatalf("the rack has %d bytes, the limit is %d", len(packed), sizeMax)
			}
			if missing {
				check(t, os.WriteFile(archive(release.Version), packed, 0o644))
			}
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run starts a rack with the programs of a release, fills it, and kills it.
func run(t *testing.T, release programs.Release) *Rack {
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess, Bin: release.Programs(t)})
	upgrade, err := r.PlanUpgrade(t.Context())
	check(t, err)
	if upgrade.Format != release.Format {
		t.Fatalf("the rack has format %d, and programs.Releases says %d", upgrade.Format, release.Format)
	}
	stored := &Rack{Release: release, Node: upgrade.Nodes[0].ID, NodeName: upgrade.Nodes[0].Name,
		HTTP: r.Rack.HTTP, HTTPS: r.HTTPS}
	f := filler{r, stored}
	f.fill()
	stored.Answers, err = Ask(t.Context(), r.Client, release)
	check(t, err)
	backup := filepath.Join(t.TempDir(), "backup")
	r.In(Passphrase+"\n").Must("rack", "backup", backup)
	sealed, err := os.ReadFile(backup)
	check(t, err)
	f.leaveUnfinished()

	machine := r.Nodes()[0]
	machine.Kill()
	stored.Ended = time.Now()
	stored.Files = append(read(t, machine.Data), Entry{"backup/" + BackupFile, 0o600, sealed})
	return stored
}

// read returns the files that belong to a stored rack.
func read(t *testing.T, dir string) (all []Entry) {
	data := os.DirFS(dir)
	for _, folder := range []string{"server", "node", "machine"} {
		check(t, fs.WalkDir(data, folder, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil || leftOut(path, info) {
				return err
			}
			e := Entry{Path: path, Mode: info.Mode()}
			if !d.IsDir() {
				e.Data, err = fs.ReadFile(data, path)
			}
			all = append(all, e)
			return err
		}))
	}
	return all
}

// leftOut reports whether a file would only make the rack large.
func leftOut(path string, info fs.FileInfo) bool {
	const blobMax = 32 << 10
	switch {
	case info.IsDir():
		return false
	case !info.Mode().IsRegular(), path == "node/ballast":
		return true
	case strings.HasPrefix(path, "node/volumes/") && strings.Contains(path, "resource-database"):
		return info.Name() != "PG_VERSION"
	}
	isBlob := strings.HasPrefix(path, "server/registry/") || strings.HasPrefix(path, "server/vault/")
	return isBlob && info.Size() > blobMax
}

func pack(t *testing.T, r *Rack) []byte {
	text, err := json.MarshalIndent(r, "", "\t")
	check(t, err)
	var packed bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	check(t, err)
	out := tar.NewWriter(zipped)
	for _, e := range append(r.Files, Entry{about, 0o644, text}) {
		h := &tar.Header{Name: e.Path, Mode: int64(e.Mode.Perm()), Size: int64(len(e.Data)), ModTime: r.Ended}
		if e.Mode.IsDir() {
			h.Typeflag = tar.TypeDir
		}
		check(t, out.WriteHeader(h))
		_, err := out.Write(e.Data)
		check(t, err)
	}
	check(t, errors.Join(out.Close(), zipped.Close()))
	return packed.Bytes()
}
