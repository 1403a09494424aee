package detect

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// use is what the files of an app say about a variable.
type use struct {
	from   string
	reader string // the last source that reads it
	// example is its value in a file such as .env.example, listed says that one has it, and kept that the image has it.
	example      string
	listed, kept bool
	// read says that the source reads it; bare, somewhere without a default; strict, that the app fails without it.
	read, bare, strict bool
	fallback           string // the default in the source, if that is a text
	nearby             bool   // it is an address on localhost, also one that is computed
	open               bool   // the user may have to set it
	optional           bool   // a schema of the variables says that the app runs without it
	preset             bool   // that schema has a number as its default
	standIn            string // is what the build gets if the user sets no value
	baked              bool   // the build puts its value into the program
}

func sorted[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// about returns what is known of a variable, for a file that names it.
func (l *detector) about(name, from string) *use {
	if l.uses[name] == nil {
		l.uses[name] = &use{from: from}
	}
	return l.uses[name]
}

// reads reports whether the app seems to know a variable.
func (l *detector) reads(name string) bool { return l.uses[name] != nil }

var (
	scriptEndings  = []string{".js", ".mjs", ".cjs", ".jsx", ".ts", ".mts", ".tsx", ".vue", ".svelte", ".astro", ".prisma"}
	programEndings = slices.Concat(scriptEndings, strings.Fields(".py .rb .go .rs .ex .exs .php .java .kt .cs .fs"))
)

// variableReads match where programs read a variable. The group is its name. mayReadVariable has a word of each.
var variableReads = []string{
	`\b[eE]nv\.([A-Z][A-Z0-9_]+)\b`,
	`(?:(?:[eE]nv|ENV)\w*!?(?:\.\w+|::var|::get)?[(\[]|[^.\w]config\(|onfigService\.get\w*(?:<\w+>)?\(|viper\.Get\w*\()` +
		`\s*["']([A-Z][A-Z0-9_]+)["']`,
	`\b(?:env|envconfig|mapstructure):"([A-Z][A-Z0-9_]+)[",]`,
	`(?:\{:system,|\bENV\.send\(.*,) *["']([A-Z][A-Z0-9_]+)["']`,
	`\$\{\?([A-Z][A-Z0-9_]+)\}`, `\$_SERVER\[["']((?:DB|DATABASE|MYSQL|REDIS)_\w+|APP_ENV)["']`,
}

// settingsCode matches the files in which frameworks have their settings.
const settingsCode = `(?i)(?:^|/)(?:config|settings)/|\.config\.|\.prisma$|` +
	`(?:^|/)(?:settings|config|env|environment|application|knexfile|database)(?:[._-][\w.-]*)?\.\w+$`

// readSettings notes the variables that those files read. Settings for tests and developers do not count. Of any other
// source, only the names count that the rack has a value for, or that the build puts into pages.
func (l *detector) readSettings(endings ...string) {
	const other = `(?:^|[/.-])(?:test|testing|dev|development|local|seeds?)\.\w+$|/env/development/|^config/deploy|` +
		`(?:^|/)(?:scripts?|docs|bin/[^/]*/)/|compose[\w.-]*\.ya?ml$`
	for file, text := range l.sources(endings...) {
		switch {
		case matches(other, file):
		case matches(settingsCode, file):
			l.readFile(file, text)
		default:
			l.readKnown(file, text)
		}
	}
}

func (l *detector) readFile(file, text string) {
	branch := false // the line is in a block of Python that only some settings reach
	for line := range strings.Lines(unwrapped(text)) {
		if path.Ext(file) == ".py" && !strings.Contains(" \t\n)]", line[:1]) {
			branch = matches(`^(?:if|elif|try)\b`, line) && !matches(`(?i)prod|not debug`, line)
		}
		if mayReadVariable(line) {
			l.readLine(file, line, branch)
		}
	}
	l.readLists(file, text)
}

// mayReadVariable reports whether a line has a word that one of variableReads needs. Every deployment without a
// manifest reads all lines of the source, and few of them have such a word.
func mayReadVariable(line string) bool {
	words := []string{"nv", "ENV", "onfig", "viper.", "mapstructure:", "{:system,", "${?", "$_SERVER"}
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(line, word) }) &&
		matches(`[A-Z][A-Z0-9_]`, line)
}

// readKnown is readFile for a source that is no settings.
func (l *detector) readKnown(file, text string) {
	before := maps.Clone(l.uses)
	l.readFile(file, text)
	maps.DeleteFunc(l.uses, func(name string, u *use) bool {
		known := name == "PORT" || l.isPublic(name) || platformAddresses[name] != "" || isAdminPassword(name, u) ||
			matches(portVariable+"|"+ownSecret+"|"+databasePart, name)
		return before[name] == nil && !known
	})
}

// unwrapped returns a source in which each call has the name of its variable and the default in one line, also if a
// formatter has broken that.
func unwrapped(text string) string {
	text = compiled(`\(\n\s*(["'][A-Z][A-Z0-9_]+["'])(?:,?\s*(\))|(,)\s*)`).ReplaceAllString(text, "($1$2$3")
	text = compiled(`\|\|\n\s*(["'])`).ReplaceAllString(text, "|| $1") // a literal prefix is found quickly
	return compiled(`\?\?\n\s*(["'])`).ReplaceAllString(text, "?? $1")
}

// readLine notes the variables that a line of a file reads.
func (l *detector) readLine(file, line string, branch bool) {
	for _, pattern := range variableReads {
		for _, at := range compiled(pattern).FindAllStringSubmatchIndex(line, -1) {
			before, after := line[:at[2]], line[at[3]:]
			u := l.about(line[at[2]:at[3]], file)
			u.read, u.reader = true, file
			const orElse = `^(?:["']\s*,\s*(?:default\s*=\s*)?|["']?[\])]*(?: as \w+)?[\s)]*(?:\|\||\?\?|\?:|or\b|\{|\.unwrap_or\w*\()\s*)`
			raises := matches(`^["']\)\s*(?:\|\|\s*(?:raise|$)|\.expect|\.unwrap\(\))`, after) ||
				path.Ext(file) == ".rs" && strings.HasPrefix(after, `")?`)
			if !raises && (matches(orElse, after) && !matches(`^["'],\s*cast=[^,]*$`, after) || matches(`(?i)default`, after)) {
				u.nearby = u.nearby || matches(orElse+`f?.https?://(?:`+local+`)`, after)
				if u.fallback == "" {
					u.fallback = find(orElse+`["']([^"']*)["']|[dD]efault:"([^"]*)"`, after)
				}
				continue
			}
			if matches(`^["']?[\])]*\s*(?:[!=]=|=[^=]|&&|\?[ .]|\.(?:present|blank|nil|is_ok)\b)`, after) ||
				matches(`(?:\bif|\bunless|!|Boolean\(|(?:\b|_|to)[bB]ool\()[\s(!]*[\w.]*[(\[]?["']?$`, before) {
				continue // it is only tested, or set
			}
			u.bare = true
			fails := raises || matches(`(?:environ\[|ENV\.fetch\(|fetch_env!\(|OrThrow\S*\()\s*["']$`, before) ||
				path.Ext(file) == ".py" && matches(`[^.\w](?:env(?:\.\w+)?|config)\(\s*["']$`, before)
			fails = fails && !strings.Contains(after, " in os.environ")
			u.strict = u.strict || fails && !branch && (matches(settingsCode, file) || !matches(`^\s`, line))
		}
	}
}

// readLists notes the variables that a file names in other ways than one by one.
func (l *detector) readLists(file, text string) {
	note := func(name string, strict bool) *use {
		u := l.about(name, file)
		u.read, u.bare, u.strict = true, u.bare || strict, u.strict || strict
		return u
	}
	for _, names := range findAll(`\{([^{}]*)\}\s*=\s*(?:process|Bun|import\.meta)\.env\b`, text) {
		for _, name := range findAll(`(?:^|,)\s*([A-Z][A-Z0-9_]+\s*=?)`, names) {
			u := note(strings.TrimRight(name, " \n\t="), false)
			u.bare = u.bare || !strings.HasSuffix(name, "=")
		}
	}
	if matches(`(?i)env|config`, file) {
		const schema = `(?m)^\s*([A-Z][A-Z0-9_]+):\s*((?:z|Joi|joi|Env\.schema)\b|(?:str|num|url|port|host)\()`
		for _, at := range compiled(schema).FindAllStringSubmatchIndex(text, -1) {
			entry := firstCalls(text[at[4]:])
			optional := matches(`optional|default|nullish`, entry) || matches(`^[Jj]oi`, entry) && !matches(`required`, entry)
			u := note(text[at[2]:at[3]], !optional)
			u.preset = matches(`\bdefault[(:]\s*\d`, entry)
			u.optional, u.fallback = optional, cmp.Or(u.fallback, find(`default[(:]\s*["'](https://[^"']+)`, entry))
		}
		for _, name := range findAll(`(?m)^\s*([A-Z][A-Z0-9_]+): *\{\s*type:[^{}]*\bdefault: *\d`, text) { // JSON Schema
			note(name, false).preset = true
		}
	}
	if matches(`(?:^|/)application[\w-]*\.(?:properties|ya?ml)$`, file) {
		for _, found := range compiled(`\$\{([A-Z][A-Z0-9_]+)(:[^}]*)?\}`).FindAllStringSubmatch(text, -1) {
			note(found[1], found[2] == "" && !strings.Contains(path.Base(file), "-")).fallback = strings.TrimPrefix(found[2],
				":")
		}
	}
	for _, class := range findAll(`(?m)^class \w+\(\w*Settings\):\n((?:[ \t].*\n|\n)*)`, text) {
		prefix := find(`env_prefix\s*=\s*["'](\w+)`, class)
		for _, found := range compiled(`(?m)^    ([A-Za-z]\w+): [^=\n]+(=.*)?$`).FindAllStringSubmatch(class, -1) {
			if name := strings.ToUpper(prefix + found[1]); name != "MODEL_CONFIG" {
				note(name, found[2] == "" && !matches(`[\[(]$`, found[0])).fallback = find(`^=\s*(?:["']([^"']*)|(\[.*))`, found[2])
			}
		}
	}
}

// firstCalls returns the lines of the chain of calls that a text begins with, up to its closing parenthesis.
func firstCalls(text string) string {
	const inert = `\\.|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|//.*` // parentheses in these do not count
	end, depth := 0, 0
	for line := range strings.Lines(text) {
		if end > 0 && depth <= 0 && !strings.HasPrefix(strings.TrimSpace(line), ".") {
			break
		}
		end += len(line)
		line = compiled(inert).ReplaceAllString(line, "")
		depth += strings.Count(line, "(") - strings.Count(line, ")")
	}
	return text[:end]
}
