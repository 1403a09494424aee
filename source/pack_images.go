package source

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"

	"slipway/api"
	"slipway/internal/dotenv"
	"slipway/manifest"
	"slipway/source/recipe"
)

// image is the image of a service, with what its Dockerfile and its ignore lists say about the source's files.
type image struct {
	service manifest.Service
	context string
	recipe  *recipe.Recipe // nil if the Dockerfile cannot be read, which the build will report
	// least is the lowest fate that can be relied on.
	least recipe.Fate
	// derived means that Slipway has written the Dockerfile.
	derived bool
	ignores []*patternmatcher.PatternMatcher
	// ignoreFile is the list to which the user can add a line.
	ignoreFile string
}

// imagesOf returns the images that a manifest builds. If that depends on the app's variables, it assumes the usual one,
// and that others may need any file.
func (s *source) imagesOf(m ManifestFile, r Request) (images []*image) {
	loaded, err := manifest.Load(m.Text, manifest.Options{Env: m.env(), SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		usual := s.readImage(&api.BuildSpec{}, m.env(), r)
		usual.service.Spec.Build, usual.least = &api.BuildSpec{}, recipe.BuildOnly
		return []*image{usual}
	}
	for _, service := range loaded.Services {
		if service.Spec.Build != nil {
			i := s.readImage(service.Spec.Build, service.Inputs.Arguments(m.env(), nil), r)
			i.service, images = service, append(images, i)
		}
	}
	return images
}

func (s *source) readImage(b *api.BuildSpec, env map[string]string, r Request) *image {
	i := &image{context: path.Clean(filepath.ToSlash(b.Path))}
	dockerfile := path.Join(i.context, filepath.ToSlash(cmp.Or(b.Dockerfile, "Dockerfile")))
	text, err := readText(s.dir, dockerfile)
	if errors.Is(err, fs.ErrNotExist) && path.Base(dockerfile) == "Dockerfile" {
		text, _ = readText(s.dir, path.Join(path.Dir(dockerfile), "dockerfile"))
	}
	if held, ok := s.held[dockerfile]; ok {
		text, i.derived = []byte(held), true
	}
	args := map[string]string{}
	maps.Copy(args, env)
	for _, arg := range slices.Concat(b.Args, r.BuildArgs) {
		dotenv.Set(args, arg)
	}
	read := recipe.ReadStage
	if r.Development {
		read = recipe.Read
	}
	if i.recipe, err = read(text, b.Target, args); err != nil {
		i.least = recipe.BuildOnly
	}
	s.readImageIgnores(i, dockerfile)
	return i
}

// readImageIgnores finds the list that the builder applies to an image. The user cannot edit one that the rack holds,
// so the context's common list then counts too.
func (s *source) readImageIgnores(i *image, dockerfile string) {
	for _, name := range []string{dockerfile + ignoreFile, path.Join(i.context, ignoreFile)} {
		i.ignoreFile = name
		list, err := s.readIgnore(name)
		if err != nil {
			continue // the build reports a list that is broken
		}
		i.ignores = append(i.ignores, list)
		if _, held := s.held[name]; !held {
			return
		}
	}
}

// builder names what copies the files, for a message.
func (i *image) builder() string {
	if name := i.service.Spec.Name; name != "" {
		return "the build of service " + string(name)
	}
	return "the Dockerfile"
}

// relative returns the name of a file in the image's context.
func (i *image) relative(name string) string { return strings.TrimPrefix(name, i.context+"/") }

// fateOf returns what the image's build does with a file of the source. A file that an ignore list includes by its name
// counts as named.
func (i *image) fateOf(name string) recipe.Fate {
	inContext, name := within(name, i.context), i.relative(name)
	ignores := func(list *patternmatcher.PatternMatcher) bool {
		ignored, _ := list.MatchesOrParentMatches(name) // its patterns were checked
		return ignored
	}
	if !inContext || i.recipe == nil || slices.ContainsFunc(i.ignores, ignores) {
		return i.least
	}
	if i.includesByName(name) {
		return recipe.Named
	}
	return max(i.recipe.FateOf(name), i.least)
}

// includesByName reports whether an ignore list has a line such as "!.env" for a file.
func (i *image) includesByName(name string) bool {
	for _, list := range i.ignores {
		for _, p := range list.Patterns() {
			pattern := filepath.ToSlash(p.String())
			ok, _ := path.Match(pattern, name) // patternmatcher has checked it
			if p.Exclusion() && (ok || pattern == "**/"+path.Base(name)) {
				return true
			}
		}
	}
	return false
}
