package real

import (
	"compress/gzip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// pushDebian puts debian:12 into the rack: a minimal system in which apt works, like the official image.
func pushDebian(r *rig.Test) {
	r.T.Helper()
	pushImage(r, "debian:12", v1.Config{Cmd: []string{"bash"}}, debianRoot(r.T))
}

// pushImage puts an image into the rack, as if somebody had published it. Its layers are archives.
func pushImage(r *rig.Test, name string, config v1.Config, layers ...string) {
	r.T.Helper()
	config.Env = append(config.Env, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"}, Config: config,
	})
	must(r.T, err)
	for _, file := range layers {
		layer, err := tarball.LayerFromFile(file, tarball.WithCompressionLevel(gzip.NoCompression))
		must(r.T, err)
		image, err = mutate.AppendLayers(image, layer)
		must(r.T, err)
	}
	saved := filepath.Join(r.T.TempDir(), "image.tar")
	must(r.T, crane.Save(image, name, saved))
	r.Must("images", "push", saved)
	must(r.T, os.Remove(saved))
}

// binLayer returns an archive that has programs in /usr/local/bin.
func binLayer(t *testing.T, programs ...string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "bin.tar")
	args := []string{"-cf", file, "--owner=0", "--group=0", "--transform=s,^,usr/local/bin/,"}
	for _, program := range programs {
		dir, err := filepath.Abs(filepath.Dir(program))
		must(t, err)
		args = append(args, "-C", dir, filepath.Base(program))
	}
	if out, err := exec.Command("tar", args...).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return file
}

// debianRoot returns an archive with the files of a minimal system that has some packages. It is made once.
func debianRoot(t *testing.T, packages ...string) (file string) {
	t.Helper()
	kept := filepath.Join(t.TempDir(), "kept")
	unlock, err := programs.Images(kept)
	must(t, err)
	defer unlock()
	file = filepath.Join(kept, strings.Join(append([]string{"debian-12"}, packages...), "_")+".tar")
	if _, err := os.Stat(file); err == nil {
		return file
	}
	part := filepath.Join(kept, "debian-12.part.tar")
	defer os.Remove(part) // already renamed, unless something failed
	need.Program(t, "mmdebstrap")
	out, err := exec.Command("mmdebstrap", "--quiet", "--variant=apt", "--skip=output/dev", "--dpkgopt=force-unsafe-io",
		`--customize-hook=printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$1/usr/sbin/policy-rc.d"`,
		"--include="+strings.Join(append(packages, "apt"), ","), "bookworm", part).CombinedOutput()
	if err != nil {
		t.Fatalf("mmdebstrap: %v\n%s", err, out)
	}
	must(t, os.Rename(part, file))
	return file
}

// versions returns the oldest and the newest version that Debian has of a package now. After a point release, they are
// the same.
func versions(r *rig.Test, name string) (oldest, newest string) {
	r.T.Helper()
	r.Must("apps", "create", "apt")
	dir := r.T.TempDir()
	for file, text := range map[string]string{
		"slipway.yml": "services: {apt: {build: .}}",
		"Dockerfile":  "FROM debian:12\nRUN apt-get -qq update && apt-cache madison " + name,
	} {
		must(r.T, os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644))
	}
	log := r.Must("build", dir, "-a", "apt")
	for line := range strings.Lines(log) {
		if columns := strings.Split(line, "|"); len(columns) == 3 {
			if oldest = strings.TrimSpace(columns[1]); newest == "" {
				newest = oldest
			}
		}
	}
	if newest == "" {
		r.T.Fatalf("Debian has no %s:\n%s", name, log)
	}
	return oldest, newest
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
