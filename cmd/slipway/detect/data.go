package detect

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Each file of data that an app writes is on a volume, or a check names the source that writes it.

const (
	// writesFiles matches a source that writes any file, also by a database that lives in one.
	writesFiles = `\b(?:write|append)File(?:Sync)?\(|\b(?:writeJson(?:Sync)?|Bun\.write|outputFile|` +
		`createWriteStream|JSONFile\w*|FileSync)\(|` +
		`["'](?:lowdb|nedb|@seald-io/nedb|node-json-db|node-persist|lokijs|pouchdb|@electric-sql/pglite)\b|new Level\(|` +
		`\.to_(?:csv|pickle)\((?:["']|[A-Z_]+[,)])|new FileOutputStream\(|:dets\.open_file|CubDB|StreamWriter\("|` +
		`\bf?open\((?:[^()]|\([^()]*\))*, *(?:mode=)?["'][wa]b?\+?["']|\.write_(?:text|bytes)\(|TinyDB\(|` +
		`shelve\.open|PersistentClient\(|\bpersist_?[dD]ir(?:ectory)? *[:=]|\.save_local\(|` +
		`(?:os|ioutil)\.(?:WriteFile|Create)\(|os\.O_CREATE|\b(?:b?bolt|badger|leveldb|buntdb|storm|pebble)\.Open\w*\(|` +
		`file_put_contents\(|\bFile\.(?:write|(?:Write|Append)All\w+)\(|(?:PStore|YAML::Store)\.new|Files\.write\w*\(|` +
		`new FileWriter\(|fs::write\(|File::create\(|sled::open|LiteDatabase\(`
	// sessionFiles matches a source that keeps the sessions of its users in files.
	sessionFiles = `["']session-file-store["']|SESSION_TYPE\W+filesystem|sessions\.backends\.file|NewFilesystemStore\(`
	// fleeting matches a line that writes what nobody misses.
	fleeting = `(?i)te?mp(?:[^l]|$)|cache|(?:\b|_)logs?(?:\b|_|file|path)|\.pid\b|php://|/dev/|std(?:out|err)`
	// sqliteName matches a text with the name of a file of SQLite.
	sqliteName = `["'/]([\w-][\w.-]*\.(?:db|sqlite3?))["'?]`
)

// target returns the file that a line of a source writes, from the working directory; "" unless that is plain.
func (l *detector) target(source, line string) string {
	at := compiled(writesFiles).FindStringIndex(line)
	if at == nil {
		return ""
	}
	_, arguments, _ := strings.Cut(line[at[0]:], "(")
	if path.Ext(source) == ".php" && path.Dir(source) != "." && !strings.HasPrefix(arguments, "__DIR__") {
		return "" // PHP runs in the directory of each page
	}
	return l.place(source, strings.TrimSpace(arguments))
}

// keepWritten gives a volume to each directory that is only for files which the app writes.
func (l *detector) keepWritten() {
	var files, sources []string
	for name, text := range l.sources(programEndings...) {
		if l.own != nil || !inProduction(name) || !matches(writesFiles, text) {
			continue
		}
		if matches(`(?i)build|generat|fetch|scrap`, path.Base(name)) { // a volume would hide what later builds write
			continue
		}
		l.keepVacant(name)
		for line := range strings.Lines(text) {
			if file := l.target(name, line); file != "" {
				files, sources = append(files, file), append(sources, name)
			}
		}
	}
	for i, file := range files {
		if !l.keepDirectory(file, files, sources[i]) && l.isStore(file, sources[i]) {
			l.stores = append(l.stores, [2]string{file, sources[i]})
		}
	}
}

// keepVacant gives a volume to each empty directory that a source which writes files names as a place.
func (l *detector) keepVacant(source string) {
	const place = `(?i)(?:data|save|stor[ea])\w*(?:dir|path|folder)\w* *:?= *["'](?:\./)?([\w/-]*\w)/?["'];?\n`
	for _, dir := range findAll(place, l.code(source)) {
		if slices.Contains(l.vacantDirs(), dir) || l.origin == "." && !l.has(dir) && dir[0] != '/' {
			l.keep(l.volumeName("files"), path.Join(l.workdir, dir), "the directory "+dir, source)
		}
	}
}

// isStore reports whether a source reads and writes a file of data in its place. One that replaces the file would
// replace a link too.
func (l *detector) isStore(file, source string) bool {
	text := l.code(source)
	return matches(`\.(?:json|csv|txt|pkl|pickle)$`, file) && !matches(fleeting+`|package|config|manifest`, file) &&
		matches(`(?i)read|load|file_get_contents`, text) && !l.keeps(path.Join(l.workdir, file)) &&
		!matches(`(?i)rename|os\.re(?:place|move)|unlink|lowdb|nedb|atomic`, text)
}

// keepDirectory gives a volume to the directory of a file, and so to what the app writes beside it. It reports false
// if the directory has other files than written ones: a volume would keep them as they were in the first release.
func (l *detector) keepDirectory(file string, written []string, from string) bool {
	dir := path.Dir(file)
	foreign := slices.ContainsFunc(l.glob(path.Join(l.origin, dir, "*")), func(name string) bool {
		return !matches(`(?i)^\.|^readme|\.(?:db|sqlite3?)(?:-\w+)?$`, path.Base(name)) &&
			!slices.Contains(written, path.Join(dir, path.Base(name)))
	})
	if foreign || !matches(`^(?:var/)?\.?(?:data|db|databases?|storage|store|sqlite|var)$`, dir) {
		return false
	}
	l.keep(l.volumeName("files"), path.Join(l.workdir, dir), "the directory "+dir, from)
	return true
}

// isDataDir reports whether a variable can move the directory for data, of which the source has no files.
func (l *detector) isDataDir(name string, u *use) bool {
	example := cmp.Or(u.example, u.fallback)
	return matches(`(?:^|_)(?:DATA|STORAGE)_(?:DIR|DIRECTORY|FOLDER)$`, name) && u.read &&
		l.own == nil && l.which(path.Join(cmp.Or(example, "data"), "[^.]*")) == "" &&
		!matches(`[jJ]oin\(.*,.*\b`+regexp.QuoteMeta(name), l.code(u.reader)) // that would put it below another
}

// volumeName returns a name that no volume of web has yet.
func (l *detector) volumeName(stem string) string {
	name := stem
	for i := 2; slices.ContainsFunc(l.web.Volumes, func(v string) bool { return strings.HasPrefix(v, name+":") }); i++ {
		name = fmt.Sprint(stem, "-", i)
	}
	return name
}

// checkWritten names the sources that write files outside of the volumes, as far as the source tells.
func (l *detector) checkWritten() {
	var writers []string
	for name, text := range l.sources(programEndings...) {
		if !inProduction(name) || matches(`^remix\.init/|/Installer\.php$`, name) { // these run once, for a new project
			continue
		}
		if matches(sessionFiles, text) || strings.Contains(text, "connect-sqlite3") && !l.keepsStore(text) {
			l.check("%s keeps sessions in files, which end with the process, so each deployment logs all users out: add "+
				"their directory under volumes in slipway.yml", name)
		}
		if !matches(savesUploads, text) && l.losesFiles(name, text) { // keepFiles has seen to uploads
			writers = append(writers, name)
		}
	}
	if len(writers) > 0 {
		l.check("%s writes files, which end with the process: if they are the data of the app, add their directory "+
			"under volumes in slipway.yml%s", writers[0], when(len(writers) > 1, "; see also "+some(writers[1:])))
	}
}

// losesFiles reports whether a source writes a file that matters, and that is not known to be in a volume.
func (l *detector) losesFiles(name, text string) bool {
	if l.own != nil && len(l.Services[0].Volumes) > 0 || !matches(writesFiles, text) {
		return false // the authors of an image know where its data are
	}
	for line := range strings.Lines(text) {
		if !matches(writesFiles, line) {
			continue
		}
		file := l.target(name, line)
		kept := file != "" && l.keepsFile(file) ||
			file == "" && matches(`(?i)upload`, text) && strings.Contains(strings.Join(l.web.Volumes, " "), "uploads:")
		if !kept && !matches(fleeting, line+file) {
			return true
		}
	}
	return false
}

// sqliteStores returns the files in which connect-sqlite3 keeps sessions, by the options that a source gives it.
func sqliteStores(text string) (files []string) {
	const store = `new \w*(?i:sqlite)\w*(\(\s*\{[^{}]*\}|\(\)|,)`
	for _, options := range findAll(store, when(strings.Contains(text, "connect-sqlite3"), text)) {
		option := func(name string) string { return find(`\b`+name+`: *["']([\w.][\w./-]*)["']`, options) }
		plain := func(name string) bool { return option(name) != "" || !matches(`\b`+name+` *[:,}]`, options) }
		if plain("dir") && plain("db") {
			files = append(files, path.Join(option("dir"), cmp.Or(option("db"), option("table"), "sessions")))
		}
	}
	return files
}

// keepsStore reports whether the sessions that a source gives to connect-sqlite3 are in a volume.
func (l *detector) keepsStore(text string) bool {
	return slices.ContainsFunc(sqliteStores(text), l.keepsFile)
}

// keepsFile reports whether a file below the working directory is in a volume, or a link into one.
func (l *detector) keepsFile(file string) bool {
	return l.keeps(path.Join(l.workdir, file)) || strings.Contains(l.Dockerfile, "if [ -f "+file+" ]")
}

// checkMemory names a database that is only in memory.
func (l *detector) checkMemory() {
	const inMemory = `UseInMemoryDatabase\(|:memory:|MongoMemoryServer|["']pg-mem["']`
	if len(l.Resources) > 0 || l.sqliteKept || l.outside {
		return
	}
	if name := l.inSource(inMemory); name != "" {
		l.doubt("%s has its database in memory, so the data end with the process: give it a file in a volume, or a "+
			"database of the rack", name)
	}
}

// checkOtherSQLite names the files of SQLite in the sources that are not among the kept ones.
func (l *detector) checkOtherSQLite(kept, endings []string) {
	for name, text := range l.sources(endings...) {
		for line := range strings.Lines(when(inProduction(name) && matches(sqliteName, text), text)) {
			file := find(sqliteName, line)
			if file != "" && !matches(`(?i)test|dev|backup|\bimport\b|require\(|`+fleeting, line) &&
				!slices.ContainsFunc(kept, func(k string) bool { return path.Base(k) == file }) {
				l.check("%s also has the database %s, whose data may end with the process: give it a path in a volume of "+
					"slipway.yml", name, file)
			}
		}
	}
}

// checkReset names a source that deletes the tables when the app starts, as many tutorials do.
func (l *detector) checkReset() {
	const resets = `\.sync\(\s*\{\s*force: *(\w+)|\bdropSchema: *(\w+)|\.EnsureDeleted(?:Async)?\(|DataMapper\.auto_migrate!|` +
		`(?m:^(?:with .*:\n\s+)?[\w.]+\.drop_all\()`
	for name, text := range l.sources(programEndings...) {
		if !matches(resets, text) || !inProduction(name) || l.standsAlone(name) {
			continue
		}
		text = withoutDevelopment(text)
		on := find(resets, text)
		if matches(resets, text) && (on == "" || on == "true" || strings.Contains(text, on+" = true")) {
			l.doubt("%s deletes the tables with their rows: if the app runs that when it starts, remove it", name)
			return
		}
	}
}
