package recipe

import (
	"path"
	"slices"
	"strings"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"

	"slipway/api/pattern"
)

// reader says which of the files that were copied before it a RUN has read.
type reader int

const (
	readsNone  reader = iota
	readsNamed        // those that were copied by name, to install what they list
	readsAll          // it compiles them
)

// dependencies are files that list what to install. They are read even if they came with a whole directory.
var dependencies = set("package.json package-lock.json npm-shrinkwrap.json yarn.lock pnpm-lock.yaml bun.lock bun.lockb " +
	"requirements.txt pyproject.toml setup.py setup.cfg uv.lock poetry.lock Pipfile Pipfile.lock Gemfile Gemfile.lock " +
	"composer.json composer.lock go.mod go.sum Cargo.toml Cargo.lock pom.xml build.gradle build.gradle.kts mix.exs mix.lock")

// harmless are programs that do not read the files of an app.
var harmless = set("chmod chown chgrp mkdir ln touch rm mv echo printf true set cd export useradd adduser usermod addgroup " +
	"groupadd apt-get apt apk yum dnf microdnf curl wget sleep id corepack")

// compiles matches commands that turn source into programs or pages.
var compiles = pattern.New(`\b(?:go (?:build|install|generate)|cargo (?:build|install)|mvnw?|gradlew?|dotnet (?:build|publish)|` +
	`(?:npm|pnpm|yarn|bun)(?: run)? [\w:-]*build|(?:next|nuxt|vite|ng|astro|hugo|webpack|esbuild|tsc)(?: build)?|make|cmake|javac|` +
	`gcc|g\+\+|cc|assets:precompile|collectstatic|mix compile)(?:\s|$)`)

func set(words string) map[string]bool {
	out := map[string]bool{}
	for _, w := range strings.Fields(words) {
		out[w] = true
	}
	return out
}

// readerOf returns which files a command reads.
func readerOf(command string) (reads reader) {
	split := func(r rune) bool { return strings.ContainsRune("&|;\n(){}", r) }
	for _, part := range strings.FieldsFunc(command, split) {
		words := slices.DeleteFunc(strings.Fields(part), func(w string) bool { return strings.Contains(w, "=") })
		switch {
		case len(words) == 0 || harmless[path.Base(words[0])]:
		case compiles.MatchString(part):
			return readsAll
		default:
			reads = readsNamed
		}
	}
	return reads
}

// run notes what a RUN reads: files that were copied, stages, and files of the context that it mounts.
func (r *reading) run(s *stage, at int, c *instructions.RunCommand) {
	reads := readerOf(strings.Join(c.CmdLine, " "))
	for _, f := range c.Files {
		reads = max(reads, readerOf(f.Data))
	}
	for _, one := range s.copies {
		one.read = max(one.read, reads)
	}
	for _, flag := range c.FlagsUsed {
		if flag != "mount" {
			continue
		}
		for _, m := range instructions.GetMounts(c) {
			switch {
			case m.Type != instructions.MountTypeBind:
			case m.From != "":
				r.use(at, r.word(s, m.From))
			default:
				from := path.Clean("/" + r.word(s, m.Source))[1:]
				if from == "" {
					from = "."
				}
				r.used = append(r.used, &copied{from: from, used: true, read: reads})
			}
		}
		return
	}
}

// archive reports whether ADD unpacks a file.
func archive(name string) bool {
	for _, end := range []string{".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tar.xz", ".txz", ".tar.zst"} {
		if strings.HasSuffix(name, end) {
			return true
		}
	}
	return false
}
