package build

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/parser"

	"slipway/api"
	"slipway/internal/textfile"
)

const (
	dockerfileDefault = "Dockerfile"
	ignoreFile        = ".dockerignore"
	dockerfileMax     = 2 << 20 // bytes
	developmentStage  = "development"
)

// plan is one image to build.
type plan struct {
	services []api.ServiceName
	// context is the build context, the directory that is sent to the engine.
	context    buildContext
	dockerfile string // below context
	target     string
	from       string   // see baseOf
	volumes    []string // see ownVolumes
	args       map[string]string
	secrets    map[string]string          // for RUN --mount=type=secret,id=NAME
	bases      map[string]api.ServiceName // see basesOf
}

// planBuild finds the files of a build stanza in a source.
func planBuild(source *tree, service *api.ServiceSpec, job *Job) (*plan, error) {
	spec := *service.Build
	if spec.Path == "" {
		spec.Path = "."
	}
	if spec.Dockerfile == "" {
		spec.Dockerfile = dockerfileDefault
	}
	dir, err := source.root.resolve(spec.Path)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "service %s: build path %q: %w", service.Name, spec.Path, err)
	}
	file, err := dir.resolve(spec.Dockerfile)
	if errors.Is(err, fs.ErrNotExist) && spec.Dockerfile == dockerfileDefault { // as Docker does
		if file, err = dir.resolve(strings.ToLower(dockerfileDefault)); err == nil {
			spec.Dockerfile = strings.ToLower(dockerfileDefault)
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, api.Errorf(api.CodeInvalid, "service %s: no %s in the source; add one, or name it under build.manifest",
			service.Name, filepath.Join(spec.Path, spec.Dockerfile))
	}
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "service %s: dockerfile %q: %w", service.Name, spec.Dockerfile, err)
	}
	own, _ := dir.resolve(spec.Dockerfile + ignoreFile) // both may be missing
	common, _ := dir.resolve(ignoreFile)
	for _, text := range []*node{file, own, common} {
		if err := source.asUTF8(text); err != nil {
			return nil, fmt.Errorf("service %s: convert the Dockerfile and its ignore list to UTF-8: %w", service.Name, err)
		}
	}
	p := &plan{context: buildContext{source, dir}, dockerfile: spec.Dockerfile, target: spec.Target}
	text, err := source.readDockerfile(file)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "service %s: %s: %w", service.Name, filepath.Join(spec.Path, spec.Dockerfile),
			err)
	}
	declared, stages := declarations(text)
	if err := p.chooseInputs(service, declared, job); err != nil {
		return nil, err
	}
	if job.Build.Options.Development && stages[developmentStage] {
		p.target = developmentStage
	}
	p.from, p.volumes = baseOf(text, p.target, p.args), ownVolumes(text)
	p.bases, err = basesOf(service)
	return p, err
}

// asUTF8 converts a file that has a byte order mark, because the engine reads only UTF-8. It ignores nil, and anything
// that is not a small file.
func (t *tree) asUTF8(file *node) error {
	if file == nil || !file.mode.IsRegular() || file.size > dockerfileMax {
		return nil // whoever needs it tells
	}
	text, err := io.ReadAll(t.open(file))
	if err != nil {
		return err
	}
	if decoded := textfile.Decode(text); !bytes.Equal(decoded, text) {
		return t.rewrite(file, decoded)
	}
	return nil
}

func (t *tree) readDockerfile(file *node) ([]byte, error) {
	if !file.mode.IsRegular() {
		return nil, errors.New("is not a file")
	}
	if file.size > dockerfileMax {
		return nil, errors.New("is larger than 2 MiB")
	}
	return io.ReadAll(t.open(file))
}

// declarations returns the arguments and the stages that a Dockerfile declares. One that it cannot parse is left to the
// engine, whose error explains more.
func declarations(text []byte) (args declaredArgs, stages map[string]bool) {
	args, stages = declaredArgs{}, map[string]bool{}
	parsed, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		return args, stages
	}
	for _, line := range parsed.AST.Children {
		var words []string
		for n := line.Next; n != nil; n = n.Next {
			words = append(words, n.Value)
		}
		switch {
		case strings.EqualFold(line.Value, "arg"):
			for _, w := range words {
				name, _, hasDefault := strings.Cut(w, "=")
				args[name] = declaredArg{hasDefault: hasDefault || args[name].hasDefault}
			}
		case strings.EqualFold(line.Value, "from") && len(words) == 3 && strings.EqualFold(words[1], "as"):
			stages[strings.ToLower(words[2])] = true
		}
	}
	return args, stages
}
