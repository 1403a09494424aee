package detect

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Many programs read the address of their database from a file of settings, which knows no variables. The image fills
// in its copy of that file when a process starts, so that no image has the password.

// sectionKeys match the keys of such a file, for each part of an address.
var sectionKeys = [][2]string{
	{"HOST", `host(?:name)?|addr(?:ess)?`}, {"PORT", `port`}, {"USER", `user(?:_?name)?`}, {"PASS", `pass(?:word|wd)?`},
	{"NAME", `(?:database|db)?[_-]?name|database`},
}

// fillSections notes the commands that fill in the addresses of the database and of Redis.
func (l *detector) fillSections() {
	if l.which("pom.xml", "build.gradle*", "Gemfile", "mix.exs", "*.sln*", "*.csproj", "composer.json", "*.php") != "" {
		return
	}
	wired := l.wired
	for _, name := range l.settingsFiles() {
		if l.sourceDir() == "src" && !matches(`^(?:conf\w*/|(?:config|settings)\.\w+$)`, name) {
			continue // the image of a compiled program may not have it
		}
		if name == "config/config.json" && strings.Contains(l.read(name), "use_env_variable") && l.database() != nil {
			l.wired = l.wired || strings.Contains(l.read(name), `"DATABASE_URL"`)
			continue
		}
		if l.database() != nil && !wired && l.fillSection(name, `database|db|mysql|postgres\w*|production`, "DATABASE") {
			l.wired = true
		}
		l.fillURLs(name, wired)
		if l.resource("redis") != nil && !l.reads("REDIS_URL") && l.fillSection(name, `redis`, "REDIS") {
			l.about("REDIS_URL", name)
		}
	}
}

// fillSection does that for the section of a file with one of some titles. It reports false unless that is complete.
func (l *detector) fillSection(name, titles, resource string) bool {
	section := find(`(?mi)^([ \t]*["\[]?(?:`+titles+`)(?:\]|"?: *\{?) *\n(?:.*\w"? *(?:=|: *[^\s{]).*\n|`+
		`[ \t]*(?:[#;].*)?\n)+)`,
		l.read(name)+"\n")
	title, body, _ := strings.Cut(section, "\n")
	start := "^" + strings.ReplaceAll(title, "[", `\[`) + `[[:space:]]*\$`
	script, parts := "", ""
	for _, k := range sectionKeys {
		found := compiled(`(?mi)^[ \t]*("?(?:db_?)?(?:` + k[1] + `)"? *[:=]) *(.*?)(,?)(?: +#.*)?$`).FindStringSubmatch(body)
		if found == nil || k[0] == "HOST" && !matches(`^["']?(?:`+local+`|\w+)(?::\d+)?["']?$`, found[2]) {
			continue
		}
		value := "$" + resource + "_" + k[0] + when(k[0] == "HOST" && matches(`:\d`, found[2]), ":$"+resource+"_PORT")
		if path.Ext(name) != ".ini" && (k[0] != "PORT" || !matches(`^\d`, found[2])) {
			value = `"` + value + `"`
		}
		key := `^\([[:space:]]*` + found[1] + `\)`
		// The first such key after the title, which may have the same name.
		edit := fmt.Sprintf(`/%s/,/%s/{/%[1]s/!s|%[2]s.*|\1 %s|;}`, start, key, value+found[3])
		script += " \\\n  -e \"" + strings.ReplaceAll(edit, `"`, `\"`) + `"`
		parts += k[0]
	}
	if !matches(cmp.Or(when(resource == "REDIS", `^HOST.*PASS`), `^HOST.*USERPASSNAME`), parts) || l.isEmbedded(name) {
		return false
	}
	if l.own != nil {
		l.lacks = "the addresses of the rack in " + name
		return false
	}
	l.editAtStart(name, script)
	return true
}

// fillURLs does that for whole addresses on localhost.
func (l *detector) fillURLs(name string, wired bool) {
	const address = `((?:mongodb|postgres\w*|redis)://(?:[\w:.-]*@)?(?:` + local + `)[\w:/?=&.-]*)`
	for _, url := range findAll(address, l.code(name)) {
		scheme, variable := find(`^(\w+)`, url), "REDIS_URL"
		switch {
		case l.own != nil || l.isEmbedded(name):
			return
		case scheme == "mongodb" && l.resource(scheme) != nil && !l.hasTransactions(): // sed would misread its &
			variable = "MONGODB_URL"
			l.set(variable, l.mongoURL(), name)
		case l.databaseIs(family(scheme)) && !wired:
			variable, l.wired = "APP_DATABASE_URL", true
			l.set(variable, l.databaseAddress(scheme, ""), name)
		case scheme == "redis" && l.resource(scheme) != nil:
			l.about(variable, name)
		default:
			continue
		}
		l.editAtStart(name, ` -E "s,`+scheme+`://([^@ ]*@)?(`+local+`)[[:alnum:]_:/?=&.-]*,$`+variable+`,"`)
	}
}

// editAtStart lets each process run sed on a file.
func (l *detector) editAtStart(name, script string) {
	l.atStart += "sed -i" + script + " " + commandLine([]string{"/app/" + name}) + "\n"
	l.decide("each process writes the addresses of the rack into its "+name, "that file has those of a developer")
}

// writeDotenv gives a program that insists on a .env, and may read nothing else, one with its variables.
func (l *detector) writeDotenv() {
	name := l.inSource(`SetConfigFile\("(?:\./)?\.env"\)`)
	if name == "" || len(l.uses) == 0 {
		return
	}
	if l.own != nil {
		l.lacks = "its variables in .env"
		l.check("%s reads its variables from .env, which does not have those of slipway.yml", name)
		return
	}
	l.atStart += "{ echo; env | sed -nE \"s/^(" + strings.Join(slices.DeleteFunc(sorted(l.uses),
		func(name string) bool { return !matches(`^\w+$`, name) }), "|") + `)=(.*)/\1='\2'/p"; } >> /app/.env` + "\n"
	l.decide("each process writes its variables into its .env", name+" reads that file")
}

// isEmbedded reports whether a compiler may put a file into the program.
func (l *detector) isEmbedded(file string) bool {
	for name := range l.sources(".go", ".rs", ".ts") {
		if matches(`(?:go:embed|include_str!|import ).*(?:`+regexp.QuoteMeta(path.Base(file))+`|\*\`+path.Ext(file)+`)`,
			l.read(name)) {
			return true
		}
	}
	return false
}

// addEntrypoint lets each stage of our image that starts the app run those commands first.
func (l *detector) addEntrypoint() {
	if l.atStart != "" {
		l.Dockerfile = strings.ReplaceAll(l.Dockerfile, "\nCMD ", "\nCOPY <<\"EOF\" /rack-start\nset -e\n"+l.atStart+
			"exec \"$@\"\nEOF\nENTRYPOINT [\"sh\", \"/rack-start\"]\nCMD ")
	}
}
