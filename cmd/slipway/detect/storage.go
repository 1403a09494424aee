package detect

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// dataDir is where an app gets a volume for SQLite.
const dataDir = "/data"

// keepSQLite gives the app a volume for its database, if the image is ours: it must let the app write there.
func (l *detector) keepSQLite(from string) bool {
	if l.own == nil {
		l.keep("data", dataDir, "SQLite", from)
	}
	return l.own == nil
}

// dataMount returns the directory for data that another platform gives the app's own image, or "". Any other volume may
// have files that the app serves.
func (l *detector) dataMount() string {
	for _, v := range l.web.Volumes {
		if dir := mountPath(v); matches(`/(?:data|db|database|sqlite)$`, dir) && !matches(`public|static`, dir) {
			return dir
		}
	}
	return ""
}

// keep gives web a volume, unless one has the directory.
func (l *detector) keep(name, dir, purpose, from string) {
	if !l.keeps(dir) {
		l.web.Volumes = append(l.web.Volumes, name+":"+dir)
		l.uploadsKept = l.uploadsKept || strings.HasSuffix(purpose, "uploads")
		l.decide("volume "+name+", for "+purpose, from)
	}
}

// keeps reports whether a directory of web is in a volume.
func (l *detector) keeps(dir string) bool {
	return slices.ContainsFunc(l.web.Volumes, func(v string) bool { return below(dir, mountPath(v)) })
}

func mountPath(volume string) string { return volume[strings.Index(volume, ":")+1:] }

// sqliteFile matches where a program opens SQLite. The group begins with the expression for the path.
const sqliteFile = `(?:sqlite3?\.(?:connect|Open)\(|\.Open\("sqlite3?", *|Database(?:Sync)?\(|Connection::open\(|UseSqlite\(|` +
	`(?:new SQLite3|\bsqlite3?|fast_app|\bdatabase|Sequel\.sqlite)\(|` +
	`["']sqlite:["'] *\. *|drizzle\(|\b(?:url|database|storage|filename): *|` +
	`["']sqlite:///["'] *\+ *)(.*)|["']sqlite(?:\+\w+)?://(/[\w.].*)|["']sqlite:///\{(\w+\})["']`

// linkSQLite returns the steps for an app that has the path of its database in its source: its directory is a
// volume, or a link there leads into one. The volume starts with the file of the source if there is one.
func (l *detector) linkSQLite(endings ...string) (steps string) {
	if !l.sqlite || l.database() != nil || l.sqliteKept {
		return ""
	}
	files, from := l.sqliteFiles(endings)
	if l.sqliteKept = len(files) > 0; !l.sqliteKept {
		return "" // checkDatabase says so
	}
	l.checkOtherSQLite(files, endings)
	steps = l.firstSQLite(files)
	for _, file := range files {
		if l.keepDirectory(file, files, from[file]) {
			continue
		}
		l.keepSQLite(from[file])
		steps += link(file)
	}
	return steps
}

// linkData returns the steps that keep SQLite and the other files of data.
func (l *detector) linkData(endings ...string) string {
	steps := l.linkSQLite(endings...)
	for _, store := range l.stores {
		l.keep("data", dataDir, store[0], store[1])
		steps += when(!strings.Contains(steps, link(store[0])), link(store[0]))
	}
	return steps
}

// link returns the step that moves a file into the volume for data, and leaves a link.
func link(file string) string {
	to := path.Join(dataDir, strings.ReplaceAll(strings.TrimLeft(file, "./"), "/", "-"))
	return fmt.Sprintf("RUN mkdir -p %s %s && if [ -f %[3]s ]; then mv %[3]s %[4]s; fi && ln -s %[4]s %[3]s\n",
		dataDir, path.Dir(file), file, to)
}

// sqliteFiles returns the files of SQLite whose paths are plain, and what shows each.
func (l *detector) sqliteFiles(endings []string) (files []string, from map[string]string) {
	from = map[string]string{}
	add := func(file, source string) {
		if !slices.Contains(files, file) {
			files, from[file] = append(files, file), source
		}
	}
	for name, text := range l.sources(endings...) {
		// For Flask, the path is below the directory of the app's module.
		known := !strings.Contains(text, "SQLALCHEMY_DATABASE_URI") ||
			strings.Contains(text, "Flask(") && path.Dir(name) == "."
		if file := find(`url *= *"file:([\w.][\w./-]*)`, text); file != "" && path.Ext(name) == ".prisma" && l.origin == "." {
			add(path.Join(path.Dir(name), file), name)
		}
		for _, expression := range sqliteExpressions(text) {
			// Nobody sets a variable that has a default.
			expression = compiled(`^process\.env\.\w+ *(?:\|\||\?\?) *`).ReplaceAllString(expression, "")
			if rest, isURL := strings.CutPrefix(expression, "/"); isURL {
				expression = when(known, `"`+rest)
			}
			if file := l.place(name, expression); matches(`\.(?:db|sqlite3?)$`, file) {
				add(file, file+" in "+name)
			}
		}
	}
	for _, name := range l.sqliteHints() {
		file, inside := strings.CutPrefix(name, strings.TrimPrefix(l.origin+"/", "./"))
		if inside && !slices.ContainsFunc(files, func(known string) bool { return path.Base(known) == path.Base(file) }) &&
			l.inSource(`["'/]`+regexp.QuoteMeta(path.Base(file))+`["'?]`) != "" {
			add(file, name)
		}
	}
	if len(files) == 0 && !slices.Contains([]string{".py", ".js", ".php"}, endings[0]) {
		l.sqliteTexts(endings, add)
	}
	for name, text := range l.sources(endings...) {
		for _, file := range sqliteStores(when(len(files) > 0, text)) {
			add(file, file+" in "+name)
		}
	}
	return files, from
}

// sqliteExpressions returns what sqliteFile finds, also within another match.
func sqliteExpressions(text string) (all []string) {
	for _, rest := range findAll(sqliteFile, text) {
		for ; rest != ""; rest = find(sqliteFile, rest[:min(len(rest), 500)]) {
			all = append(all, rest)
		}
	}
	return all
}

// sqliteTexts adds the files of SQLite that a source or its settings name in a text of their own.
// It is for languages whose programs take such a path from their working directory.
func (l *detector) sqliteTexts(endings []string, add func(file, from string)) {
	const file = `(?:["']|: +)(?:sqlite3?:(?://)?|file:|Data ?Source=|Filename=)?([\w.][\w./-]*\.(?:db|sqlite3?))(?:[?;"']|\s*$)`
	names := l.settingsFiles()
	for name := range l.sources(endings...) {
		names = append(names, when(inProduction(name), name))
	}
	for _, name := range names {
		for line := range strings.Lines(l.code(name)) {
			found := path.Clean(find(file, line))
			if found != "." && !matches(`(?i)test|join|combine|expand_path|format|printf|suffix|\+|: +\w+\.db\b`, line) {
				add(found, found+" in "+name)
			}
		}
	}
}

// sqliteHints returns the files of SQLite that the source has, or that .gitignore names with their directory.
func (l *detector) sqliteHints() []string {
	const file = `[\w./-]+\.(?:db|sqlite3?)`
	names := slices.DeleteFunc(slices.Clone(l.names), func(name string) bool {
		return !matches(`^`+file+`$`, name) || !inProduction(name) || matches(`(?:^|/)(?:public|static)/`, name)
	})
	return append(names, findAll(`(?m)^/?([\w-]+/`+file+`)$`, l.read(".gitignore"))...)
}

// writable is the step that lets an app write beside its source, as it can on other platforms: logs, caches, a build.
const writable = "RUN find . -name node_modules -prune -o -exec chown -h 1000 {} +\n"

// ownVolumes returns the step that lets a user write to the volumes: a new one is like the directory in the image.
func (l *detector) ownVolumes(user string) string {
	var dirs []string
	for _, v := range l.web.Volumes {
		dirs = append(dirs, mountPath(v))
	}
	return giveTo(user, dirs)
}

// giveTo returns the step that lets a user write to some directories.
func giveTo(user string, dirs []string) string {
	all := commandLine(dirs)
	return when(all != "", "RUN mkdir -p "+all+" && chown -R "+user+" "+all+"\n")
}

// shareVolumes gives workers the volumes of web, which have its database or its uploads.
func (l *detector) shareVolumes() {
	if len(l.workers) == 0 && !l.sqlite && !l.uploadsKept || len(l.Services) == 1 {
		return
	}
	for _, v := range l.Services[0].Volumes {
		name, _, named := strings.Cut(v, ":")
		if !named {
			continue
		}
		l.Shared = append(l.Shared, name)
		for i := range l.Services[1:] {
			if s := &l.Services[i+1]; !slices.Contains(s.Volumes, v) {
				s.Volumes = append(s.Volumes, v)
			}
		}
	}
}
