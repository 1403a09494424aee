package detect

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// declared is what a stage of a Dockerfile declares, with the stages that it is built on.
type declared struct {
	env     map[string]string
	ports   []int // for TCP; those of later instructions first
	volumes []string
	// exported are the names in env that processes get, as opposed to build arguments.
	exported []string
	// base is the image that it begins with, and name that of the stage.
	base, name, workdir, user string
	entrypoint, command       []string
	healthCheck               bool
	// source is the directory into which it copies the whole source; "" if that is unknown.
	source string
	// copies are the paths of the source that it copies, also in stages that it copies from, and stages are all names.
	copies, stages []string
}

// declaredBy reads a stage of a Dockerfile; "" is the last one. It skips what it cannot read: the build will say what
// is wrong there.
func declaredBy(text, target string) *declared {
	d := &declared{env: map[string]string{}}
	parsed, err := parser.Parse(strings.NewReader(text))
	if err != nil {
		return d
	}
	lex, global, stages := shell.NewLex(parsed.EscapeToken), d.env, map[string]*declared{}
	expand := func(word string) string {
		var env []string
		for name, value := range d.env {
			env = append(env, name+"="+value)
		}
		result, err := lex.ProcessWordWithMatches(word, shell.EnvsFromSlice(env))
		if err != nil || len(result.Unmatched) > 0 && !strings.Contains(word, ":-") {
			return word // a variable of the base image
		}
		return result.Result
	}
	for _, node := range parsed.AST.Children {
		instruction, err := instructions.ParseInstruction(node)
		if err != nil {
			continue
		}
		switch c := instruction.(type) {
		case *instructions.Stage:
			d = &declared{env: global} // only those count here
			base := expand(c.BaseName)
			d = stages[strings.ToLower(base)].derive()
			d.base, d.name = cmp.Or(d.base, base), c.Name
			stages[c.Name] = d
		case *instructions.CopyCommand:
			if from := stages[strings.ToLower(c.From)]; c.From != "" && from != nil && from != d {
				d.copies = slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.copies, from.copies))))
			}
			d.copy(c.From, c.SourcePaths, expand)
			d.placeSource(c.From, c.SourcesAndDest, expand)
		case *instructions.AddCommand:
			d.copy("", c.SourcePaths, expand)
			d.placeSource("", c.SourcesAndDest, expand)
		case instructions.Command:
			d.apply(c, expand, global)
		}
	}
	if target != "" && stages[target] != nil {
		d = stages[target]
	}
	d.stages = sorted(stages)
	return d
}

// derive returns the start of a stage that is built on d, which is nil for an image.
func (d *declared) derive() *declared {
	if d == nil {
		return &declared{env: map[string]string{}}
	}
	next := *d
	next.env, next.ports, next.volumes = maps.Clone(d.env), slices.Clone(d.ports), slices.Clone(d.volumes)
	next.copies, next.exported = slices.Clone(d.copies), slices.Clone(d.exported)
	return &next
}

func (d *declared) copy(stage string, sources []string, expand func(string) string) {
	for _, name := range sources {
		if name = expand(name); strings.Contains(name, "$") && !strings.Contains(name, ":") {
			name = find(`^([\w.-]+)/`, name) // the directory is known
			if name == "" {
				continue
			}
		}
		if stage == "" && !strings.Contains(name, ":") {
			d.copies = append(d.copies, cmp.Or(path.Clean("/" + name)[1:], "."))
		}
	}
}

// placeSource records where an instruction puts the whole source, if it does so.
func (d *declared) placeSource(stage string, c instructions.SourcesAndDest, expand func(string) string) {
	if stage == "" && slices.ContainsFunc(c.SourcePaths, func(name string) bool { return path.Clean(name) == "." }) {
		d.source = inside(d.workdir, expand(c.DestPath))
	}
}

func wordsOf(c instructions.ShellDependantCmdLine) []string {
	if c.PrependShell {
		return []string{"sh", "-c", strings.Join(c.CmdLine, " ")}
	}
	return c.CmdLine
}

// apply adds an instruction. global has the arguments from before the first stage.
func (d *declared) apply(command instructions.Command, expand func(string) string, global map[string]string) {
	switch c := command.(type) {
	case *instructions.EnvCommand:
		for _, pair := range c.Env {
			d.env[pair.Key], d.exported = expand(pair.Value), append(d.exported, pair.Key)
		}
	case *instructions.ArgCommand:
		for _, arg := range c.Args {
			if arg.Value != nil {
				d.env[arg.Key] = expand(*arg.Value)
			} else if value, ok := global[arg.Key]; ok {
				d.env[arg.Key] = value
			}
		}
	case *instructions.WorkdirCommand:
		if dir := expand(c.Path); path.IsAbs(dir) {
			d.workdir = path.Clean(dir)
		} else {
			d.workdir = path.Join("/", d.workdir, dir)
		}
	case *instructions.UserCommand:
		d.user = expand(c.User)
	case *instructions.EntrypointCommand:
		d.entrypoint = wordsOf(c.ShellDependantCmdLine)
	case *instructions.CmdCommand:
		d.command = wordsOf(c.ShellDependantCmdLine)
	case *instructions.HealthCheckCommand:
		d.healthCheck = !slices.Equal(c.Health.Test, []string{"NONE"})
	case *instructions.VolumeCommand:
		for _, v := range c.Volumes {
			d.volumes = append(d.volumes, expand(v))
		}
	case *instructions.ExposeCommand:
		var ports []int
		for _, p := range c.Ports {
			n, err := strconv.ParseUint(strings.TrimSuffix(strings.ToLower(expand(p)), "/tcp"), 10, 16)
			if err == nil && n > 0 && !slices.Contains(ports, int(n)) && !slices.Contains(d.ports, int(n)) {
				ports = append(ports, int(n))
			}
		}
		d.ports = append(ports, d.ports...)
	}
}

// runsAsRoot reports whether the processes of the image seem to do so.
func (d *declared) runsAsRoot() bool {
	return matches(`^(?:|root|0)$`, d.user) &&
		(strings.Contains(d.base, "dunglas/frankenphp") || !matches(`nonroot|unprivileged|chainguard|bitnami|php`, d.base))
}
