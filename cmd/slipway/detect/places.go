package detect

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// place returns the path that an expression of a file names, from the working directory. It returns "" unless that is
// plain: a text, a text after the directory of the file, or a name for one of these.
func (l *detector) place(file, expression string) string {
	value := func(name string) string {
		return find(`(?m)^\s*(?:(?:export|const|let|var) )*`+regexp.QuoteMeta(name)+`(?: string)?\s*:?=\s*(.*)`,
			l.code(file))
	}
	if name := find(`^([A-Za-z_$]\w*)\s*(?:[,);}]|$)`, expression); name != "" {
		expression = value(name)
	}
	expression = asJoin(expression)
	const joined = `^(?:(?:os\.)?path\.(?:join|resolve)\(\s*([\w.]+(?:\(\))?),|` +
		`(public_path)\()((?:\s*["'][\w./-]+["'],?)+)\s*\)`
	name := find(`^["'](?:file:|Data Source=)?([\w.][\w./-]*)(?:\?[^"']*)?["']\s*(?:[,;)}]|$)`, expression)
	if found := compiled(joined).FindStringSubmatch(expression); found != nil {
		dir, inside := strings.CutPrefix(path.Dir(file)+"/", strings.TrimPrefix(l.origin+"/", "./"))
		switch base := found[1]; {
		case found[2] != "":
			dir = "public"
		case base == "process.cwd()" || base == "os.getcwd()" || strings.HasPrefix(value(base), "path.resolve()"):
			dir = "."
		case !inside:
			return ""
		case base == "__DIR__", base == "__dirname" && path.Ext(file) != ".ts": // a compiler moves its files
		case strings.Contains(value(base), "__file__") && !strings.ContainsAny(value(base), `["'`):
			dir = path.Join(dir, strings.Repeat("../", max(len(findAll(`(dirname\(|\.parent)`, value(base)))-1, 0)))
		default:
			return ""
		}
		name = path.Join(append([]string{dir}, findAll(`["']([^"']+)["']`, found[3])...)...)
	}
	if name = path.Clean(name); name == "." || strings.HasPrefix(name, "..") {
		return ""
	}
	return name
}

// asJoin rewrites the other ways to put a text after a directory as a call of path.join.
func asJoin(expression string) string {
	const (
		here   = `os\.path\.dirname\((?:os\.path\.abspath\(__file__\)|__file__)\)|Path\(__file__\)(?:\.resolve\(\))?\.parent`
		joined = `^(\w+) *[+./] *(["'][\w./-]+["'])(?: */ *(["'][\w./-]+["']))? *(?:[,;)]|$)`
	)
	expression = compiled(here).ReplaceAllString(expression, "__dirname")
	expression = compiled("^`\\$\\{(\\w+)\\}([\\w./-]+)`").ReplaceAllString(expression, `$1 + "$2"`)
	return compiled(joined).ReplaceAllString(expression, "path.join($1, $2 $3)")
}

// vacantDirs returns the directories that git leaves to the running app: it ignores them, or has only a file that holds
// their place.
func (l *detector) vacantDirs() (dirs []string) {
	const holder = `^(?:\.(?:git)?keep|\.gitignore|\.htaccess)$`
	for _, name := range l.glob("*/.*", "*/*/.*") {
		if dir := path.Dir(name); matches(holder, path.Base(name)) && !slices.ContainsFunc(l.glob(dir+"/*"),
			func(other string) bool { return !matches(holder, path.Base(other)) }) {
			dirs = append(dirs, dir)
		}
	}
	for _, dir := range findAll(`(?m)^/?(\w[\w-]*(?:/[\w-]+)*)(?:/\*{0,2})?$`, l.read(".gitignore")) {
		// A name alone is ignored at any depth.
		if l.read(dir) == "" && !l.hasCode(dir) && !slices.Contains(dirs, dir) && l.which("*/"+dir) == "" {
			dirs = append(dirs, dir)
		}
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return l.origin != "." || !matches(`^\w[\w/-]*$`, dir) })
}

// namesDir returns a source or a file of settings that gives a directory as a value of its own, or "".
func (l *detector) namesDir(dir string) string {
	value := `(?m)(?:[=:,]|\|\||(?:irs?|All|Sync|Path|Join)\() *["'](?:\./)?` + regexp.QuoteMeta(dir) + `/?["'][ ,;)]*$`
	for _, name := range l.settingsFiles() {
		if matches(value, l.code(name)) {
			return name
		}
	}
	const inner = `(?i)(?:join|resolve)\(.*["'](?:public|static|\.\.)["'/].*|.*(?:__dirname|__file__|root_path).*`
	for name, text := range l.sources(programEndings...) {
		if inProduction(name) && matches(value, text) && matches(value, compiled(inner).ReplaceAllString(text, "")) {
			return name
		}
	}
	return ""
}
