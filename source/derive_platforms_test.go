package source

import (
	"encoding/json"
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"slipway/api"
	"slipway/source/detect"
)

// liveSources returns the apps in testdata that version 0.6.0 has derived.
func liveSources(t *testing.T) map[string]tree {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/live-0.6.0.txtar")
	if err != nil {
		t.Fatal(err)
	}
	apps := map[string]tree{}
	for _, f := range archive.Files {
		if apps[path.Dir(f.Name)] == nil {
			apps[path.Dir(f.Name)] = tree{}
		}
		apps[path.Dir(f.Name)][path.Base(f.Name)] = string(f.Data)
	}
	return apps
}

func heldBy(t *testing.T, files tree) api.ManifestInfo {
	t.Helper()
	var held api.Held
	if err := json.Unmarshal([]byte(files["held.json"]), &held); err != nil {
		t.Fatal(err)
	}
	return api.ManifestInfo{Held: &held}
}

// commandsOf returns the RUN and CMD instructions of the last stage of a derived Dockerfile.
func commandsOf(held *api.Held) (commands string) {
	text := held.Files["Dockerfile"] + held.Files[detect.Beside]
	for line := range strings.Lines(text[max(strings.LastIndex(text, "FROM "), 0):]) {
		if strings.HasPrefix(line, "RUN ") || strings.HasPrefix(line, "CMD ") {
			commands += line
		}
	}
	return commands
}

func TestALiveAppKeepsItsReadingUntilTheFileChanges(t *testing.T) {
	for name, files := range liveSources(t) {
		for _, version := range []string{"0.5", "0.6"} {
			t.Run(name+" "+version, func(t *testing.T) {
				dir, known := writeTree(t, t.TempDir(), files), heldBy(t, files)
				live := *known.Held
				if version == "0.5" {
					known.Held.Decisions = nil
				}
				for _, r := range []Request{{}, {Upload: true}, {}} {
					r.Dir, r.Known = dir, known
					_, known = deployed(t, r)
					if got := known.Held; got.Manifest != live.Manifest || commandsOf(got) != commandsOf(&live) {
						t.Fatalf("the app had\n%s%s\nand gets\n%s%s", live.Manifest, commandsOf(&live), got.Manifest,
							commandsOf(got))
					}
					writeTree(t, dir, tree{"README": "Other files and line endings do not count."})
					if text, has := files["Procfile"]; has {
						writeTree(t, dir, tree{"Procfile": strings.ReplaceAll(text, "\n", "\r\n")})
					}
				}
				file, want, changes := strings.Cut(strings.TrimSpace(files["now"]), "\n")
				if !changes {
					return
				}
				writeTree(t, dir, tree{file: files[file] + "\n"})
				for range 2 {
					_, known = deployed(t, Request{Dir: dir, Known: known})
					mentions(t, known.Held.Manifest+commandsOf(known.Held), strings.Split(want, "\n")...)
				}
			})
		}
	}
}

func TestAProcfileThatChangesWithTheUpgradeApplies(t *testing.T) {
	files := liveSources(t)["web"]
	files["Procfile"] = strings.Replace(files["Procfile"], "/other", "/third", 1)
	m, _ := deployed(t, Request{Dir: writeTree(t, t.TempDir(), files), Known: heldBy(t, files)})
	mentions(t, m.Text, "-h /third", "inbox:watch")
}

func TestANewFileAppliesToALiveApp(t *testing.T) {
	dir := writeTree(t, t.TempDir(), tree{"Dockerfile": dockerfile})
	_, known := deployed(t, Request{Dir: dir})
	writeTree(t, dir, tree{"app.json": `{"cron": [{"command": "mail", "schedule": "@daily"}]}`})
	m, known := deployed(t, Request{Dir: dir, Known: known})
	mentions(t, m.Text, "command: mail")

	writeTree(t, dir, tree{"app.json": `{"cron": [{"command": "mail", "schedule": "daily"}]}`})
	if _, err := Read(t.Context(), &Silent{}, Request{Dir: dir, Known: known}); !errors.Is(err, detect.ErrPlatformFile) {
		t.Errorf("a wrong schedule is not refused: %v", err)
	}
}

// TestAddingAWorkerKeepsWeb: a Procfile without web does not take it from a user who has asked for it.
func TestAddingAWorkerKeepsWeb(t *testing.T) {
	const withoutPort = "FROM busybox\nCMD [\"serve\"]\n"
	for _, port := range []int{0, 3000} {
		dir := writeTree(t, t.TempDir(), tree{"Dockerfile": withoutPort})
		_, known := deployed(t, Request{Dir: dir, Changes: []api.ManifestChange{{Kind: api.SetPort, Port: port}}})
		m, _ := deployed(t, Request{Dir: writeTree(t, dir, tree{"Procfile": "worker: work\n"}), Known: known})
		mentions(t, m.Text, "web:", "worker:")
	}
	for port, want := range map[int]string{0: "!web:", 3000: "web:"} {
		dir := writeTree(t, t.TempDir(), tree{"Dockerfile": withoutPort, "Procfile": "worker: work\n"})
		_, known := deployed(t, Request{Dir: dir, Changes: []api.ManifestChange{{Kind: api.SetPort, Port: port}}})
		m, _ := deployed(t, Request{Dir: dir, Known: known})
		mentions(t, m.Text, want, "worker:")
	}
}
