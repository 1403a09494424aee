package detect

import (
	"cmp"
	"errors"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"

	"slipway/internal/textfile"
)

const (
	fileMax    = 16 << 20  // bytes; a larger file says nothing
	sourceMax  = 256 << 10 // bytes; a larger source was written by a program
	sourcesMax = 20_000    // files that are searched
)

// directory reads the files of an app. What cannot be read says nothing.
type directory struct {
	files fs.FS
	texts map[string]string
	codes map[string]string // the texts without comments
	names []string          // of the sources, those near the root first
	// scope has the directories whose sources count; none for all.
	scope []string
}

// read returns a text as if it was saved in UTF-8 with LF, or "" if there is none.
func (d *directory) read(name string) string {
	text, known := d.texts[name]
	if known {
		return text
	}
	if info, err := fs.Stat(d.files, name); err == nil && info.Mode().IsRegular() && info.Size() <= fileMax {
		data, _ := fs.ReadFile(d.files, name)
		text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(textfile.Decode(string(data)))
	}
	d.texts[name] = text
	return text
}

// code returns texts without the lines that are comments.
func (d *directory) code(names ...string) (all string) {
	for _, name := range names {
		if _, known := d.codes[name]; !known {
			d.codes[name] = withoutComments(name, d.read(name))
		}
		all += d.codes[name]
	}
	return all
}

func withoutComments(name, text string) string {
	switch path.Ext(name) {
	case ".py":
		text = compiled(`(?ms)^\s*""".*?"""$`).ReplaceAllString(text, "")
	case ".rs":
		text = compiled(`(?s)#\[cfg\(test\)\]\s*mod \w+ \{.*`).ReplaceAllString(text, "")
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		start := strings.TrimSpace(line)
		comment := strings.HasPrefix(start, "#") && !strings.HasPrefix(start, "#[") ||
			strings.HasPrefix(start, "//") || strings.HasPrefix(start, "* ") || strings.HasPrefix(start, "/*")
		if !comment {
			b.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return b.String()
}

func (d *directory) has(name string) bool {
	_, err := fs.Stat(d.files, name)
	return err == nil
}

// glob returns the names that match some patterns, in the order of the patterns.
func (d *directory) glob(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		found, err := fs.Glob(d.files, pattern)
		if errors.Is(err, path.ErrBadPattern) && d.has(pattern) {
			found = []string{pattern}
		}
		names = append(names, found...)
	}
	return names
}

// which returns the first name that matches one of some patterns, or "".
func (d *directory) which(patterns ...string) string { return cmp.Or(d.glob(patterns...)...) }

// first returns the first of some files that has a line which is not a comment, and that line.
func (d *directory) first(names ...string) (name, line string) {
	for _, name := range names {
		if line, _, _ := strings.Cut(strings.TrimSpace(d.code(name)), "\n"); line != "" {
			return name, strings.TrimSpace(line)
		}
	}
	return "", ""
}

// pinned returns the version of a language that a file of its own names, or one of asdf, mise or another
// platform, and that file.
func (d *directory) pinned(tool string, names ...string) (from, version string) {
	if from, version = d.first(names...); from != "" {
		return from, version
	}
	for _, name := range []string{".tool-versions", "mise.toml", ".mise.toml"} {
		if version = find(`(?m)^(?:`+tool+`)[\s="']+(\d[\w.-]*)`, d.read(name)); version != "" {
			return name, version
		}
	}
	for _, name := range []string{"render.yaml", "netlify.toml"} {
		if version = find(`(?i)\b(?:`+tool+`)_VERSION\s*(?:=|value:)\s*["'~^]*v?(\d[\d.]*)`, d.code(name)); version != "" {
			return name, version
		}
	}
	return "", ""
}

// skipped are directories without sources of the app.
var skipped = strings.Fields("node_modules vendor venv site-packages deps _build obj dist build target coverage " +
	"test tests spec __tests__ __mocks__ testdata e2e cypress examples")

// sources yields the name and the code of each file of the app that has one of the endings.
func (d *directory) sources(endings ...string) iter.Seq2[string, string] {
	if d.names == nil {
		d.index()
	}
	return func(yield func(name, text string) bool) {
		for _, name := range d.names {
			inside := len(d.scope) == 0 || slices.ContainsFunc(d.scope, func(dir string) bool { return below(name, dir) })
			if !inside || !slices.Contains(endings, d.ending(name)) || len(d.read(name)) > sourceMax {
				continue
			}
			if !yield(name, d.code(name)) {
				return
			}
		}
	}
}

// ending returns that of a file. A program for Node in bin, such as bin/www, has none in its name.
func (d *directory) ending(name string) string {
	if path.Ext(name) == "" && path.Base(path.Dir(name)) == "bin" && matches(`^#!.*node`, d.read(name)) {
		return ".js"
	}
	return path.Ext(name)
}

// index lists the sources, level by level.
func (d *directory) index() {
	d.names = []string{}
	for dirs := []string{"."}; len(dirs) > 0 && len(d.names) < sourcesMax; dirs = dirs[1:] {
		entries, _ := fs.ReadDir(d.files, dirs[0])
		for _, e := range entries {
			switch name := path.Join(dirs[0], e.Name()); {
			case strings.HasPrefix(e.Name(), "."):
			case e.IsDir():
				if !slices.Contains(skipped, e.Name()) {
					dirs = append(dirs, name)
				}
			case !matches(`[._-](?:test|spec|min|d)\.\w+$|^(?:test_|tests?\.|conftest|(?:playwright|cypress)\.config\.)`, e.Name()):
				d.names = append(d.names, name)
			}
		}
	}
}

// search returns the first source that matches a pattern, and what find returns for it.
func (d *directory) search(pattern string, endings ...string) (name, found string) {
	for name, text := range d.sources(endings...) {
		if matches(pattern, text) {
			return name, find(pattern, text)
		}
	}
	return "", ""
}

// mentions reports whether a source matches a pattern.
func (d *directory) mentions(pattern string, endings ...string) bool {
	name, _ := d.search(pattern, endings...)
	return name != ""
}

// below reports whether a path is a directory, or is in it.
func below(name, dir string) bool {
	return dir == "." || name == dir || strings.HasPrefix(name, dir+"/")
}

// inProduction reports whether a source seems to be part of the app as it runs, and not of its tools.
func inProduction(name string) bool {
	if at := compiled(`src/main/(?:java|kotlin)/`).FindStringIndex(name); at != nil { // any package is, even com.example
		name = name[:at[0]] + path.Base(name)
	}
	return !matches(aside+`|(?:^|/)(?:bin|seed\w*|migrations?|fixtures|mocks?|stories|locales?|lang|libs?/vendor)/|`+
		`/env/development/|^lib/mix/|`+
		`(?:^|(?:public|static|assets|wwwroot|js|admin)/(?:.*/)?)plugins/|`+
		`(?:^|[/._-])(?:dev|development|local|test|testing|ci|seed\w*|stories|example|sample)[._-]|swagger|openapi|`+
		`\.config\.\w+$|(?:^|/)(?:gulpfile|gruntfile|setup|fabfile|launchsettings|setupproxy|healthcheck)\.|\.\w*tests?/|compose|^[^/]*\.ya?ml$`, name)
}

// inSource returns the first source of the running app that matches a pattern, or "".
func (l *detector) inSource(pattern string) string {
	for name, text := range l.sources(programEndings...) {
		if inProduction(name) && matches(pattern, text) {
			return name
		}
	}
	return ""
}

// hasCode reports whether a directory has programs, styles or templates, itself or one level down.
func (l *detector) hasCode(dir string) bool {
	return slices.ContainsFunc(l.glob(dir+"/*", dir+"/*/*"), func(name string) bool {
		return slices.Contains(programEndings, path.Ext(name)) && path.Base(name) != "index.php" ||
			matches(`\.(?:css|erb|ejs|twig)$`, name)
	})
}
