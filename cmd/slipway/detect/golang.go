package detect

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

const goPort = 8080

// golang proposes the image of a Go program, and returns its port.
func (l *detector) golang(program string) (port int, err error) {
	version := "1"
	if found := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(l.read("go.mod")); found != nil {
		version = found[1]
	}
	l.decide("Go "+version, "go.mod")
	dir, err := l.program(program)
	if err != nil {
		return 0, err
	}
	l.goResources()
	name := l.programName(dir)
	target := "."
	if dir != "." {
		target = "./" + dir
	}
	l.ignore = append(l.ignore, "*.test")
	build := "CGO_ENABLED=0 go build -tags timetzdata"
	if strings.Contains(l.read("go.mod"), "github.com/mattn/go-sqlite3") {
		l.decide("a C compiler", "github.com/mattn/go-sqlite3 in go.mod")
		build = "CGO_ENABLED=1 go build -tags timetzdata,netgo,osusergo,sqlite_omit_load_extension" +
			" -ldflags '-extldflags -static'"
	}
	l.Dockerfile = fmt.Sprintf(`FROM golang:%s AS build
WORKDIR /src
%sRUN --mount=type=cache,target=/root/.cache/go-build %s -o /out/%s %s

FROM alpine:3
WORKDIR /app
COPY --from=build /out bin
%sENV PATH=/app/bin:$PATH
USER 1000
CMD ["%[4]s"]
`, version, l.modules(), build, name, target, l.goFilesToRead())
	l.answers(".go")
	return l.goPort(dir), nil
}

// localModule matches a replacement by a directory of the source.
var localModule = regexp.MustCompile(`(?m)=>\s+\.\.?/`)

// modules returns the steps that fetch the modules and copy the source.
func (l *detector) modules() string {
	switch {
	case l.has("vendor/modules.txt"):
		l.decide("modules from vendor", "vendor/modules.txt")
		return "COPY . .\n"
	case localModule.MatchString(l.read("go.mod")):
		return "COPY . .\nRUN go mod download\n"
	case l.has("go.sum"):
		return "COPY go.mod go.sum ./\nRUN go mod download\nCOPY . .\n"
	}
	return "COPY go.mod ./\nRUN go mod download\nCOPY . .\n"
}

// goFilesToRead returns the steps for what the program reads when it runs: directories and files in the root whose
// names it contains, such as templates. Databases in files need a directory where it may write.
func (l *detector) goFilesToRead() string {
	var names []string
	entries, _ := fs.ReadDir(l.files, ".") // without it, there is nothing to read
	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "go.") || path.Ext(name) == ".go" ||
			slices.Contains(skipped, name) || strings.ContainsAny(name, " \t\"'$") {
			continue
		}
		read := regexp.MustCompile("[\"`](?:\\./)?" + regexp.QuoteMeta(name) + "[\"`/]")
		l.sources([]string{".go"}, func(from, text string) bool {
			if !read.MatchString(text) {
				return true
			}
			names = append(names, name)
			l.decide(name+" in the image", from)
			return false
		})
	}
	steps := ""
	if strings.Contains(l.read("go.mod"), "sqlite") {
		steps = "RUN chown 1000 .\n"
		l.check("the data of SQLite end with the process; use a database, or a volume below /app")
	}
	for _, name := range names {
		steps += fmt.Sprintf("COPY %s %[1]s\n", name)
	}
	return steps
}

// program returns the directory of the program: the root, or the one below cmd.
func (l *detector) program(wanted string) (string, error) {
	if wanted != "" {
		if dir := path.Clean(wanted); fs.ValidPath(dir) && l.isMain(dir) {
			return dir, nil
		}
		return "", api.Errorf(api.CodeInvalid, "there is no Go program in %s", wanted)
	}
	if l.isMain(".") {
		l.decide("the program", "package main in the root")
		return ".", nil
	}
	var found []string
	entries, _ := fs.ReadDir(l.files, "cmd") // without it, there are no programs
	for _, e := range entries {
		if dir := path.Join("cmd", e.Name()); e.IsDir() && l.isMain(dir) {
			found = append(found, dir)
		}
	}
	switch len(found) {
	case 0:
		return "", api.Errorf(api.CodeNotFound, "there is no program in the root or in cmd; name its directory with --program")
	case 1:
		l.decide("the program", found[0])
		return found[0], nil
	}
	return "", api.Errorf(api.CodeConflict, "there are several programs: %s; choose one: slipway init --program %s",
		strings.Join(found, ", "), found[0])
}

var (
	module       = regexp.MustCompile(`(?m)^module\s+"?([^\s"]+)`)
	majorVersion = regexp.MustCompile(`/v\d+$`)
)

// programName returns the name that go install gives a program. A Procfile expects it on the PATH, or in bin.
func (l *detector) programName(dir string) string {
	if dir != "." {
		return path.Base(dir)
	}
	if found := module.FindStringSubmatch(l.read("go.mod")); found != nil {
		return path.Base(majorVersion.ReplaceAllString(found[1], ""))
	}
	return "app"
}

var packageMain = regexp.MustCompile(`(?m)^package main\b`)

// goFiles returns the names of the Go files in a directory, without tests.
func (l *detector) goFiles(dir string) []string {
	names, _ := fs.Glob(l.files, path.Join(dir, "*.go")) // the pattern is well formed
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}

func (l *detector) isMain(dir string) bool {
	return slices.ContainsFunc(l.goFiles(dir), func(name string) bool { return packageMain.MatchString(l.read(name)) })
}

// address is an address that a program listens on.
var address = regexp.MustCompile(`"(localhost|127\.0\.0\.1|0\.0\.0\.0)?:(\d{2,5})"`)

// elsewhereListens are ports of databases, queues and mail servers, whose addresses programs have too.
var elsewhereListens = []string{"25", "465", "587", "1025", "3306", "5432", "5672", "6379", "9092", "11211", "27017"}

// goPort looks for an address in the program.
func (l *detector) goPort(dir string) int {
	for _, name := range l.goFiles(dir) {
		all := address.FindAllStringSubmatch(l.read(name), -1)
		all = slices.DeleteFunc(all, func(found []string) bool { return slices.Contains(elsewhereListens, found[2]) })
		if len(all) == 0 {
			continue
		}
		found := all[0]
		port, _ := strconv.Atoi(found[2]) // digits only
		l.decide("port "+found[2], name)
		if found[1] == "localhost" || found[1] == "127.0.0.1" {
			l.check("%s listens on %s, where no request arrives; use \":%s\"", name, found[1], found[2])
		}
		return port
	}
	for _, name := range l.goFiles(dir) {
		if strings.Contains(l.read(name), `"PORT"`) {
			l.decide("port "+strconv.Itoa(goPort), name+" reads the variable PORT")
			return goPort
		}
	}
	l.decide("port "+strconv.Itoa(goPort), "no address found")
	l.check("the program must listen on the port in the variable PORT, at all addresses")
	return goPort
}

func (l *detector) goResources() {
	for module, kind := range map[string]string{"github.com/lib/pq": "postgres", "github.com/jackc/pgx": "postgres",
		"github.com/go-sql-driver/mysql": "mysql"} {
		if strings.Contains(l.read("go.mod"), module) {
			l.need(kind, module+" in go.mod")
		}
	}
	if strings.Contains(l.read("go.mod"), "github.com/redis/go-redis") {
		l.need("redis", "github.com/redis/go-redis in go.mod")
	}
}
