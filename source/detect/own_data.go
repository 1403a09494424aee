package detect

import (
	"path"
	"slices"
	"strings"

	"slipway/internal/volumename"
)

// Most volumes in this file are mounted where the app already writes. No setting changes, so a running app's files are
// carried over into the new volume.

// runDir returns the directory in which the app runs; "" if that is unknown.
func (l *detector) runDir() string {
	switch {
	case l.own == nil:
		return l.workdir
	case l.origin != "." || matches(`\bcd |--(?:chdir|prefix|cwd|dir|filter|workspace)\b`, l.own.start):
		return ""
	}
	return l.own.workdir
}

// inside returns the absolute path of name, which may be relative to dir; "" if that takes a dir and there is none.
func inside(dir, name string) string {
	switch {
	case path.IsAbs(name):
		return path.Clean(name)
	case dir == "" || name == "":
		return ""
	}
	return path.Join(dir, name)
}

// keepInPlace gives web a volume at a directory of its image, and reports whether that directory is kept. It adds none
// that would hide the code, or that the app could not write to: a volume belongs to root if the image lacks its path.
func (l *detector) keepInPlace(dir, purpose, from string) bool {
	if !matches(`^(?:/[\w.-]+)+$`, dir) || below(dir, "/tmp") || below(l.runDir(), dir) {
		return false
	}
	if l.keeps(dir) || l.ownKeeps(dir) {
		return true
	}
	if l.own != nil && (below(l.own.source, dir) || below(l.own.workdir, dir) || !l.ownCanWrite(dir)) {
		return false
	}
	if slices.ContainsFunc(l.web.Volumes, func(v string) bool { return below(mountPath(v), dir) }) {
		return false
	}
	l.keep(volumename.OfPath(dir), dir, purpose, from)
	return true
}

// ownCanWrite reports whether a volume at dir would be as writable for the app's own image as the path is without one.
func (l *detector) ownCanWrite(dir string) bool {
	if l.own.runsAsRoot() || dir == l.own.required {
		return true
	}
	steps := strings.ReplaceAll(l.code(l.own.file), "\\\n", " ")
	return slices.ContainsFunc(findAll(`\bmkdir ([^&;\n]*)`, steps), func(names string) bool {
		return slices.ContainsFunc(strings.Fields(names), func(name string) bool {
			return below(inside(l.own.workdir, name), dir)
		})
	})
}

// keepJDBCFile keeps the directory of an embedded database's file, if that directory is meant for data.
func (l *detector) keepJDBCFile(url string) bool {
	file := find(`^jdbc:(?:sqlite|h2:file|h2|hsqldb:file|derby):([./\w-]+)(?:[;?].*)?$`, url)
	dir := path.Dir(inside(l.runDir(), file))
	return matches(`(?i)/(?:data|db|databases?|h2|sqlite|storage)$`, dir) && !matches(`/(?:src|target|build)/`, dir) &&
		l.keepInPlace(dir, "the embedded database", "its address in the settings")
}

// moveJDBCFile moves the file of H2, HSQLDB or Derby into a volume, by the variable that wins over the setting with its
// URL. It reports whether it did. A database that comes with the source stays where it is.
func (l *detector) moveJDBCFile(variable, url string) bool {
	found := compiled(`^(jdbc:(?:h2:file|h2|hsqldb:file|derby)):([~./\w-]+)(;[^${}]*)?$`).FindStringSubmatch(url)
	if found == nil || !l.mayAdd(variable) || l.own != nil && (!l.own.runsAsRoot() || l.own.env[variable] != "") {
		return false
	}
	if _, known := l.env[variable]; known || l.which(path.Clean(found[2]), path.Clean(found[2])+".*") != "" {
		return false
	}
	l.keep("data", dataDir, "the embedded database", "its address in the settings")
	l.set(variable, found[1]+":"+dataDir+"/app.db"+found[3], "its file is in the volume")
	return true
}

// ownMediaRoot returns the directory that MEDIA_ROOT names in the app's own image; "" unless the settings are plain.
func (p *python) ownMediaRoot(text string) string {
	const name = `["']([\w./-]+)["']`
	values := findAll(`(?m)^\s*MEDIA_ROOT\s*=\s*([^#\n]*)`, text)
	if len(values) != 1 || strings.Contains(p.mediaDir(), "static") { // a volume would hide later static files
		return ""
	}
	value := strings.TrimSpace(values[0])
	if dir := find(`^`+name+`$`, value); dir != "" {
		return inside(p.runDir(), dir)
	}
	dir := find(`^(?:str\()?BASE_DIR */ *`+name+`\)?$|^os\.path\.join\(BASE_DIR, *`+name+`\)$`, value)
	return inside(p.ownBaseDir(text), dir)
}

// ownBaseDir returns the directory that BASE_DIR names in the app's own image; "" if that is unknown.
func (p *python) ownBaseDir(text string) string {
	const definition = `(?m)^BASE_DIR *= *((?:Path\(|os\.path\.(?:dirname|abspath|realpath)\()+__file__` +
		`(?:\)|\.resolve\((?:strict=True)?\)|\.parent)+) *$`
	files := slices.DeleteFunc(p.glob(path.Join(p.origin, "*/settings.py"), path.Join(p.origin, "*/settings/*.py")),
		func(name string) bool { return !matches(definition, p.code(name)) })
	if len(files) != 1 || p.own.source == "" || len(findAll(`(?m)^(BASE_DIR) *=`, text)) != 1 {
		return ""
	}
	dir := path.Join(p.own.source, files[0])
	for range findAll(`(dirname|parent)`, find(definition, p.code(files[0]))) {
		dir = path.Dir(dir)
	}
	return dir
}
