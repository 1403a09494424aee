package detect

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
	"unicode/utf16"

	"github.com/rogpeppe/go-internal/txtar"

	"slipway/api"
	"slipway/manifest"
	"slipway/source/gitfiles"
	"slipway/source/recipe"
)

// files returns a directory. Each line of text is a name, and after a space its content; \n is a newline.
func files(text string) fstest.MapFS {
	dir := fstest.MapFS{}
	for line := range strings.Lines(strings.TrimSpace(text)) {
		name, content, _ := strings.Cut(strings.TrimSpace(line), " ")
		dir[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(content, `\n`, "\n"))}
	}
	return dir
}

// app is an example: an archive whose comment has lines of the form "WORD TEXT".
//
//	dockerfile, manifest, ignore, check, decision   that output has the text; after "no", it does not
//	refused                                         Look fails with the text
//	warns                                           the manifest may have warnings
//	program, tracked, left                          the options
//	change FILE EFFECT                              what slipway start does: "rebuild", or the path in the process
//
// An app without a line "check" gets none.
type app struct {
	files   fstest.MapFS
	options Options
	wants   [][2]string
}

// apps returns the examples in testdata. Each file has several, and a line "=== NAME" before each.
func apps(t testing.TB) map[string]app {
	t.Helper()
	all := map[string]app{}
	names, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		whole, err := txtar.ParseFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range strings.Split("\n"+string(txtar.Format(whole)), "\n=== ")[1:] {
			title, text, _ := strings.Cut(text, "\n")
			archive, a := txtar.Parse([]byte(text)), app{files: fstest.MapFS{}}
			for _, f := range archive.Files {
				a.files[f.Name] = &fstest.MapFile{Data: f.Data}
			}
			for line := range strings.Lines(string(archive.Comment)) {
				word := find(`^((?:no )?\w+)`, line)
				switch text := strings.ReplaceAll(strings.TrimSpace(line[len(word):]), `\n`, "\n"); word {
				case "program":
					a.options.Program = text
				case "left":
					if a.options.Left, err = time.Parse(time.DateOnly, text); err != nil {
						t.Fatal(err)
					}
				case "tracked":
					a.options.Git = func(name string) gitfiles.Status {
						if slices.Contains(strings.Fields(text), name) {
							return gitfiles.Tracked
						}
						return gitfiles.Untracked
					}
				default:
					a.wants = append(a.wants, [2]string{word, text})
				}
			}
			all[strings.TrimSuffix(filepath.Base(name), ".txt")+"/"+title] = a
		}
	}
	return all
}

func TestApps(t *testing.T) {
	for name, a := range apps(t) {
		t.Run(name, func(t *testing.T) {
			p, err := Look(a.files, a.options)
			if a.wants[0][0] == "refused" {
				if err == nil || !strings.Contains(err.Error(), a.wants[0][1]) || api.CodeOf(err) == api.CodeInternal {
					t.Errorf("%v, want %s", err, a.wants[0][1])
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			a.compare(t, p)
			env := map[string]string{}
			for _, v := range p.Environment {
				if !strings.ContainsAny(v, "*=") {
					env[v] = "x"
				}
			}
			for _, s := range p.Generate {
				env[s.Name] = "x"
			}
			if m, err := manifest.Load(p.Manifest(), manifest.Options{Env: env}); err != nil {
				t.Errorf("%v in\n%s", err, p.Manifest())
			} else if len(m.Warnings) > 0 && !slices.Contains(a.wants, [2]string{"warns", ""}) {
				t.Errorf("%v in\n%s", m.Warnings, p.Manifest())
			}
		})
	}
}

func (a app) compare(t *testing.T, p *Proposal) {
	t.Helper()
	out := map[string]string{
		"dockerfile": p.Dockerfile, "manifest": p.Manifest(), "ignore": "\n" + p.Ignore, "check": strings.Join(p.Checks, "\n"),
	}
	for _, d := range p.Decisions {
		if out["decision"] += d.What + " <- " + d.From + "\n"; d.What == "" || d.From == "" {
			t.Errorf("a decision lacks a part: %+v", d)
		}
	}
	r, err := recipe.Read([]byte(p.Dockerfile), "", nil)
	if err != nil && p.Dockerfile != "" {
		t.Fatalf("%v in\n%s", err, p.Dockerfile)
	}
	if len(p.Checks) > 0 && !slices.ContainsFunc(a.wants, func(w [2]string) bool { return w[0] == "check" }) {
		t.Errorf("checks: %s", out["check"])
	}
	for _, w := range a.wants {
		word, not := strings.CutPrefix(w[0], "no ")
		if file, want, _ := strings.Cut(w[1], " "); word == "change" {
			if e := r.Of(file, false); e.Rebuild != (want == "rebuild") || !e.Rebuild && strings.Join(e.Targets, " ") != want {
				t.Errorf("a change of %s means %+v, want %s", file, e, want)
			}
		} else if text, known := out[word]; word != "warns" && (!known || strings.Contains(text, w[1]) == not) {
			t.Errorf("want %s %q in\n%s", w[0], w[1], text)
		}
	}
}

// TestFilesAsPeopleSaveThem: line ends and encodings change nothing, and neither does the order of a map.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	for how, save := range map[string]func(string) string{
		"again":        func(s string) string { return s },
		"BOM and CRLF": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"CR":           func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		"UTF-16": func(s string) string {
			out := []byte{0xff, 0xfe}
			for _, unit := range utf16.Encode([]rune(s)) {
				out = append(out, byte(unit), byte(unit>>8))
			}
			return string(out)
		},
	} {
		for name, a := range apps(t) {
			saved := fstest.MapFS{}
			for name, f := range a.files {
				saved[name] = &fstest.MapFile{Data: []byte(save(string(f.Data)))}
			}
			want, _ := Look(a.files, a.options)
			if got, err := Look(saved, a.options); !reflect.DeepEqual(got, want) {
				t.Errorf("%s, saved with %s: %v\n%+v, want\n%+v", name, how, err, got, want)
			}
		}
	}
}

// TestPatterns: patterns are compiled when they are first used, so a wrong one must be found here.
func TestPatterns(t *testing.T) {
	names, _ := filepath.Glob("*.go")
	set := token.NewFileSet()
	var parsed []*ast.File
	for _, name := range names {
		f, err := parser.ParseFile(set, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, f)
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	_, _ = (&types.Config{Error: func(error) {}}).Check("detect", set, parsed, info) // constants need no imports
	takers := strings.Fields("compiled matches find findAll search mentions portIn sourcePort")
	count := 0
	for _, f := range parsed {
		for n := range ast.Preorder(f) {
			call, ok := n.(*ast.CallExpr)
			if !ok || !slices.Contains(takers, find(`(\w+)$`, types.ExprString(call.Fun))) || info.Types[call.Args[0]].Value == nil {
				continue
			}
			count++
			if _, err := regexp.Compile(constant.StringVal(info.Types[call.Args[0]].Value)); err != nil {
				t.Errorf("%s: %v", set.Position(call.Pos()), err)
			}
		}
	}
	if count < 200 {
		t.Errorf("only %d patterns were found", count)
	}
}

func TestNewestAllowed(t *testing.T) {
	for allowed, want := range map[string]int{
		">=14": 24, "^18.2.0": 18, "20.x": 20, "18 || 20 || 22": 22, ">=18 <23": 22, ">=18 <22": 20, "16 - 20": 20,
		"^20.19.0 || >=22.12.0": 24, ">=26": 26, "<=18": 18, "<20.11": 20, "v16.14.2": 16,
	} {
		if got := newestAllowed(allowed, 24); got != want {
			t.Errorf("%s: %d, want %d", allowed, got, want)
		}
	}
}

func TestBreaksSQLite(t *testing.T) {
	for allowed, want := range map[string]bool{
		"==2.0.9": true, "==2.0.10": false, "==2.1": true, "==2.1.4": true, "==2.1.5": false, "==5.2": false, "": false,
		"~=1.11.0": true, ">=1.8,<2.0": true, ">=1.11": false, "~=2.0.0": false, "==2.1.*": false, "<2.2": false,
	} {
		if got := breaksSQLite(allowed); got != want {
			t.Errorf("%s: %v", allowed, got)
		}
	}
}

func TestWords(t *testing.T) {
	for line, want := range map[string]string{
		"node a.js":             `["node", "a.js"]`,
		"A=1 B=x node 'a b.js'": `["env", "A=1", "B=x", "node", "a b.js"]`,
		"serve -p $PORT":        `["sh", "-c", "exec serve -p $PORT"]`,
		"a; b && c --d=$E":      `["sh", "-c", "a; b && exec c --d=$E"]`,
		"A=$B serve":            `["sh", "-c", "A=$B serve"]`,
		"a | b":                 `["sh", "-c", "a | b"]`,
		`sh -c "a && b"`:        `["sh", "-c", "a && b"]`,
		`a "b && c" $D`:         `["sh", "-c", "a \"b && c\" $D"]`,
		"if a; then b; fi":      `["sh", "-c", "if a; then b; fi"]`,
	} {
		if got := list(words(line)); got != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

// initPassesOver reports whether init looks at the source instead of its Compose file.
func initPassesOver(dir fs.FS) bool { return WhyForDevelopment(dir) != "" || ComposeIsUnfit(dir) }

func TestComposeIsForDevelopment(t *testing.T) {
	const source = `\npackage.json {"scripts": {"start": "node a.js"}}`
	for text, want := range map[string]bool{
		`{web: {build: ., volumes: [".:/app"]}}`:                  true,
		`{db: {image: postgres}, mail: {image: axllent/mailpit}}`: true,
		`{web: {build: ., volumes: ["./data:/data"]}}`:            false,
		`{wiki: {image: example/wiki}, db: {image: postgres}}`:    false,
		`{web: {build: ., command: npm run dev}}`:                 true,
		`{web: {build: {dockerfile: Dockerfile.dev}}}`:            true,
		`{web: {image: node, volumes: ["./:/app"]}}`:              true,
		`{web: {image: my-app}, db: {image: postgres}}`:           true,
		`{a: {build: a}, b: {build: b}}`:                          false,
	} {
		dir := files("compose.yaml services: " + text + strings.ReplaceAll(source, `\n`, "\n"))
		if got := initPassesOver(dir); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestOverrideForDevelopment(t *testing.T) {
	const source = `
		package.json {"scripts": {"start": "node a.js"}}
		compose.yaml services: {web: {image: shop}}
		compose.override.yaml services: `
	for text, want := range map[string]bool{
		`{web: {volumes: [".:/app"]}}`: true, `{web: {build: {target: shop_dev}}}`: true, `{web: {ports: ["80:80"]}}`: false,
	} {
		if got := initPassesOver(files(source + text)); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

// TestComposeThatWouldLoseData: the source decides if the file has no volume for the database of the app.
func TestComposeThatWouldLoseData(t *testing.T) {
	const source = `
		Dockerfile FROM node\nCOPY . .\nCMD node a.js
		package.json {"scripts": {"start": "node a.js"}, "dependencies": {"sqlite3": "5"}}
		a.js app.listen(3000)
		fly.toml [mounts]\nsource = "data"\ndestination = "/data"
		compose.yaml services: `
	for text, want := range map[string]bool{
		`{web: {build: .}}`: true, `{web: {build: ., volumes: ["data:/data"]}}`: false,
		`{web: {build: ., volumes: ["./data:/data"]}}` + "\ndata/shop.db": true,
		`{web: {build: .}, wiki: {image: wiki}}`:                          false,
	} {
		if got := initPassesOver(files(source + text)); got != want {
			t.Errorf("%s: %v", text, got)
		}
	}
}

// FuzzLook: whatever one file of an example has, Look ends without a panic.
func FuzzLook(f *testing.F) {
	all := apps(f)
	names := sorted(all)
	for i, name := range names {
		f.Add(uint(i), uint(i), all[name].files[sorted(all[name].files)[i%len(all[name].files)]].Data)
	}
	f.Fuzz(func(_ *testing.T, example, file uint, data []byte) {
		a, changed := all[names[example%uint(len(names))]], fstest.MapFS{}
		for i, name := range sorted(a.files) {
			if changed[name] = a.files[name]; uint(i) == file%uint(len(a.files)) {
				changed[name] = &fstest.MapFile{Data: data}
			}
		}
		if p, err := Look(changed, a.options); err == nil {
			p.Manifest()
		}
	})
}

func TestReview(t *testing.T) {
	source := files(`package.json {"scripts": {"start": "node a.js", "migrate": "x"}, "dependencies": {"pg": "8"}}
a.js open(process.env.DATABASE_URL)\napp.listen(80)`)
	const built, kept, migrated = "    build: .\n", "    volumes:\n", "    command: npm run migrate\n"
	for manifest, want := range map[string]string{
		"    image: a":                      "runs published images",
		built + "    NODE_ENV: development": "sets NODE_ENV for development",
		built + kept:                        "before-promote: npm run migrate",
		built + kept + migrated:             "",
	} {
		got := strings.Join(Review(source, Options{}, "compose.yaml", manifest), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, want %q", manifest, got, want)
		}
	}
}

func TestReviewNamesFixedSecrets(t *testing.T) {
	source := files(`package.json {"scripts": {"start": "node a.js"}}
a.js sign(process.env.JWT_SECRET)\napp.listen(80)`)
	for value, want := range map[string]int{"letmein": 1, `"${JWT_SECRET}"`: 0} {
		if got := Review(source, Options{}, "compose.yaml", "    build: .\n    JWT_SECRET: "+value); len(got) != want {
			t.Errorf("%s: %q", value, got)
		}
	}
}

func TestReviewNamesMissingAddresses(t *testing.T) {
	source := files(`package.json {"scripts": {"start": "node a.js"}}
config.js link(process.env.SITE_DOMAIN || "localhost:3000")\napp.listen(80)`)
	for variables, want := range map[string]int{"": 1, "    SITE_DOMAIN: a.example": 0} {
		if got := Review(source, Options{}, "compose.yaml", "    build: .\n"+variables); len(got) != want {
			t.Errorf("%q: %q", variables, got)
		}
	}
}

func TestReviewNamesAnEndedDebian(t *testing.T) {
	source := files(`package.json {"scripts": {"start": "node a.js"}}
Dockerfile FROM node:20-bullseye\nRUN apt-get install -y cron\nCOPY . .\nEXPOSE 80\nCMD node a.js`)
	if got := Review(source, Options{}, "compose.yaml", "    build: ."); len(got) != 1 || !strings.Contains(got[0], "ended") {
		t.Errorf("%q", got)
	}
}

func TestAWorkerSeesTheDataOfWeb(t *testing.T) {
	a := apps(t)["data/a worker of a Procfile shares the volumes of web, which keep their names"]
	p, err := Look(a.files, a.options)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Services) != 2 || len(p.Shared) != 2 || !slices.Equal(p.Services[0].Volumes, p.Services[1].Volumes) {
		t.Errorf("the services do not share both volumes:\n%s", p.Manifest())
	}
}
