package proposals

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/klauspost/compress/zstd"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/internal/upstream"
)

// The settings of the official images, as far as Dockerfiles depend on them.
var (
	node = v1.Config{Cmd: []string{"node"}, Env: []string{
		"NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt", "NEXT_TELEMETRY_DISABLED=1"}}
	python = v1.Config{Cmd: []string{"python3"}, Env: []string{"LANG=C.UTF-8", "PIP_NO_DEPS=1"}}
	ruby   = v1.Config{Cmd: []string{"irb"}, Env: []string{"LANG=C.UTF-8"}}
	php    = v1.Config{Cmd: []string{"apache2-foreground"}, WorkingDir: "/var/www/html", StopSignal: "SIGWINCH"}
	java   = v1.Config{Env: []string{"JAVA_HOME=/usr/lib/jvm/default-java"}}
	hugo   = v1.Config{Entrypoint: []string{"hugo"}, User: "65534", WorkingDir: "/project"}
	elixir = v1.Config{Cmd: []string{"iex"}, Env: []string{"LANG=C.UTF-8"}}
	nginx  = v1.Config{Cmd: []string{"nginx", "-g", "daemon off;"}, StopSignal: "SIGQUIT"}
)

var usual = upstream.CurrentVersions()

// slimPython is the one image without libatomic, which Node needs. The official one lacks it too.
var slimPython = "python:" + usual.Python + "-slim"

// configs are the images that the Dockerfiles begin with. All others have the same files.
var configs = map[string]v1.Config{
	upstream.Alpine: {}, upstream.Nginx: nginx, "node:" + usual.Node + "-slim": node, slimPython: python,
}

// moreConfigs also has the earlier versions that apps with older packages get.
var moreConfigs = map[string]v1.Config{
	"node:" + usual.Node: node, "node:24": node, "node:24-slim": node,
	"python:" + usual.Python: python, "python:3.13": python, "python:3.13-slim": python, "python:3.11-slim": python,
	"ruby:" + usual.Ruby + "-slim": ruby, "ruby:3.4-slim": ruby,
	"php:" + usual.PHP + "-apache": php, "php:8.4-apache": php, upstream.Composer: {},
	"maven:3-eclipse-temurin-17": java, "eclipse-temurin:17-jre": java, "gohugoio/hugo:latest": hugo,
	"rust:1-" + usual.Debian: {}, "debian:" + usual.Debian + "-slim": {},
	"elixir:" + usual.Elixir: elixir, "elixir:" + usual.Elixir + "-slim": elixir,
}

// withoutLibatomic returns a layer that deletes the library.
func withoutLibatomic(t *testing.T) v1.Layer {
	t.Helper()
	gone := map[string][]byte{}
	for _, name := range []string{"libatomic.so.1", "libatomic.so.1.2.0"} {
		gone["usr/lib/x86_64-linux-gnu/.wh."+name], gone["usr/lib/aarch64-linux-gnu/.wh."+name] = nil, nil
	}
	layer, err := crane.Layer(gone)
	if err != nil {
		t.Fatal(err)
	}
	return layer
}

// baseImages makes the images and puts them into the registry of the rack.
func baseImages(t *testing.T, r *rig.Test) {
	t.Helper()
	dir := t.TempDir()
	kept := filepath.Join(dir, "kept")
	unlock, err := programs.Images(kept)
	if err != nil {
		t.Fatal(err)
	}
	file := func() string {
		defer unlock()
		return rootArchive(t, kept)
	}()
	layer, err := tarball.LayerFromFile(file)
	if err != nil {
		t.Fatal(err)
	}
	images := map[string]v1.Image{}
	for _, some := range []map[string]v1.Config{configs, moreConfigs} {
		for name, config := range some {
			config.Env = append([]string{"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, config.Env...)
			layers := []v1.Layer{layer}
			if name == slimPython {
				layers = append(layers, withoutLibatomic(t))
			}
			if images[name], err = mutate.AppendLayers(empty.Image, layers...); err == nil {
				images[name], err = mutate.ConfigFile(images[name], withConfig(t, images[name], config))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if !all() {
			break
		}
	}
	saved := filepath.Join(dir, "images.tar")
	if err := crane.MultiSave(images, saved); err != nil {
		t.Fatal(err)
	}
	r.Must("images", "push", saved)
}

// rootArchive returns the archive with the files of the images. It is kept until there are newer package lists. It is
// kept compressed, or each run would compress it twice: for its digest, and to save it.
func rootArchive(t *testing.T, kept string) (file string) {
	t.Helper()
	kind := "quick"
	if all() {
		kind = "all"
	}
	need.Program(t, "npm")
	script, err := os.ReadFile("testdata/base.sh")
	if err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(kept, fmt.Sprintf("%s-%.4x.tar.zst", kind, sha256.Sum256(script)))
	lists, errLists := os.Stat("/var/lib/apt/lists")
	made, err := os.Stat(file)
	if err == nil && errLists == nil && made.ModTime().After(lists.ModTime()) {
		return file
	}
	dir, err := os.MkdirTemp(kept, "root-*.part") // beside the file, so that it can be renamed
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	if out, err := exec.Command("testdata/base.sh", dir, kind).CombinedOutput(); err != nil {
		t.Fatalf("base.sh: %v\n%s", err, out)
	}
	packed := filepath.Join(dir, "root.tar.zst")
	if err = compress(filepath.Join(dir, "root.tar"), packed); err == nil {
		err = os.Rename(packed, file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func compress(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	z, err := zstd.NewWriter(out)
	if err == nil {
		_, err = io.Copy(z, in)
		err = errors.Join(err, z.Close())
	}
	return errors.Join(err, out.Close())
}

func withConfig(t *testing.T, image v1.Image, config v1.Config) *v1.ConfigFile {
	t.Helper()
	file, err := image.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	file = file.DeepCopy()
	file.OS, file.Architecture, file.Config = "linux", runtime.GOARCH, config
	return file
}

// hasBaseImages ends a test whose Dockerfile names an image that the rack lacks, and would ask a public registry for.
func hasBaseImages(t *testing.T, dir string) {
	t.Helper()
	files, _ := filepath.Glob(dir + "/*Dockerfile") // the pattern is well formed
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range regexp.MustCompile(`(?m)(?:^FROM |--from=)(\S+:\S+)`).FindAllStringSubmatch(string(text), -1) {
			image := found[1]
			if strings.Count(image, "/") == 2 { // the rack finds REGISTRY/org/tool as org/tool
				_, image, _ = strings.Cut(image, "/")
			}
			_, quick := configs[image]
			if _, more := moreConfigs[image]; !quick && !more && !strings.HasPrefix(image, "golang:") {
				t.Fatalf("%s needs %s, which the test does not make", file, found[1])
			}
		}
	}
}
