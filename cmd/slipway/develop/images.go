package develop

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"strings"

	"slipway/api"
	"slipway/api/tree"
	"slipway/manifest"
	"slipway/source"
	"slipway/source/recipe"
)

// image says how files of the developer come into the image of a service.
type image struct {
	service api.ServiceName
	// context is the directory that the image is built from, below that of the app; "." for all of it.
	context    string
	dockerfile string // below context
	recipe     *recipe.Recipe
	ignored    func(name string) bool
	restart    bool // every change starts new processes
}

// plan is what the manifest and the Dockerfiles say.
type plan struct {
	own      map[string]string // the variables that only this session has
	manifest *manifest.Manifest
	file     string // name of the manifest
	images   []*image
	env      map[string]string // of the app
}

// readPlan reads the manifest and the Dockerfiles. env is the environment of the app.
func readPlan(m source.ManifestFile, files *source.Files, env map[string]string) (*plan, error) {
	loaded, err := manifest.Load(m.Text, manifest.Options{Env: env, SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name, err)
	}
	p := &plan{manifest: loaded, file: filepath.ToSlash(m.Name), env: env}
	for i := range loaded.Services {
		s := &loaded.Services[i]
		if s.Spec.Build == nil {
			continue
		}
		image, err := readImage(s, files, env)
		if err != nil {
			return nil, fmt.Errorf("service %s: %w", s.Spec.Name, err)
		}
		p.images = append(p.images, image)
	}
	p.markBases()
	return p, nil
}

// imageOf returns the image of a service; nil if it is not built from the files.
func (p *plan) imageOf(service api.ServiceName) *image {
	for _, i := range p.images {
		if i.service == service {
			return i
		}
	}
	return nil
}

func readImage(s *manifest.Service, files *source.Files, env map[string]string) (*image, error) {
	b := s.Spec.Build
	i := &image{service: s.Spec.Name, context: path.Clean(filepath.ToSlash(cmp.Or(b.Path, "."))),
		dockerfile: filepath.ToSlash(cmp.Or(b.Dockerfile, "Dockerfile")), restart: s.Restart}
	text, err := files.Text(path.Join(i.context, i.dockerfile))
	if errors.Is(err, fs.ErrNotExist) && i.dockerfile == "Dockerfile" { // as Docker does
		if text, err = files.Text(path.Join(i.context, "dockerfile")); err == nil {
			i.dockerfile = "dockerfile"
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, api.Errorf(api.CodeInvalid, "there is no %s; add one, or name it under build.manifest",
			path.Join(i.context, i.dockerfile))
	}
	if err != nil {
		return nil, err
	}
	args := map[string]string{}
	maps.Copy(args, env)
	for _, a := range b.Args {
		if name, value, ok := strings.Cut(a, "="); ok {
			args[name] = value
		}
	}
	if i.recipe, err = recipe.Read(text, b.Target, args); err != nil {
		return nil, fmt.Errorf("%s: %w", path.Join(i.context, i.dockerfile), err)
	}
	i.ignored, err = files.ContextIgnores(i.context, i.dockerfile)
	return i, err
}

// effect returns what a changed file means for the image.
func (i *image) effect(c fileChange) recipe.Effect {
	name := c.path()
	if i.context != "." {
		var inside bool
		if name, inside = strings.CutPrefix(name, i.context+"/"); !inside {
			return recipe.Effect{}
		}
	}
	switch name {
	case i.dockerfile, i.dockerfile + ".dockerignore", ".dockerignore":
		return recipe.Effect{Rebuild: true}
	}
	if i.ignored(name) {
		return recipe.Effect{}
	}
	dir := c.after.Type == tree.Dir || c.after.Type == tree.None && c.before.Type == tree.Dir
	return i.recipe.Of(name, dir)
}

// file is a file of the developer, and what a process should have because of it.
type file struct {
	tree.Entry

	local string // path below the directory of the app
}

// wanted returns what the processes of an image should have because of some changes.
func (i *image) wanted(changes []fileChange) (files []file) {
	for _, c := range changes {
		for _, to := range i.effect(c).Targets {
			files = append(files, file{c.wanted(to), c.path()})
		}
	}
	return order(files)
}

// order sorts files as orderChanges does.
func order(files []file) []file {
	local, entries := map[string]string{}, []tree.Entry(nil)
	for _, f := range files {
		local[f.Path] = f.local
		entries = append(entries, f.Entry)
	}
	out := make([]file, 0, len(files))
	for _, e := range orderChanges(entries) {
		out = append(out, file{e, local[e.Path]})
	}
	return out
}

// rebuild returns the first of some changes that needs a build, and why; "" if none does.
func (p *plan) rebuild(changes []fileChange) string {
	for _, c := range changes {
		if c.path() == p.file {
			return c.path()
		}
		for _, i := range p.images {
			e := i.effect(c)
			if e.Rebuild || i.restart && len(e.Targets) > 0 {
				return c.path()
			}
		}
	}
	return ""
}
