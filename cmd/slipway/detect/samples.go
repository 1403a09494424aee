package detect

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// sampleMark is what the name of a sample has more than the file that is made from it.
const sampleMark = `[._-](?:example|sample|dist|template)\b|^(?:example|sample)[._-]`

// madeFrom returns the file that developers make from a sample; for any other file, that one.
func madeFrom(sample string) string {
	if name := find(`^_((?:db|database|config)\.php)$`, path.Base(sample)); name != "" {
		return path.Join(path.Dir(sample), name)
	}
	return path.Join(path.Dir(sample), compiled(sampleMark).ReplaceAllString(path.Base(sample), ""))
}

// copySamples makes the missing sources that have only the address of the database from their samples. The image then
// changes that address like any other. A sample with a secret is left to the user.
func (l *detector) copySamples() {
	if l.own != nil || l.database() == nil {
		return
	}
	for _, sample := range l.names {
		name := madeFrom(sample)
		if name == sample || l.has(name) || matches(`(?i)secret|key|salt|token|admin|http`, l.code(sample)) ||
			len(partChanges(name, l.code(sample))) == 0 || l.importer(name) == "" {
			continue
		}
		root := "/" + l.sourceDir() + "/"
		l.patch += "RUN cp " + commandLine([]string{root + sample, root + name}) + "\n"
		l.names, l.texts[name], l.texts[sample] = append(l.names, name), l.read(sample), ""
		clear(l.codes)
		l.decide(name+" in the image", sample)
	}
}

// buildNames reports whether the Dockerfile does something with a file.
func (l *detector) buildNames(name string) bool {
	return strings.Contains(l.Dockerfile, name) || l.own != nil && strings.Contains(l.read(l.own.file), name)
}

// checkImports names the sources that another one imports, and that exist only as samples. It returns them.
func (l *detector) checkImports() (missing []string) {
	if l.names == nil {
		l.index()
	}
	for _, sample := range l.names {
		name := madeFrom(sample)
		if name == sample || l.has(name) || l.buildNames(sample) {
			continue
		}
		if user := l.importer(name); user != "" {
			l.doubt("%s imports %s, which is not in the source: make it from %s before you deploy", user, name, sample)
			missing = append(missing, name)
		}
	}
	return missing
}

// importer returns a source that fails without a file, or "".
func (l *detector) importer(name string) string {
	stem := strings.TrimSuffix(name, path.Ext(name))
	if l.which(stem, stem+".[jt]s", stem+".[jt]sx") != "" { // the import may mean that
		return ""
	}
	if user, _ := l.search(`include_\w+!\(.*["/]`+regexp.QuoteMeta(path.Base(name))+`"`, ".rs"); user != "" {
		return user
	}
	if path.Ext(name) == ".php" {
		file := `["'/]` + regexp.QuoteMeta(path.Base(name))
		optional := l.inSource(`[^! ] *(?:file_exists|is_file)\(.*` + file + `[^=\n]*\n`)
		return when(optional == "", l.inSource(`(?:require|include).*`+file))
	}
	if path.Ext(name) == ".py" { // an import that is indented may be allowed to fail
		module := regexp.QuoteMeta(path.Base(stem))
		user, _ := l.search(`(?m)^(?:from (?:[\w.]*\.)?`+module+` import|import `+module+`$)`, ".py")
		return user
	}
	for user, text := range l.sources(scriptEndings...) {
		for _, to := range findAll(`(?:\bfrom|\bimport|\brequire)[ (]+["'](\.[^"']+)["']`, text) {
			if to = path.Join(path.Dir(user), to); to == name || strings.TrimSuffix(to, ".js") == stem {
				return user
			}
		}
	}
	return ""
}

// checkSamples names files with settings that each developer makes from a sample, and that git does not have.
func (l *detector) checkSamples() {
	missing := l.checkImports()
	for _, sample := range l.glob("*", "conf*/*", "src/main/resources/*", "*/*settings*", "src/conf*/*") {
		name := madeFrom(sample)
		if name != sample && !slices.Contains(missing, name) &&
			matches(`(?i)conf|settings|database|secrets|application|keys`, path.Base(name)) &&
			!matches(`(?i)env|local|test|docker|nginx`, name) && !l.has(name) && l.gitIgnores(name) && !l.pages &&
			!l.buildNames(sample) {
			l.doubt("%s is not in the source: if the app needs it, make it from %s before you deploy", name, sample)
		}
	}
}
