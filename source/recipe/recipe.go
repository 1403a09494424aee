package recipe

import (
	"bytes"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
	"github.com/moby/patternmatcher"
)

// development is the stage that is built for a developer, if there is one.
const development = "development"

// Recipe is what a Dockerfile does with the files of its context.
type Recipe struct {
	copies []*copied
	last   *stage
	// hasVariables means that a build argument can change which files are copied.
	hasVariables bool
}

// copied is one source of a COPY or ADD instruction.
type copied struct {
	// from is a path or pattern in the context, without a slash at its start; "." is the whole context.
	from string
	// to is where it goes: a directory, or the name of a single file. "" means that this is not known.
	to      string
	dir     bool // to is a directory
	parents bool // the directories of the source are kept
	exclude *patternmatcher.PatternMatcher
	used    bool // the image does not have it: it is only used to build
	// read says that an instruction after it has read the files: all of them, or only those that were copied by name.
	read reader
}

// Effect is what has to happen when a file changes. Without both, the image does not have the file.
type Effect struct {
	Rebuild bool
	// Targets are the paths of the file in the image.
	Targets []string
}

// Read reads a Dockerfile. target is the stage that the manifest names; "" is the last one. The stage named development
// comes first, as when the rack builds it. args are the values of build arguments.
func Read(text []byte, target string, args map[string]string) (*Recipe, error) {
	return read(text, args, target, development)
}

// ReadStage is Read for a build that is not for a developer.
func ReadStage(text []byte, target string, args map[string]string) (*Recipe, error) {
	return read(text, args, target)
}

// read reads the last of the targets that the Dockerfile has, or else its last stage.
func read(text []byte, args map[string]string, targets ...string) (*Recipe, error) {
	parsed, err := parser.Parse(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	stages, meta, err := instructions.Parse(parsed.AST, nil)
	if err != nil {
		return nil, err
	}
	if len(stages) == 0 {
		return nil, fmt.Errorf("no FROM")
	}
	r := reading{stages: stages, lex: shell.NewLex(parsed.EscapeToken), given: args, done: map[int]*stage{}}
	global := &stage{env: map[string]string{}}
	for i := range meta {
		r.declare(global, meta[i].Args, nil)
	}
	r.global = global.env
	at := len(stages) - 1
	for _, name := range targets {
		if i, ok := instructions.HasStage(stages, name); ok && name != "" {
			at = i
		}
	}
	s := r.stage(at)
	return &Recipe{copies: slices.Concat(s.copies, r.used), last: s, hasVariables: r.hasVariables}, nil
}

// reading follows the instructions of a Dockerfile.
type reading struct {
	stages []instructions.Stage
	lex    *shell.Lex
	given  map[string]string
	global map[string]string
	done   map[int]*stage
	// used are the sources of stages from which the image gets something.
	used         []*copied
	hasVariables bool // see Recipe
}

// stage is what is known after the last instruction of a stage.
type stage struct {
	env       map[string]string
	workdir   string          // "" is that of an image that is not known here
	dirs      map[string]bool // known to be directories
	copies    []*copied
	transfers []transfer
}

// Get implements shell.EnvGetter.
func (s *stage) Get(name string) (string, bool) {
	v, ok := s.env[name]
	return v, ok
}

// Keys implements shell.EnvGetter.
func (s *stage) Keys() (names []string) {
	for name := range s.env {
		names = append(names, name)
	}
	return names
}

// word replaces the variables in a word. One that cannot be read stays as it is.
func (r *reading) word(s *stage, text string) string {
	out, _, err := r.lex.ProcessWord(text, s)
	if err != nil {
		return text
	}
	return out
}

// stage reads a stage, and before that the one it begins with.
func (r *reading) stage(i int) *stage {
	if s, ok := r.done[i]; ok {
		return s
	}
	s := &stage{env: map[string]string{}, dirs: map[string]bool{}}
	r.done[i] = s // a stage cannot begin with itself
	base := r.word(&stage{env: r.global}, r.stages[i].BaseName)
	if at, ok := instructions.HasStage(r.stages[:i], base); ok {
		below := r.stage(at)
		s.workdir, s.transfers = below.workdir, slices.Clone(below.transfers)
		r.hasVariables = r.hasVariables || base != r.stages[i].BaseName
		for k, v := range below.env {
			s.env[k] = v
		}
		for k := range below.dirs {
			s.dirs[k] = true
		}
		for _, c := range below.copies {
			same := *c // a later RUN of this stage says nothing about the other stage
			s.copies = append(s.copies, &same)
		}
	} else if base == "scratch" {
		s.workdir = "/"
	}
	for _, c := range r.stages[i].Commands {
		r.command(s, i, c)
	}
	return s
}

func (r *reading) command(s *stage, at int, c instructions.Command) {
	switch c := c.(type) {
	case *instructions.ArgCommand:
		r.declare(s, c.Args, r.global)
	case *instructions.EnvCommand:
		for _, kv := range c.Env {
			s.env[kv.Key] = r.word(s, kv.Value)
		}
	case *instructions.WorkdirCommand:
		if dir := r.word(s, c.Path); path.IsAbs(dir) || s.workdir != "" {
			s.workdir = path.Clean(path.Join("/", s.workdir, dir))
			if path.IsAbs(dir) {
				s.workdir = path.Clean(dir)
			}
			s.dirs[s.workdir] = true
		}
	case *instructions.CopyCommand:
		if c.From != "" {
			if from := r.use(at, r.word(s, c.From)); from != nil {
				s.transfers = append(s.transfers, transfer{from, r.sources(s, c.SourcesAndDest, c.ExcludePatterns, c.Parents)})
			}
			return
		}
		r.copy(s, c.SourcesAndDest, c.ExcludePatterns, c.Parents)
	case *instructions.AddCommand:
		r.copy(s, c.SourcesAndDest, c.ExcludePatterns, false)
		for _, one := range s.copies[len(s.copies)-len(c.SourcePaths):] {
			if archive(one.from) {
				one.read = readsAll
			}
		}
	case *instructions.RunCommand:
		r.run(s, at, c)
	}
}

// declare adds build arguments: a given value comes before the default.
func (r *reading) declare(s *stage, args []instructions.KeyValuePairOptional, global map[string]string) {
	for _, a := range args {
		if v, ok := r.given[a.Key]; ok {
			s.env[a.Key] = v
		} else if a.Value != nil {
			s.env[a.Key] = r.word(s, *a.Value)
		} else if v, ok := global[a.Key]; ok {
			s.env[a.Key] = v
		}
	}
}

// use notes that the image gets something from another stage: what went into that is only used to build. It returns
// that stage; nil for an image.
func (r *reading) use(at int, name string) *stage {
	from, ok := instructions.HasStage(r.stages[:at], name)
	if n, err := strconv.Atoi(name); err == nil && n >= 0 && n < at {
		from, ok = n, true
	}
	if !ok {
		return nil
	}
	for _, c := range r.stage(from).copies {
		r.used = append(r.used, &copied{from: c.from, exclude: c.exclude, used: true, read: readsAll})
	}
	return r.stage(from)
}

// copy adds the sources of a COPY or ADD.
func (r *reading) copy(s *stage, c instructions.SourcesAndDest, exclude []string, parents bool) {
	s.copies = append(s.copies, r.sources(s, c, exclude, parents)...)
	r.hasVariables = r.hasVariables || strings.Contains(strings.Join(c.SourcePaths, " "), "$")
}

// sources returns what an instruction copies, and where to.
func (r *reading) sources(s *stage, c instructions.SourcesAndDest, exclude []string, parents bool) (all []*copied) {
	to := r.word(s, c.DestPath)
	dir := strings.HasSuffix(to, "/") || to == "." || strings.HasSuffix(to, "/.") || parents ||
		len(c.SourcePaths)+len(c.SourceContents) > 1
	switch {
	case path.IsAbs(to):
		to = path.Clean(to)
	case s.workdir == "":
		to = ""
	default:
		to = path.Join(s.workdir, to)
	}
	dir = dir || s.dirs[to]
	if dir && to != "" {
		s.dirs[to] = true
	}
	without, err := patternmatcher.New(exclude)
	if err != nil || len(exclude) == 0 {
		without = nil
	}
	for _, source := range c.SourcePaths {
		from := path.Clean("/" + r.word(s, source))[1:]
		if from == "" {
			from = "."
		}
		all = append(all, &copied{from: from, to: to, dir: dir || strings.ContainsAny(from, "*?["),
			parents: parents, exclude: without})
	}
	return all
}

// Of returns the effect of a change of a file or directory. name is relative to the context. A directory is never read
// by itself, so it does not make a build necessary.
func (r *Recipe) Of(name string, dir bool) (e Effect) {
	for _, c := range r.copies {
		to, named, ok := c.target(name, dir)
		if !ok {
			continue
		}
		switch {
		case dir && (c.read == readsAll || to == ""):
		case !dir && (c.read == readsAll || c.read == readsNamed && (named || dependencies[path.Base(name)]) ||
			to == "" && !c.used):
			return Effect{Rebuild: true}
		case !c.used && !slices.Contains(e.Targets, to):
			e.Targets = append(e.Targets, to)
		}
	}
	return e
}

// target returns where a COPY puts a file. named means that the instruction names the file itself, not a directory
// that it is in. Where files go is "" if that is not known.
func (c *copied) target(name string, dir bool) (to string, named, ok bool) {
	if c.exclude != nil {
		if out, err := c.exclude.MatchesOrParentMatches(name); err != nil || out {
			return "", false, false
		}
	}
	below, ok := c.matches(name)
	if !ok {
		return "", false, false
	}
	switch {
	case c.to == "":
		return "", below == "", true
	case c.parents:
		return path.Join(c.to, name), below == "", true
	case below != "":
		return path.Join(c.to, below), false, true
	case c.dir && !dir: // of a directory, COPY copies what is in it
		return path.Join(c.to, path.Base(name)), true, true
	}
	return c.to, true, true
}

// matches reports whether a file comes with this source. below is its path in the directory that the source is; "" if
// the source is the file itself.
func (c *copied) matches(name string) (below string, ok bool) {
	if c.from == "." {
		return name, true
	}
	parts := strings.Split(name, "/")
	depth := strings.Count(c.from, "/") + 1
	if len(parts) < depth {
		return "", false
	}
	if ok, err := path.Match(c.from, strings.Join(parts[:depth], "/")); err != nil || !ok {
		return "", false
	}
	return strings.Join(parts[depth:], "/"), true
}
