package detect

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/internal/upstream"
)

const (
	nodeSource   = "a.js app.listen(80)\n" + `package.json {"scripts": {"start": "node a.js"}}` + "\n"
	pythonSource = "app.py app = Flask(__name__)\nrequirements.txt flask\n"
	rubySource   = "config.ru run App\nGemfile gem 'puma'\n"
	phpSource    = "index.php <?php\ncomposer.json {}\n"
	goSource     = `main.go package main\nfunc main() { http.ListenAndServe(":80", nil) }` + "\ngo.mod module a\n"
	rustSource   = `Cargo.toml [package]\nname = "a"\n[dependencies]\naxum = "1"` + "\nsrc/main.rs fn main() {}\n"
	elixirSource = "mix.exs app: :a, mod: {A, []}\n"
	mavenSource  = "pom.xml <groupId>org.springframework.boot</groupId>\n"
	gradleSource = "build.gradle plugins { id 'org.springframework.boot' }\n"
	tomcatSource = "pom.xml <packaging>war</packaging> jakarta\nsrc/main/java/A.java class A {}\n"
	wrapper      = "gradle/wrapper/gradle-wrapper.properties distributionUrl=gradle-"
	wrapperFiles = "gradlew #!/bin/sh\ngradle/wrapper/gradle-wrapper.jar x\n"
)

// nodeWith returns a Node app with more members in its package.json.
func nodeWith(members string) string {
	return strings.Replace(nodeSource, `{"scripts"`, "{"+members+`, "scripts"`, 1)
}

// heldDockerfile returns the proposal for a source whose rack holds a Dockerfile; "" for a new app.
func heldDockerfile(t *testing.T, source, live string) *Proposal {
	t.Helper()
	p, err := Look(files(source), Options{WithoutFile: true, LiveDockerfile: live})
	if err != nil {
		t.Fatalf("%v for\n%s", err, source)
	}
	return p
}

func imagesOf(dockerfile string) []string {
	return slices.Compact(findAll(`(?m)(?:^FROM |--from=)(\S+:\S+)`, dockerfile))
}

// withoutVersions are apps that name no version, with the images that Slipway 0.6 gave them.
var withoutVersions = map[string]string{
	nodeSource:   "node:24-slim",
	pythonSource: "python:3.13-slim",
	rubySource:   "ruby:3.4-slim",
	phpSource:    "php:8.4-apache composer:2",
	goSource:     "golang:1 alpine:3",
	rustSource:   "rust:1-bookworm debian:bookworm-slim",
	elixirSource: "elixir:1.18 elixir:1.18-slim",
	mavenSource:  "maven:3-eclipse-temurin-21 eclipse-temurin:21-jre",
	gradleSource: "gradle:8-jdk21 eclipse-temurin:21-jre",
	tomcatSource: "maven:3-eclipse-temurin-21 tomcat:11-jre21",

	nodeWith(`"engines": {"node": ">=18"}`):                     "node:24-slim",
	nodeSource + ".nvmrc lts/*":                                 "node:24-slim",
	pythonSource + `package.json {"scripts": {"build": "tsc"}}`: "python:3.13-slim node:24-slim",
	"_config.yml a: b\nindex.md a":                              "ruby:3.3 nginx:1-alpine",
	"a.csproj Sdk.BlazorWebAssembly":                            "mcr.microsoft.com/dotnet/sdk:8.0 nginx:1-alpine",
}

// TestNewAppsGetListedImages: an image that is not among the defaults would escape the weekly check.
func TestNewAppsGetListedImages(t *testing.T) {
	for source := range withoutVersions {
		for _, image := range imagesOf(heldDockerfile(t, source, "").Dockerfile) {
			if !slices.ContainsFunc(upstream.Defaults(), func(d upstream.Default) bool { return d.Name == image }) {
				t.Errorf("%s is not among upstream.Defaults, but this source gets it:\n%s", image, source)
			}
		}
	}
}

// TestNoTagIsSpelledOut: the versions of images and tools belong in internal/upstream.
func TestNoTagIsSpelledOut(t *testing.T) {
	const tagged = `^(?:[a-z][\w./-]*[a-z]:\d[\w.-]*)$|(?:FROM |--from=)[\w./-]+:\w|[a-z]@v?\d[\d.]*(?:$|\s)|` +
		`-(?:bullseye|bookworm|trixie|forky)\b|-(?:jdk|jre|temurin-)\d`
	names, _ := filepath.Glob("*.go")
	set := token.NewFileSet()
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		f, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(f) {
			if text, ok := n.(*ast.BasicLit); ok && matches(tagged, strings.Trim(text.Value, "\"`")) {
				t.Errorf("%s has a version in %s; move it to internal/upstream", set.Position(n.Pos()), text.Value)
			}
		}
	}
}

func TestALiveAppKeepsItsDefaults(t *testing.T) {
	for source, images := range withoutVersions {
		live := "FROM " + strings.ReplaceAll(images, " ", "\nFROM ") + "\n"
		for range 2 {
			live = heldDockerfile(t, source, live).Dockerfile
			if got := strings.Join(imagesOf(live), " "); got != images {
				t.Errorf("an app that ran on %s gets %s:\n%s", images, got, source)
			}
		}
		first := heldDockerfile(t, source, "").Dockerfile
		if again := heldDockerfile(t, source, first).Dockerfile; again != first {
			t.Errorf("the first deployment has\n%s\nand the second\n%s", first, again)
		}
	}
}

// TestALiveAppKeepsItsReading: a line that Slipway 0.6 ignored takes effect when it changes, not with an upgrade.
func TestALiveAppKeepsItsReading(t *testing.T) {
	devEngines := nodeWith(`"devEngines": {"runtime": {"name": "node", "version": "^VERSION", "onFail": "warn"}}`)
	for _, c := range []struct{ source, live, before, after, want string }{
		{nodeSource + ".nvmrc VERSION", "node:24-slim", "lts/lithium", "26", "node:26-slim"},
		{devEngines, "node:24-slim", "22", "20", "node:20-slim"},
		{mavenSource + ".java-version VERSION", "eclipse-temurin:21-jre", "17", "25", "eclipse-temurin:25-jre"},
		{phpSource + ".tool-versions php VERSION", "php:8.4-apache", "8.2.1", "8.3.1", "php:8.3-apache"},
	} {
		source, live := strings.Replace(c.source, "VERSION", c.before, 1), "FROM "+c.live+"\n"
		for range 2 {
			p := heldDockerfile(t, source, live)
			if live = p.Dockerfile; !slices.Contains(imagesOf(live), c.live) ||
				!strings.Contains(strings.Join(p.Checks, "\n"), "went live with") {
				t.Errorf("an app that ran on %s gets %s, with %q", c.live, imagesOf(live), p.Checks)
			}
		}
		changed := strings.Replace(c.source, "VERSION", c.after, 1)
		if got := imagesOf(heldDockerfile(t, changed, live).Dockerfile); !slices.Contains(got, c.want) {
			t.Errorf("after a change to %s, the app gets %s", c.after, got)
		}
	}
	live := heldDockerfile(t, nodeSource, "FROM node:24-slim\n").Dockerfile
	if got := imagesOf(heldDockerfile(t, nodeSource+".nvmrc lts/lithium", live).Dockerfile); got[0] != "node:26-slim" {
		t.Errorf("a line that is added later gives %s", got)
	}
}

// TestWrittenVersionsWin has sources, and texts of their Dockerfiles. A text after ! must not be there.
func TestWrittenVersionsWin(t *testing.T) {
	engine := func(kind, entry string) string { return nodeWith(`"devEngines": {"` + kind + `": ` + entry + `}`) }
	ruby := func(line string) string { return `config.ru run App` + "\n" + `Gemfile gem 'puma'\nruby ` + line }
	php := func(members string) string { return "index.php <?php\ncomposer.json {" + members + "}" }
	gradle := func(line string) string { return strings.TrimSpace(gradleSource) + `\n` + line + "\n" }
	const uvLock = pythonSource + `pyproject.toml [project]\ndependencies = ["flask"]` + "\n" +
		`uv.lock [[package]]\nname = "core"\n`
	const assets = `package.json {"scripts": {"build": "tsc"}, "devDependencies": {"typescript": "5"}`
	for source, wants := range map[string][]string{
		nodeSource:                        {"node:26-slim"},
		nodeSource + ".nvmrc lts/*":       {"node:26-slim"},
		nodeSource + ".nvmrc lts/lithium": {"node:26-slim"},
		nodeSource + ".nvmrc lts/Iron":    {"node:20-slim"},
		nodeSource + ".nvmrc lts/erbium":  {"node:12-slim"},
		nodeSource + ".nvmrc lts/-1":      {"node:24-slim"},
		nodeSource + ".nvmrc lts/neon":    {"node:neon-slim"},

		nodeSource + ".tool-versions nodejs lts-jod":                          {"node:22-slim"},
		nodeSource + `mise.toml [tools]\nnode = {version = "20"}`:             {"node:20-slim"},
		nodeSource + `.config/mise.toml [tools]\n"core:node" = ["22", "20"]`:  {"node:22-slim"},
		nodeSource + `yarn.lock resolved "https://example.com/jwa-1.4.1.tgz"`: {"node:24-slim"},
		nodeSource + `yarn.lock resolved "https://example.com/jwa-1.4.2.tgz"`: {"node:26-slim", "-g --force yarn@1 "},

		engine("runtime", `{"name": "node", "version": "^22.12.0"}`):                      {"node:22-slim"},
		engine("runtime", `{"name": "node", "version": "22.12.0"}`):                       {"node:22.12.0-slim"},
		engine("runtime", `[{"name": "deno"}, {"name": "node", "version": "22.12.x"}]`):   {"node:22.12-slim"},
		engine("runtime", `{"name": "node", "version": "22.12.0", "onFail": "download"}`): {"node:22-slim"},
		engine("packageManager", `{"name": "pnpm", "version": "11.5.0"}`):                 {"pnpm@11.5.0 ", "!corepack"},
		engine("packageManager", `{"name": "pnpm", "version": ">=11 <12"}`):               {"pnpm@11 "},
		engine("packageManager", `{"name": "yarn", "version": "^4.5"}`):                   {"cli-dist@4 "},
		engine("packageManager", `{"name": "npm", "version": ">=10 <11"}`):                {"-g 'npm@>=10 <11' && "},
		engine("packageManager", `{"name": "npm", "version": "1; reboot"}`):               {"!reboot"},

		engine("packageManager", `[{"name": "npm"}, {"name": "pnpm"}]`) + "pnpm-lock.yaml a: b": {"pnpm@10 "},
		nodeWith(`"engines": {"pnpm": "9.x"}`) + "pnpm-lock.yaml lockfileVersion: '9.0'":        {"pnpm@9 "},

		nodeWith(`"volta": {"node": "20.1.0", "yarn": "1.22.19"}`) + "yarn.lock a":       {"node:20-", "yarn@1.22.19 "},
		nodeWith(`"volta": {"yarn": "1.22.19"}`) + `yarn.lock __metadata:\n  version: 8`: {"cli-dist@4 "},
		nodeWith(`"packageManager": "pnpm@11.5.0"`) + ".nvmrc 20":                        {"node:22-slim"},
		nodeSource + "bun.lock {}\n.bun-version 1.2.5":                                   {"bun@1.2.5 "},

		pythonSource + assets + "}":            {"node:26-slim /usr/lib/*-linux-*/libatomic.so.1.* ", "RUN ldconfig && "},
		pythonSource + assets + "}\n.nvmrc 24": {"--from=node:24-slim", "!libatomic"},
		phpSource + assets + "}":               {"libatomic"},
		rubySource + assets + "}":              {"libatomic"},

		pythonSource + assets + `, "devEngines": {"packageManager": {"name": "pnpm"}}}`: {"RUN pnpm run build"},
		pythonSource + "runtime.txt python-2.7.18":                                      {"python:2.7 "},
		pythonSource + `mise.toml [tools]\npython = ["3.12"]`:                           {"python:3.12-slim"},
		pythonSource + "requirements.txt flask\\npydantic==2.11.7":                      {"python:3.13-slim"},
		"pelicanconf.py A = 1\n.python-version 3.12":                                    {"python:3.12 "},

		uvLock + "core-1-cp313-cp313-manylinux.whl":                              {"python:3.13-slim"},
		uvLock + "core-1-cp313-cp313-manylinux.whl core-1-cp314-cp314-manylinux": {"python:3.14-slim"},

		ruby(`'>= 2.7', '<= 3.2.9'`):          {"ruby:3.1-slim"}, // ruby:3.2 is past 3.2.9
		ruby(`">= 2.7.0", "< 3.3.0"`):         {"ruby:3.2-slim"},
		ruby(`"< 4"`):                         {"ruby:3.4-slim"},
		ruby(`'>= 3.2.0', '<= 3.2.9'`):        {"ruby:3.2.9-slim"},
		ruby(`">= 3.1"`):                      {"ruby:4.0-slim"},
		ruby(`">= 4.1"`):                      {"ruby:4.1-slim"},
		ruby(`"= 3.3.5"`):                     {"ruby:3.3.5-slim"},
		ruby(`">= 3.1", "~> 3.0"`):            {"ruby:3.4-slim"},
		ruby(`"< 3.4", engine: "ruby"`):       {"ruby:3.3-slim"},
		ruby(`">= 3"\ngem "rails", "~> 7.2"`): {"ruby:3.4-slim"},

		rubySource + `Gemfile.lock BUNDLED WITH\n   2.6.2`: {"ruby:3.4-slim"},
		rubySource + ".tool-versions ruby jruby-9.4.5.0":   {"!ruby:9"},

		php(`"require": {"php": "^8.6", "ext-redis": "*"}`): {
			"php:8.6-apache", "pie install --no-cache phpredis/phpredis", "ext-install mbstring", "unzip", "!pecl",
		},
		php(`"require": {"php": "^8.5", "ext-redis": "*"}`): {"php:8.5-apache", "pecl install redis", "!mbstring"},

		php(`"require": {"php": ">=8.1 <8.4"}`):                         {"php:8.3-apache"},
		php(`"require": {"php": ">=7.4 <8.0 || >=8.1"}`):                {"php:8.5-apache"},
		php(`"config": {"platform": {"php": "8.2.10"}}`):                {"php:8.2-apache"},
		php(`"require": {"php": "^8.2", "laravel/framework": "^12.0"}`): {"php:8.4-apache"},

		goSource: {"golang:1.27 "},
		goSource + `go.mod module a\ngo 1.25.0\ntoolchain go1.26.3`:              {"golang:1.26 "},
		goSource + `go.mod module a\ngo 1.25` + "\n.tool-versions golang 1.26.3": {"golang:1.26 "},
		goSource + `go.mod module a\ngo 1.26` + "\n.go-version 1.24":             {"golang:1.26 "},

		rustSource + "rust-toolchain 1.80.1":      {"rust:1.80-bookworm", "debian:bookworm-slim"},
		rustSource + ".tool-versions rust 1.95.0": {"rust:1.95-trixie", "debian:trixie-slim"},

		elixirSource + `mise.toml [tools]\nelixir = {version = "1.19.2-otp-28"}`: {"elixir:1.19 "},

		elixirSource + `assets/package.json {"dependencies": {"a": "1"}}` + "\n.nvmrc 22": {"--from=node:22-slim"},

		gradle("JavaLanguageVersion.of(25)"):                                   {"gradle:9-jdk25 "},
		gradle("JavaLanguageVersion.of(27)"):                                   {"gradle:9-jdk27 "},
		gradle("JavaLanguageVersion.of(21)"):                                   {"gradle:8-jdk21 "},
		gradle("JavaLanguageVersion.of(25)") + wrapper + "8.14-bin.zip":        {"gradle:9-jdk25 "},
		gradle("JavaLanguageVersion.of(25)") + wrapperFiles + wrapper + "8.14": {"gradle:9-jdk25 ", "!gradlew"},
		gradle("JavaLanguageVersion.of(25)") + wrapperFiles + wrapper + "9.2":  {"eclipse-temurin:25-jdk ", "gradlew"},

		gradle("sourceCompatibility = 11") + wrapper + "9.2":             {"gradle:9.2-jdk17 ", "eclipse-temurin:11-jre"},
		gradleSource + wrapper + "8.14":                                  {"gradle:8.14-jdk21 "},
		gradleSource + wrapper + "7.6":                                   {"gradle:7.6-jdk17 "},
		gradle("compileOnly 'org.projectlombok:lombok'"):                 {"eclipse-temurin:21-jre"},
		strings.TrimSpace(mavenSource) + "<jdk.version>21</jdk.version>": {"eclipse-temurin:21-jre"},
		mavenSource + ".sdkmanrc java=17.0.9-tem":                        {"eclipse-temurin:17-jre"},
		mavenSource + ".tool-versions java temurin-21.0.2+13":            {"eclipse-temurin:21-jre"},
	} {
		dockerfile := heldDockerfile(t, source, "").Dockerfile
		for _, want := range wants {
			if text, not := strings.CutPrefix(want, "!"); strings.Contains(dockerfile, text) == not {
				t.Errorf("want %q for\n%s\nin\n%s", want, source, dockerfile)
			}
		}
	}
}

func TestVersionsWithoutAnImageAreRefused(t *testing.T) {
	for source, want := range map[string]string{
		rubySource + ".ruby-version jruby-9.4.5.0":                           "asks for jruby-9.4.5.0",
		strings.Replace(tomcatSource, "jakarta", "<release>27</release>", 1): "Tomcat has no image for Java 27",
	} {
		if _, err := Look(files(source), Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}
