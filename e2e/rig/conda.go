package rig

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/internal/upstream"
)

// condaImage is an image with programs from conda-forge, on top of an image from Debian's packages.
type condaImage struct {
	base     string // a name that images.Service knows
	name     string
	version  string
	packages []string
	files    map[string]string // more files, by their paths
	dirs     []string          // more directories of this machine, which keep their paths
	change   func(*v1.Config)  // nil keeps the base image's command and volumes
}

// CondaImage pushes an image with the programs of packages of conda-forge, on top of the image of Debian's version.
// Its tag is their version. files are added to it, by their paths.
func (r *Test) CondaImage(base, name, version string, files map[string]string, packages ...string) {
	r.T.Helper()
	c := condaImage{base: base, name: name, version: version, files: files}
	for _, p := range packages {
		c.packages = append(c.packages, p+"="+version)
	}
	image := r.fromConda(c)
	if base == "postgres" && !upstream.Older(version, "18") {
		image = r.likePostgres18(image)
	}
	r.push(name+":"+version, image)
}

func (r *Test) fromConda(c condaImage) v1.Image {
	r.T.Helper()
	prefix, err := filepath.EvalSymlinks(need.Conda(r.T, c.packages...))
	r.check(err)
	img, err := mutate.AppendLayers(r.fromDebian(c.base), r.layer(append(c.dirs, prefix), c.files))
	r.check(err)
	file, err := img.ConfigFile()
	r.check(err)
	config := withPrograms(file.Config, c, prefix)
	if c.change != nil {
		c.change(&config)
	}
	img, err = mutate.Config(img, config)
	r.check(err)
	return img
}

func (r *Test) fromDebian(name string) v1.Image {
	r.T.Helper()
	cache := filepath.Join(r.T.TempDir(), "cache")
	unlock, err := programs.Images(cache)
	r.check(err)
	defer unlock()
	img, _, err := images.Service(name, cache)
	r.check(err)
	return img
}

// layer returns a layer with directories of this machine, and with files that everybody can read and run.
func (r *Test) layer(dirs []string, files map[string]string) v1.Layer {
	r.T.Helper()
	work := r.T.TempDir()
	archive := filepath.Join(work, "layer")
	args := []string{"-cf", archive, "--exclude=include", "--exclude=*.a", "--exclude=*.js.map", "--exclude=*.d.ts"}
	for _, dir := range dirs {
		args = append(args, "-C", "/", dir[1:])
	}
	for path, text := range files {
		r.check(os.MkdirAll(filepath.Dir(filepath.Join(work, path)), 0o755))
		r.check(os.WriteFile(filepath.Join(work, path), []byte(text), 0o755))
		args = append(args, "-C", work, path)
	}
	if out, err := exec.Command("tar", args...).CombinedOutput(); err != nil {
		r.T.Fatalf("tar: %v\n%s", err, out)
	}
	layer, err := tarball.LayerFromFile(archive, tarball.WithCompressionLevel(0))
	r.check(err)
	return layer
}

// withPrograms returns the configuration of an image whose programs are those below a prefix.
func withPrograms(c v1.Config, image condaImage, prefix string) v1.Config {
	var env []string
	for _, variable := range c.Env {
		switch key, value, _ := strings.Cut(variable, "="); {
		case key == "PATH":
			env = append(env, "PATH="+prefix+"/bin:"+value)
		case key == strings.ToUpper(image.base)+"_VERSION":
			env = append(env, strings.ToUpper(image.name)+"_VERSION="+image.version)
		case key == "PG_MAJOR", strings.HasSuffix(key, "_VERSION"):
			env = append(env, key+"="+image.version)
		default:
			env = append(env, variable)
		}
	}
	c.Env = env
	return c
}
