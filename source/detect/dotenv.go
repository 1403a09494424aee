package detect

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"slipway/internal/dotenv"
	"slipway/source/gitfiles"
	"slipway/source/secretfiles"
)

// assignments returns the variables of a file such as .env. It leaves out names that a shell would not accept.
func assignments(text string) map[string]string {
	all := dotenv.Skim(text)
	maps.DeleteFunc(all, func(name, _ string) bool { return !matches(`^[A-Za-z_]\w*$`, name) })
	return all
}

// isPublic reports whether a framework puts a variable into the pages that it builds.
func (l *detector) isPublic(name string) bool {
	return l.has("package.json") && secretfiles.IsPublicVariable(name)
}

// readDotenv reads the files with variables. The image gets those that are part of the source: git tracks them, or they
// have only what the pages show anyway. Any other often has secrets, also before anybody has listed it in .gitignore.
func (l *detector) readDotenv() {
	dirs := []string{"."}
	if len(l.scope) > 0 {
		dirs = []string{l.scope[0], "."}
	}
	for _, dir := range dirs {
		for _, name := range []string{".env.production", ".env.prod", ".env"} {
			if name = path.Join(dir, name); l.read(name) != "" {
				l.dotenvFile(name)
			}
		}
		taken := find(`\bcp (\S+) \.env\b`, l.code("Dockerfile")) // of several examples, that one decides
		for _, name := range l.glob(taken, path.Join(dir, "*env*"), path.Join(dir, "config/*env*")) {
			base := path.Base(name)
			if matches(`(?:^|\.|dot)env(?:$|[._-])`, base) && !matches(`test|complete|full|\.[jt]s$`, base) &&
				matches(`example|sample|template|dist|rename|default|^app\.env$|\.env\.env$`, base) {
				l.examples(assignments(l.read(name)), name, false)
				l.ignore = append(l.ignore, when(strings.HasPrefix(name, ".env."), "!"+name))
			}
		}
	}
	l.examples(l.compose.env, l.compose.file, false)
}

func (l *detector) dotenvFile(name string) {
	values, why := assignments(l.read(name)), ""
	public := !slices.ContainsFunc(sorted(values), func(name string) bool { return !l.isPublic(name) })
	switch status := l.Git(name); {
	case l.Committed || status == gitfiles.Tracked:
		why = "git tracks it"
	case l.has("symfony.lock") && name == ".env" && status != gitfiles.Ignored:
		why = "Symfony needs it"
	case public && (status == gitfiles.Unlisted || status == gitfiles.Untracked),
		secretfiles.BelongsToProject(name, status):
		why = "git does not ignore it"
	default:
		l.ignore = append(l.ignore, name)
		l.check("%s is left out of the image, as git does not track it; if its values are for production, run: "+
			"slipway env set < %[1]s", name)
		return
	}
	l.dotenv = append(l.dotenv, name)
	l.decide(name+" in the image", why)
	l.examples(values, name, true)
}

// examples notes values of variables. The first file that has one decides.
func (l *detector) examples(values map[string]string, from string, kept bool) {
	for name, value := range values {
		if u := l.about(name, from); !u.listed {
			u.example, u.listed, u.kept = value, true, kept
		}
	}
}

// finishIgnore writes the ignore list. If the app has one, it says what that hides from the build.
func (l *detector) finishIgnore() {
	for _, name := range l.dotenv {
		l.ignore = append(l.ignore, "!"+name)
	}
	seen := map[string]bool{"": true}
	for _, pattern := range l.ignore {
		l.Ignore += when(!seen[pattern], pattern+"\n")
		seen[pattern] = true
	}
	patterns, err := ignorefile.ReadAll(strings.NewReader(l.read(".dockerignore")))
	if err != nil || l.own != nil || l.Build.Dockerfile == Beside {
		return
	}
	for _, name := range slices.Concat(l.dotenv, declaredBy(l.Dockerfile, "").copies) {
		if hidden, _ := patternmatcher.MatchesOrParentMatches(name, patterns); hidden && name != "." {
			l.check(".dockerignore leaves out %s, which the build needs: add the line !%[1]s to it", name)
		}
	}
}
