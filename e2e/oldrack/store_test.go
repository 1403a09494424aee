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
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// sizeMax keeps the repository small.
const sizeMax = 200 << 10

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

// run starts a rack with the programs of a release, fills it, and shuts it down.
func run(t *testing.T, release programs.Release) *Rack {
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess, Bin: release.Programs(t)})
	upgrade, err := r.PlanUpgrade(t.Context())
	check(t, err)
	if upgrade.Format != release.Format {
		t.Fatalf("the rack has format %d, and programs.Releases says %d", upgrade.Format, release.Format)
	}
	fill(r, upgrade.Format)
	answers, err := Ask(t.Context(), r.Client, upgrade.Format)
	check(t, err)
	machine := r.Nodes()[0]
	machine.Stop()
	check(t, machine.Down())
	return &Rack{Ended: time.Now(), Format: upgrade.Format, Node: upgrade.Nodes[0].ID, NodeName: upgrade.Nodes[0].Name,
		Answers: answers, Files: read(t, machine.Data)}
}

const web = `environment: [WORDS]
services:
  web:
    image: redis:7
    command: sh -c 'echo "$WORDS"; exec sleep 100000'
    volumes: [/files]
    scale: {cpu: 20, memory: 64}
`

const withDatabase = web + `    resources: [cache]
resources:
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
timers:
  yearly: {schedule: "0 0 1 7 *", service: web, command: cat ` + File + `}
`

// fill does with the CLI of the release what its format allows.
func fill(r *rig.Test, format uint32) {
	app := func(args ...string) { r.Must(slices.Insert(args, 1, "-a", string(App))...) }
	write := func(text string) {
		app("exec", "web", "--", "sh", "-c", "mkdir -p "+filepath.Dir(File)+" && printf '"+text+"' >"+File)
	}
	manifest := web
	if format >= state.FormatBackups {
		manifest = withDatabase
	}
	r.BaseImages("redis")
	r.Must("apps", "create", string(App))
	app("env", "set", "WORDS="+Earlier)
	app("deploy", source(r.T, "convox.yml", manifest))
	write(Earlier)
	if format >= state.FormatVolumes {
		app("volumes", "backup", "web")
	}
	app("env", "set", "WORDS="+Precious, "--promote")
	write(Precious)
	if format >= state.FormatBackups {
		r.In("SET kept '"+Precious+"'\n").Must("resources", "console", "cache", "-a", string(App))
		app("resources", "backup", "cache")
	}
	r.Must("apps", "lock", string(App))
	r.Must("tokens", "create", "ci", "--role", "deployer", "--app", string(App))
	r.In("secret\n").Must("registries", "add", "images.example.com", "ann")
	r.Must("apps", "create", string(Site))
	r.Must("build", "-a", string(Site), source(r.T, "convox.yml", "services: {web: {build: ., command: /none}}",
		"Dockerfile", "FROM scratch\nCOPY page /page\n", "page", Precious))
}

// source returns a directory with files: names, each followed by its text.
func source(t *testing.T, files ...string) (dir string) {
	dir = t.TempDir()
	for i := 0; i < len(files); i += 2 {
		check(t, os.WriteFile(filepath.Join(dir, files[i]), []byte(files[i+1]), 0o644))
	}
	return dir
}

// read returns the files that belong to a stored rack.
func read(t *testing.T, dir string) (all []Entry) {
	const layerMax = 32 << 10
	data := os.DirFS(dir)
	for _, folder := range []string{"server", "node", "machine"} {
		check(t, fs.WalkDir(data, folder, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := d.Info()
			if err != nil || strings.HasPrefix(path, "server/registry/") && info.Size() > layerMax {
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
