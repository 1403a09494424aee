package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"
	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
	"slipway/internal/textfile"
	"slipway/manifest/lines"
	"slipway/source/internal/yamlsize"
)

// fileMax limits a Compose file, an env file and a secret, in bytes.
const fileMax = 1 << 20

// load reads the project, and returns it also as the library has merged it.
func (c *converter) load(ctx context.Context) (model map[string]any) {
	logrus.SetOutput(io.Discard) // the library warns there, of things that are said here or do not matter
	details := types.ConfigDetails{}
	for _, path := range c.chooseFiles() {
		text, err := c.open(path)
		if err != nil {
			c.problem(place{}, "%v", err)
		}
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: path, Content: []byte(text)})
	}
	if len(c.problems) > 0 {
		return nil
	}
	details.WorkingDir = c.dir
	c.vars.project = c.projectName()
	model, err := c.callLibrary(ctx, details)
	for _, m := range c.vars.missing {
		c.problem(c.written(m.text), "%v; add it to .env, or run: slipway env set %s=VALUE", m.err, m.err.Variable)
	}
	if err != nil && len(c.problems) == 0 {
		c.explain(err)
	}
	return model
}

func (c *converter) callLibrary(ctx context.Context, details types.ConfigDetails) (model map[string]any, err error) {
	defer func() {
		if p := recover(); p != nil { // it asserts types before it has checked them
			err = fmt.Errorf("a value has the wrong type (%v); compare the file with the Compose specification", p)
		}
	}()
	var options *loader.Options
	model, err = loader.LoadModelWithContext(ctx, details, func(o *loader.Options) {
		options = o
		o.SetProjectName(c.vars.project, true)
		o.SkipResolveEnvironment, o.SkipResolveLabels, o.SkipNormalization = true, true, true
		o.Profiles = c.profiles()
		o.ResourceLoaders = []loader.ResourceLoader{&includer{converter: c}}
		o.Interpolate.Substitute = func(text string, m template.Mapping) (string, error) {
			value, err := c.vars.substitute(text, m)
			c.noteRooted(value)
			return value, err
		}
		o.Interpolate.TypeCastMapping = maps.Clone(o.Interpolate.TypeCastMapping)
		maps.Copy(o.Interpolate.TypeCastMapping, c.vars.casts())
		o.Interpolate.TypeCastMapping["services.*.ports.*"] = c.countPorts
	})
	if err == nil {
		model["name"] = c.vars.project
		model, err = normalize(model)
	}
	if err == nil {
		err = c.countWays(model)
	}
	if err == nil {
		c.project, err = loader.ModelToProject(model, options, details)
	}
	return model, err
}

// normalize lets the library add its defaults, but keeps the arguments of builds. The library has no variables, so it
// would drop those that are only named.
func normalize(model map[string]any) (map[string]any, error) {
	services, _ := model["services"].(map[string]any)
	for _, service := range services {
		keys, _ := service.(map[string]any)
		build, _ := keys["build"].(map[string]any)
		if args := build["args"]; args != nil {
			defer func() { build["args"] = args }()
		}
	}
	return loader.Normalize(model, nil)
}

// chooseFiles finds the directory of the project, reads its .env, and returns the paths of the Compose files.
func (c *converter) chooseFiles() (paths []string) {
	if name := c.options.File; name != "" {
		path := absolute(c.root, name)
		if rel, err := c.inside(filepath.Dir(path)); err == nil {
			c.dir = filepath.Join(c.root, rel)
		}
		c.readDotEnv(filepath.Join(c.dir, ".env"))
		return []string{path}
	}
	c.readDotEnv(filepath.Join(c.dir, ".env"))
	names := []string{cmp.Or(Find(c.root), FileNames()[0]), firstIn(c.root, overrideNames)}
	if chosen, _ := c.vars.lookup(consts.ComposeFilePath); chosen != "" {
		separator, _ := c.vars.lookup(consts.ComposePathSeparator)
		names = strings.Split(chosen, cmp.Or(separator, string(filepath.ListSeparator)))
	}
	for _, name := range names {
		if name == "" {
			continue
		}
		if _, err := c.inside(absolute(c.root, name)); err != nil {
			c.problem(place{}, "%v", err)
			continue
		}
		paths = append(paths, absolute(c.root, name))
	}
	if len(paths) > 0 && filepath.Dir(paths[0]) != c.dir { // as in Compose, the .env that was read first wins
		c.dir = filepath.Dir(paths[0])
		c.readDotEnv(filepath.Join(c.dir, ".env"))
	}
	return paths
}

func (c *converter) profiles() []string {
	if len(c.options.Profiles) > 0 {
		return c.options.Profiles
	}
	chosen, _ := c.vars.lookup(consts.ComposeProfiles)
	return strings.FieldsFunc(chosen, func(r rune) bool { return r == ',' || r == ' ' })
}

// projectName returns the value of COMPOSE_PROJECT_NAME for files that do not get it from a variable.
func (c *converter) projectName() string {
	name := cmp.Or(c.options.App, filepath.Base(c.dir))
	for _, f := range c.files {
		if _, n := child(f.root, "name"); n != nil && !strings.Contains(n.Value, "$") {
			name = n.Value
		}
	}
	return cmp.Or(loader.NormalizeProjectName(name), "app")
}

// open reads a Compose file, and checks the files that the library would read for its includes without asking.
func (c *converter) open(path string) (string, error) {
	text, err := readFile(path)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", c.short(path), err)
	}
	text = textfile.Decode(text)
	f, doc := file{name: c.short(path), text: text}, yaml.Node{}
	if yaml.Unmarshal([]byte(text), &doc) == nil && len(doc.Content) > 0 { // else the library says what is wrong
		f.root = doc.Content[0]
		if large := yamlsize.Check(f.root); large != nil {
			return "", fmt.Errorf("%s%s", place{f.name, large.Line}.prefix(), large.Message)
		}
	}
	c.files = append(c.files, f)
	var head struct{ Include []yaml.Node }
	if f.root != nil && f.root.Decode(&head) == nil {
		for _, entry := range head.Include {
			c.checkInclude(place{f.name, entry.Line}, filepath.Dir(path), &entry)
		}
	}
	return text, nil
}

// checkInclude reads the variables of an included project.
func (c *converter) checkInclude(at place, base string, entry *yaml.Node) {
	paths := func(key string) (all []string) {
		_, n := child(entry, key)
		if entry.Kind == yaml.ScalarNode && key == "path" {
			n = entry
		}
		first(n, func(text string) bool {
			if text, err := c.vars.substitute(text, nil); err == nil && text != os.DevNull {
				all = append(all, absolute(base, text))
			}
			return false
		})
		return all
	}
	files, dirs := paths("env_file"), paths("project_directory")
	for _, path := range paths("path") {
		dirs = append(dirs, filepath.Dir(path))
	}
	if len(dirs) == 0 {
		return
	}
	if _, err := c.inside(dirs[0]); err != nil {
		c.problem(at, "include: %v", err)
		return
	}
	if len(files) == 0 {
		files = []string{filepath.Join(dirs[0], ".env")}
	}
	for _, path := range files {
		c.readDotEnv(path)
	}
}

// includer gives the library the files that others include or extend, if they are in the source.
type includer struct {
	*converter
	last string
}

// Accept implements loader.ResourceLoader.
func (*includer) Accept(string) bool { return true }

// Dir implements loader.ResourceLoader. The library calls it after Load.
func (l *includer) Dir(string) string { return filepath.Dir(l.last) }

// Load implements loader.ResourceLoader.
func (l *includer) Load(ctx context.Context, name string) (string, error) {
	from, _ := ctx.Value(consts.ComposeFileKey{}).(string)
	path := absolute(filepath.Dir(from), name)
	if nested := absolute(filepath.Dir(l.last), name); l.last != "" && !l.has(path) && l.has(nested) {
		path = nested // a service that is extended extends another one; ctx still has the first file
	}
	_, err := l.inside(path)
	if remote(name) {
		err = fmt.Errorf("%s is not in the source; download it, and name the copy", name)
	}
	if err == nil && !l.opened(path) {
		_, err = l.open(path)
	}
	if err != nil {
		l.problem(l.written(name), "%v", err)
	}
	l.last = path
	return path, l.failure()
}

func (c *converter) opened(path string) bool {
	for _, f := range c.files {
		if f.name == c.short(path) {
			return true
		}
	}
	return false
}

func remote(name string) bool {
	return strings.Contains(name, "://") || strings.HasPrefix(name, "git@")
}

// How the library's errors name what they are about.
var (
	syntaxError  = pattern.New(`(?s)^failed to parse (.+?): (?:.*?line (\d+)[:,])?`)
	keyInError   = pattern.New(`\b(?:services|volumes|networks|secrets|configs)(?:\.[\w-]+)+`)
	unknownKey   = pattern.New(`additional propert\w+ '([^']+)'`)
	serviceError = pattern.New(`service "?([\w.-]+)"? (depends on|refers to undefined (\w+))?`)
	circleError  = pattern.New(`dependency cycle detected: ([\w.-]+)`)
	contextError = pattern.New(`service "([\w.-]+)" declares .* as additional contexts (\S+)`)
	lastWord     = pattern.New(`[^\s:"']+["']?$`)
)

// explain reports an error of the library, with the line that it is about.
func (c *converter) explain(err error) {
	text := strings.ReplaceAll(err.Error(), c.root+string(filepath.Separator), "")
	text = strings.TrimSuffix(strings.Join(strings.Fields(text), " "), ": invalid compose project")
	if rest, ok := strings.CutPrefix(text, "validating "); ok {
		_, text, _ = strings.Cut(rest, ": ")
	}
	if key, ok := strings.CutSuffix(text, " false schema"); ok {
		text = key + " is not a key of Compose"
	}
	at, next := place{file: c.files[0].name}, "correct the file"
	path := strings.FieldsFunc(keyInError.FindString(text), func(r rune) bool { return r == '.' })
	if strings.HasSuffix(text, "a key of Compose") {
		next = "check its spelling and its indentation"
	} else if m := unknownKey.FindStringSubmatch(text); m != nil {
		path, next = append(path, m[1]), "check the spelling and the indentation of "+m[1]
	}
	if m := syntaxError.FindStringSubmatch(text); m != nil {
		at.file, text = m[1], "not valid YAML: "+strings.TrimPrefix(text, "failed to parse "+m[1]+": ")
		at.line, _ = strconv.Atoi(m[2]) // 0 if there is none
		if line, hint := c.syntaxHint(at); hint != "" {
			at.line, next = line, hint
		}
	} else if m := circleError.FindStringSubmatch(text); m != nil {
		at, next = c.in(m[1], "depends_on"), "remove one of them from depends_on or links"
	} else if m := contextError.FindStringSubmatch(text); m != nil {
		at, next = c.in(m[1], "build", "additional_contexts", m[2]), "name a service that has build"
	} else if m := serviceError.FindStringSubmatch(text); len(path) == 0 && m != nil {
		at = c.in(m[1], m[3]+"s")
		if m[2] == "depends on" {
			at, next = c.in(m[1], "depends_on"), "correct the name, or choose its profile with --profile"
		}
	} else if len(path) > 0 {
		at = c.at(path...)
	} else if word := strings.Trim(lastWord.FindString(text), `"'`); word != "" && strings.Contains(text, ": ") {
		at = cmp.Or(c.written(word), at)
	}
	c.problem(at, "%s; %s", c.vars.spelled(text), next)
}

// syntaxHint returns what a manifest would be told about a syntax error at a place, and the line of its cause.
func (c *converter) syntaxHint(at place) (line int, hint string) {
	for _, f := range c.files {
		if f.name == at.file {
			return lines.Hint(f.text, max(1, at.line))
		}
	}
	return 0, ""
}

// readFile reads a regular file of at most fileMax bytes.
func readFile(path string) (string, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", fs.ErrNotExist
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", errors.New("it is not a file")
	case info.Size() > fileMax:
		return "", fmt.Errorf("it has %d bytes, the limit is %d", info.Size(), fileMax)
	}
	text, err := os.ReadFile(path)
	return string(text), err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// ofServer reports whether a path is outside an upload. What the server has there must decide nothing.
func (c *converter) ofServer(path string) bool {
	return c.options.Upload && !below(filepath.Clean(path), c.root)
}

// has is exists for a path that may be outside the source.
func (c *converter) has(path string) bool { return !c.ofServer(path) && exists(path) }

func absolute(base, path string) string {
	if filepath.IsAbs(path) || strings.HasPrefix(path, "/") {
		return filepath.Clean(path)
	}
	return filepath.Join(base, path)
}

// short returns a path for messages: from the source, if it is near it.
func (c *converter) short(path string) string {
	rel, err := filepath.Rel(c.root, path)
	above := filepath.Dir(c.root)
	if err != nil || !strings.HasPrefix(path, above) || above == "/" && !filepath.IsLocal(rel) {
		return path
	}
	return filepath.ToSlash(rel)
}

// inside returns a path relative to the source, with its links followed. It need not exist.
func (c *converter) inside(path string) (string, error) {
	if c.ofServer(path) {
		return "", fmt.Errorf("%s is outside the upload; copy it into the source", c.short(path))
	}
	rest := ""
	for known := path; ; known, rest = filepath.Dir(known), filepath.Join(filepath.Base(known), rest) {
		real, err := filepath.EvalSymlinks(known)
		if err != nil && known != filepath.Dir(known) {
			continue
		}
		if rel, err := filepath.Rel(c.root, filepath.Join(real, rest)); err == nil && filepath.IsLocal(rel) {
			return filepath.ToSlash(rel), nil
		}
		if rel, err := filepath.Rel(c.root, path); err == nil && filepath.IsLocal(rel) {
			return "", fmt.Errorf("%s is a link that leads out of the source; put the files themselves there", c.short(path))
		}
		return "", fmt.Errorf("%s is outside the source; copy it into the source, or deploy a directory above with -m FILE",
			c.short(path))
	}
}
