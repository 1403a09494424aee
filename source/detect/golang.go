package detect

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

const goPort = 8080

// golang is a program in Go.
type golang struct {
	*detector

	// dir has the program that serves, and others those that other platforms run too.
	dir    string
	others []string
}

func openGo(l *detector) (stack, error) {
	g := &golang{detector: l}
	var servers []string
	dirs := l.goPrograms()
	command, _ := l.webCommand()
	main := ""
	for _, dir := range dirs {
		named := func(command string) bool {
			return matches(`(?:^|[\s/])`+regexp.QuoteMeta(g.name(dir))+`(?:\s|$)`, command)
		}
		switch {
		case named(command) || dir == ".":
			servers = []string{dir}
		case path.Base(dir) == g.name(".") && len(servers) == 0: // it has the name of the module
			main = dir
		case matches(`(?:^|/)(?:\w*[sS]erver|serve|api|web|app|http|rest)$`, dir) && (len(servers) == 0 || servers[0] != "."):
			servers = append(servers, dir)
		}
		if slices.ContainsFunc(l.platforms, func(e *elsewhere) bool { return named(e.release) }) ||
			slices.ContainsFunc(l.processes(), named) {
			g.others = append(g.others, dir)
		}
	}
	if len(servers) == 0 && main != "" && (g.listens(main) || !slices.ContainsFunc(dirs, g.listens)) {
		servers = []string{main}
	}
	if len(dirs) == 0 {
		return nil, l.notKnown("this module of Go has no program (package main)")
	}
	listening := slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool { return !g.listens(dir) })
	if len(servers) == 0 && len(listening) == 1 {
		servers = listening
	}
	if len(servers) == 0 {
		servers = slices.DeleteFunc(slices.Clone(dirs), func(dir string) bool {
			return matches(aside+`|migrat|seed|\b(?:gen|cli|worker)$`, dir)
		})
	}
	if at := slices.IndexFunc(dirs, g.listens); at > 0 { // the first one is suggested
		dirs = slices.Concat(dirs[at:at+1], dirs[:at], dirs[at+1:])
	}
	if l.Program == "" && (len(servers) == 1 || l.own != nil) {
		dirs = append(servers, dirs...)[:1]
	}
	var err error
	g.dir, err = l.choose(dirs)
	return g, err
}

// goPrograms returns the directories of the module that have a program.
func (l *detector) goPrograms() (dirs []string) {
	for name, text := range l.sources(".go") {
		dir := path.Dir(name)
		if matches(`(?m)^package main\b`, text) && !matches(`(?m)^// ?(?:go:|\+)build (?:ignore|tools|mage)`, l.read(name)) &&
			!slices.Contains(dirs, dir) && (dir == "." || dir == l.Program || !l.has(dir+"/go.mod")) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return dirs
}

// listens reports whether the program in a directory starts a server, and not one for developers.
func (g *golang) listens(dir string) bool {
	names := slices.DeleteFunc(g.glob(path.Join(dir, "*.go")), func(name string) bool {
		return strings.HasSuffix(name, "_test.go")
	})
	return !matches(aside+`|storybook|mock|fake|debug`, dir) && matches(`\.Listen\w*\(|\.Serve\(`, g.code(names...))
}

// goDrivers are the modules for each kind of database.
const goDrivers = `postgres github.com/jackc/pgx github.com/lib/pq gorm.io/driver/postgres github.com/uptrace/bun/driver/pgdriver github.com/go-pg/pg github.com/jinzhu/gorm/dialects/postgres
mysql github.com/go-sql-driver/mysql gorm.io/driver/mysql github.com/jinzhu/gorm/dialects/mysql
sqlite github.com/mattn/go-sqlite3 modernc.org/sqlite gorm.io/driver/sqlite github.com/glebarez/sqlite github.com/jinzhu/gorm/dialects/sqlite
mongodb go.mongodb.org/mongo-driver
redis github.com/redis/go-redis github.com/go-redis/redis github.com/gomodule/redigo github.com/hibiken/asynq`

const pocketBase = "github.com/pocketbase/pocketbase"

// imports reports whether the program uses a module itself, and not only through another.
func (g *golang) imports(module string) bool {
	return matches(`(?m)^(?:require)?\s*`+regexp.QuoteMeta(module)+`(?:/v\d+)? v\S+\s*$`, g.read("go.mod")) ||
		g.mentions(`"`+regexp.QuoteMeta(module)+`[/"]`, ".go")
}

func (g *golang) needs() {
	g.readSettings(".go")
	found := drivers(goDrivers, "go.mod", g.imports)
	if imported := slices.DeleteFunc(slices.Clone(found), func(d driver) bool {
		return !g.mentions(`"`+regexp.QuoteMeta(strings.TrimSuffix(d.from, " in go.mod")), ".go")
	}); len(imported) > 0 { // others are for tests
		found = imported
	}
	g.databases(g.opened(found))
	g.outside = g.outside || g.imports("github.com/tursodatabase/libsql-client-go")
	if g.imports(pocketBase) {
		g.sqlite, g.ownTables, g.sqliteKept = true, true, g.keepSQLite("PocketBase")
	}
	g.migrations()
	g.answers(".go")
}

// opened leaves out the drivers for SQL that the source only imports, if it names those that it opens.
func (g *golang) opened(found []driver) []driver {
	const opens = `\bsqlx?\.(?:Must)?(?:Open|Connect)\(\s*(?:"(\w+)"|(\w))|\b(postgres|mysql|sqlite|pgx|pg)(?:pool)?\.(?:Open|Connect|New)`
	var kinds []string
	for _, text := range g.sources(".go") {
		for _, name := range findAll(opens, text) {
			kinds = append(kinds, family(strings.Replace(name, "pgx", "pg", 1)))
		}
	}
	named := func(d driver) bool { return slices.Contains(kinds, d.kind) }
	if !slices.ContainsFunc(found, named) || slices.ContainsFunc(kinds, func(kind string) bool { return !isSQL(kind) }) {
		return found // a name that is computed, or not known, can be that of any driver
	}
	return slices.DeleteFunc(found, func(d driver) bool { return isSQL(d.kind) && !named(d) })
}

// migrations runs the program of the source that makes the tables.
func (g *golang) migrations() {
	if g.database() == nil && !g.sqlite || g.migrates() || g.own != nil {
		return
	}
	for name, text := range g.sources(".go") {
		dir := path.Dir(name)
		if matches(`^migrat\w+$`, path.Base(dir)) && matches(`(?m)^package main\b`, text) && dir != g.dir {
			g.others = append(g.others, dir)
			g.migrate(g.name(dir)+when(matches(`Args|flags?\.Arg`, text) && matches(`\bup\b`, text), " up"), name)
			return
		}
	}
}

// version returns the version of Go. The image does not fetch the toolchain that go.mod asks for, so it has to be that.
func (g *golang) version() (version, from string) {
	const tool = "go|golang"
	least := find(`(?m)^go (\d+\.\d+)`, g.read("go.mod"))
	from, pinned := g.managedVersion(tool, ".go-version")
	if pinned = find(`^(1\.\d+)`, pinned); pinned != "" && !older(pinned, least) {
		return pinned, from
	}
	version, from = least, "go.mod"
	if version == "" || older(version, "1.22") {
		version, from = g.usual.Go, "go.mod names none that is kept up"
	}
	toolchain := find(`(?m)^toolchain go(\d+\.\d+)`, g.read("go.mod"))
	if strings.Contains(version, ".") && older(version, toolchain) && g.heeds(tool, toolchain, "go.mod") {
		return toolchain, "toolchain in go.mod"
	}
	return version, from
}

func (g *golang) image() error {
	version, from := g.version()
	g.decide("Go "+version, from)
	g.decide("the program "+g.name(g.dir), "package main in "+cmp.Or(when(g.dir == ".", "the root"), g.dir))
	g.ignore = append(g.ignore, "*.test")
	build := "CGO_ENABLED=0 go build -tags timetzdata"
	if g.mentions(`"(?:github\.com/mattn/go-sqlite3|gorm\.io/driver/sqlite)"`, ".go") ||
		g.sqlite && strings.Contains(g.read("go.mod")+g.read("go.sum"), "github.com/mattn/go-sqlite3") {
		g.decide("a C compiler", "github.com/mattn/go-sqlite3 in go.mod")
		build = "CGO_ENABLED=1 go build -tags timetzdata,netgo,osusergo,sqlite_omit_load_extension -ldflags '-extldflags -static'"
	}
	var targets []string
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(append(g.others, g.dir)))) {
		targets = append(targets, cmp.Or(when(dir == ".", "."), "./"+dir))
	}
	writes := writable +
		when(g.imports("github.com/joho/godotenv") && len(g.dotenv) == 0, "RUN touch .env\n") // programs insist on it
	if command, _ := g.webCommand(); strings.HasPrefix(command+" ", "./"+g.name(g.dir)+" ") {
		writes += "RUN ln -s bin/" + g.name(g.dir) + " .\n"
	}
	tool, migrations := g.migrateWithTool("go.mod")
	assets, files := g.assets(".go"), g.filesToRead(".go")
	if assets != "" { // with what was built in them
		files = strings.ReplaceAll(files, "COPY ", "COPY --from=build /src/")
	}
	g.Dockerfile = fmt.Sprintf(`FROM golang:%s AS build
WORKDIR /src
%s%sRUN --mount=type=cache,target=/root/.cache/go-build %s -o /out/ %s

FROM `+upstream.Alpine+`
WORKDIR /app
COPY --from=build /out bin
%s%s%sENV PATH=/app/bin:$PATH
USER 1000
CMD %s
`, version, tool+g.modules(), assets+g.swagger()+g.generated(assets != ""),
		build, commandLine(targets), files+migrations, writes,
		g.ownVolumes("1000"), list(g.command()))
	if command, _ := g.webCommand(); command == "" && !g.mentions(`[lL]isten\w*\(|\.Run\(|\.Start\w*\(|\.Serve\(`, ".go") {
		g.check("no file starts a server, so web has no port: set one in slipway.yml, if it answers requests")
		return nil
	}
	g.serve(g, goPort)
	return nil
}

// command returns the program, with the subcommand that serves if it has such.
func (g *golang) command() []string {
	if g.imports(pocketBase) {
		return []string{g.name(g.dir), "serve", fmt.Sprint("--http=0.0.0.0:", goPort), "--dir=" + dataDir}
	}
	if g.imports("github.com/spf13/cobra") || g.imports("github.com/urfave/cli") {
		if _, sub := g.search(`(?:Use|Name):\s*"(serve|server)"`, ".go"); sub != "" {
			return []string{g.name(g.dir), sub}
		}
		g.check("%s may need arguments to serve: add them to CMD in the Dockerfile", g.name(g.dir))
	}
	return []string{g.name(g.dir)}
}

// generated returns the step that makes the code of templ, if that is not in the source.
func (g *golang) generated(hasAssets bool) string {
	if name, _ := g.search(`.`, ".templ"); name != "" && !g.has(strings.TrimSuffix(name, ".templ")+"_templ.go") {
		g.decide("templ generate", name)
		return "RUN go run github.com/a-h/templ/cmd/templ@" + cmp.Or(find(`a-h/templ (v\S+)`, g.read("go.mod")), "latest") +
			" generate\n"
	}
	for name := range g.sources(".go") {
		for _, embedded := range findAll(`(?m)^//go:embed (?:all:)?(\S+)`, g.read(name)) {
			if file := path.Join(path.Dir(name), embedded); g.which(file) == "" && !hasAssets {
				g.check("%s embeds %s, which is not in the source: add the step that makes it to the Dockerfile", name, file)
			}
		}
	}
	return ""
}

// swagger returns the step that makes the package docs, if the program imports it and the source lacks it.
func (g *golang) swagger() string {
	version := find(`swaggo/swag (v\S+)`, g.read("go.mod"))
	if version == "" || g.which("docs/*.go") != "" || !g.imports(find(`(?m)^module (\S+)`, g.read("go.mod"))+"/docs") {
		return ""
	}
	name, _ := g.search(`(?m)^func main\(`, ".go")
	g.decide("swag init", "the source lacks the package docs")
	return "RUN go run github.com/swaggo/swag/cmd/swag@" + version + " init --parseDependency --generalInfo " +
		commandLine([]string{cmp.Or(g.which(path.Join(g.dir, "main.go")), name)}) + "\n"
}

// modules returns the steps that fetch the modules and copy the source.
func (g *golang) modules() string {
	switch {
	case g.has("vendor/modules.txt"):
		g.decide("modules from vendor", "vendor/modules.txt")
		return "COPY . .\n"
	case matches(`=>\s+\.\.?/`, g.read("go.mod")):
		return "COPY . .\nRUN go mod download\n"
	case g.has("go.sum"):
		return "COPY go.mod go.sum ./\nRUN go mod download\nCOPY . .\n"
	}
	return "COPY . .\nRUN go mod tidy\n"
}

// filesToRead returns the steps for what a compiled program reads when it runs: the directories and files in the root
// whose names its source has, such as templates.
func (l *detector) filesToRead(ending string) (steps string) {
	entries, _ := fs.ReadDir(l.files, ".") // without it, there is nothing to read
	for _, e := range entries {
		name := e.Name()
		if !matches(`^[\w.-]+$`, name) || name[0] == '.' || path.Ext(name) == ending ||
			matches(`^(?:go\.|Cargo\.|vendor$|node_modules$|target$|bin$|tests?$)`, name) ||
			ending == ".ex" && matches(`^(?:lib|assets|config|deps|_build|rel)$`, name) {
			continue
		}
		stem := when(matches(`^(?:config|app|settings|Rocket)\.(?:ya?ml|toml|json|env|ini)$|`+
			`^(?:templates|views|static|public|assets|locales|conf)$`, name), "|.") // frameworks know these
		if from, _ := l.search("[\"`](?:file:/*|%s/|\\{\\}/)?(?:\\./)?"+
			regexp.QuoteMeta(name)+"[\"`/]"+stem, ending); from != "" {
			steps += fmt.Sprintf("COPY %s %[1]s\n", name)
			l.decide(name+" in the image", from)
		}
	}
	for _, name := range l.dotenv {
		steps += fmt.Sprintf("COPY %s %[1]s\n", name)
	}
	return steps
}

// name returns the name that go install gives a program. A Procfile expects it on the PATH, or in bin.
func (g *golang) name(dir string) string {
	if dir != "." {
		return path.Base(dir)
	}
	return path.Base(cmp.Or(find(`(?m)^module\s+"?([^\s"]+?)(?:/v\d+)?"?\s*$`, g.read("go.mod")), "app"))
}

func (g *golang) port() (int, string) {
	if g.imports(pocketBase) && g.own == nil {
		return goPort, "the server that the Dockerfile starts"
	}
	if u := g.uses["PORT"]; u != nil && strings.Contains(cmp.Or(u.example, u.fallback), ":") {
		return g.variablePort(goPort)
	}
	const address = `"(?:localhost|127\.0\.0\.1|0\.0\.0\.0)?:(\d{2,5})"`
	for _, name := range g.glob(path.Join(g.dir, "*.go")) {
		if port := portIn(address, g.code(name)); port != 0 && !strings.HasSuffix(name, "_test.go") {
			return port, name
		}
	}
	if port, from := g.variablePort(goPort); port != 0 {
		return port, from
	}
	for _, name := range g.glob("config.*", "conf*/config.*", "conf*/app.*", "conf*/prod*", "conf*/*.y*ml") {
		if port := portIn(`(?mi)^\s*"?(?:http_?)?port"?\s*[:=]\s*"?:?(\d+)`, g.code(name)); port != 0 {
			return port, name
		}
	}
	if name, _ := g.search(`\.Run\(\)`, ".go"); name != "" && g.imports("github.com/gin-gonic/gin") {
		return goPort, "Gin reads the variable PORT"
	}
	return 0, ""
}
