package source

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/upstream"
	"slipway/manifest"
	"slipway/source/edit"
)

const (
	dockerfile   = "FROM busybox\nEXPOSE 3000\nCMD [\"httpd\", \"-f\"]\n"
	onlyPostgres = "services:\n  db:\n    image: postgres:15\n    environment: {POSTGRES_PASSWORD: postgres}\n"
	production   = "services:\n  site: {build: ., ports: [\"80:3000\"]}\n"
	mountsSource = "services:\n  site: {build: ., volumes: [\".:/app:ro\"]}\n"
	devOverride  = "services:\n  site: {build: {target: dev}}\n"
)

type tree = map[string]string

// deployed reads a source, and returns what a rack knows once that is live.
func deployed(t *testing.T, r Request) (ManifestFile, api.ManifestInfo) {
	t.Helper()
	m, err := Read(t.Context(), &Silent{}, r)
	if err == nil {
		err = m.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	if m.Held == nil {
		return m, api.ManifestInfo{File: m.Name, Text: m.Text, Development: r.Development}
	}
	held := *m.Held
	held.Settled, held.Changes = true, nil
	return m, api.ManifestInfo{Held: &held}
}

// mentions checks that a text has some parts, and lacks those that begin with "!".
func mentions(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if want, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, want) == lacks {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestANewFileChangesNoKindBySurprise(t *testing.T) {
	for name, c := range map[string]struct {
		first, later   tree
		request, next  Request
		manifest, note string
	}{
		"databases for development": {later: tree{"docker-compose.yml": onlyPostgres}, manifest: "web:",
			note: "slipway deploy -m docker-compose.yml"},
		"any Compose file":     {later: tree{"compose.yaml": production}, manifest: "!site:", note: "is not deployed"},
		"COMPOSE_FILE in .env": {later: tree{"a.yml": production, ".env": "COMPOSE_FILE=a.yml"}, manifest: "!site:"},
		"on purpose": {later: tree{"compose.yaml": production}, next: Request{Name: "compose.yaml"}, manifest: "site:",
			note: "lacks its service web"},
		"databases from the start": {first: tree{"compose.yaml": onlyPostgres}, manifest: "web:"},
		"a mount from the start":   {first: tree{"compose.yaml": mountsSource}, manifest: "!site:"},
		"named once":               {first: tree{"compose.yaml": onlyPostgres}, request: Request{Name: "compose.yaml"}, manifest: "!web:"},
		"after slipway start": {first: tree{"compose.yaml": onlyPostgres}, request: Request{Development: true},
			manifest: "web:", note: "for development"},
		"a second Compose file": {first: tree{"docker-compose.yml": production}, later: tree{"compose.yaml": onlyPostgres},
			manifest: "site:", note: "deployed from docker-compose.yml"},
		"a new override": {first: tree{"compose.yaml": production}, later: tree{"compose.override.yml": devOverride},
			manifest: "!target", note: "COMPOSE_FILE"},
		"an override in use": {first: tree{"compose.yaml": production, "compose.override.yml": devOverride},
			request: Request{FilesOnly: true}, manifest: "target", note: "!not deployed"},
		"a manifest": {request: Request{Changes: []api.ManifestChange{{Kind: api.AddResource, Type: "postgres"}}},
			later: tree{"slipway.yml": "services: {web: {build: .}}"}, manifest: "!database",
			note: "lacks its resource database; for a manifest with everything that the app had, move slipway.yml aside"},
	} {
		t.Run(name, func(t *testing.T) {
			c.request.Dir = writeTree(t, writeTree(t, t.TempDir(), tree{"Dockerfile": dockerfile}), c.first)
			_, c.next.Known = deployed(t, c.request)
			c.next.Dir = writeTree(t, c.request.Dir, c.later)
			m, _ := deployed(t, c.next)
			mentions(t, m.Text, c.manifest)
			mentions(t, strings.Join(m.BuildNotes(), "\n"), c.note)
		})
	}
}

func TestAComposeFileForDevelopmentReplacesNoManifest(t *testing.T) {
	dir := writeTree(t, t.TempDir(), tree{"Dockerfile": dockerfile, "compose.yaml": onlyPostgres})
	_, err := Read(t.Context(), &Silent{}, Request{Dir: dir, App: "shop", Known: api.ManifestInfo{File: "slipway.yml"}})
	mentions(t, fmt.Sprint(err), "was deployed from its slipway.yml", "-m compose.yaml")

	m, _ := deployed(t, Request{Dir: writeTree(t, t.TempDir(), tree{"compose.yaml": onlyPostgres})})
	if m.Compose == nil {
		t.Error("a database without an app beside it is not deployed")
	}
}

func nodeApp(version string) tree {
	return tree{"package.json": `{"scripts": {"start": "node a.js"}}`, "a.js": "app.listen(process.env.PORT)", ".nvmrc": version}
}

func TestTheDockerfileFollowsTheSource(t *testing.T) {
	dir := writeTree(t, t.TempDir(), nodeApp("20"))
	_, known := deployed(t, Request{Dir: dir})
	m, _ := deployed(t, Request{Dir: writeTree(t, dir, nodeApp("22")), Known: known})
	mentions(t, m.Held.Files["Dockerfile"], "node:22")

	m, _ = deployed(t, Request{Dir: t.TempDir(), Known: known})
	mentions(t, m.Held.Files["Dockerfile"]+m.Warnings[0], "node:20", "reuses the last manifest")
}

func TestALiveAppKeepsItsDefaultVersion(t *testing.T) {
	dir := writeTree(t, t.TempDir(), nodeApp(""))
	m, known := deployed(t, Request{Dir: dir})
	mentions(t, m.Held.Files["Dockerfile"], "FROM node:"+upstream.CurrentVersions().Node+"-slim")

	known.Held.Files["Dockerfile"] = "FROM node:24-slim AS base\n" // as version 0.6 began it
	for range 2 {
		m, known = deployed(t, Request{Dir: dir, Known: known})
		mentions(t, m.Held.Files["Dockerfile"], "FROM node:24-slim")
	}
	m, _ = deployed(t, Request{Dir: writeTree(t, dir, nodeApp("26")), Known: known})
	mentions(t, m.Held.Files["Dockerfile"], "FROM node:26-slim")
}

func TestAPortIsNeverGuessedOrDropped(t *testing.T) {
	dir := writeTree(t, t.TempDir(), tree{"Dockerfile": dockerfile})
	_, known := deployed(t, Request{Dir: dir})
	writeTree(t, dir, tree{"Dockerfile": "FROM busybox\nCMD work\n"})
	if _, err := Read(t.Context(), &Silent{}, Request{Dir: dir, Known: known}); api.ReasonOf(err) != api.ReasonNoPort {
		t.Errorf("without EXPOSE: %v", err)
	}
	for port, want := range map[int]string{0: "!port:", 80: "port: 80"} {
		_, told := deployed(t, Request{Dir: dir, Known: known, Changes: []api.ManifestChange{{Kind: api.SetPort, Port: port}}})
		m, _ := deployed(t, Request{Dir: dir, Known: told})
		mentions(t, m.Text, want)

		told.Held.Derived, told.Held.Edits, told.Original = "", nil, m.Text // as version 0.4 stored it
		m, _ = deployed(t, Request{Dir: dir, Known: told})
		mentions(t, m.Text, want)
	}
}

func TestAComposeFileForDevelopmentAddsNoDatabaseToALiveApp(t *testing.T) {
	const withApp = onlyPostgres + "  app: {build: ., volumes: ['.:/app'], " +
		"environment: {DATABASE_URL: 'postgres://postgres:postgres@db/app'}}\n"
	drivers := func(names string) string {
		return `{"scripts": {"start": "node a.js"}, "dependencies": {` + names + `}}`
	}
	for name, c := range map[string]struct {
		first, later   tree
		manifest, note string
	}{
		"a database": {later: tree{"compose.yaml": onlyPostgres}, manifest: "!postgres",
			note: "slipway resources add postgres"},
		"its address": {later: tree{"compose.yaml": withApp}, manifest: "!type: postgres"},
		"instead of SQLite": {first: tree{"package.json": drivers(`"sqlite3": "5"`)},
			later: tree{"compose.yaml": withApp}, manifest: "!type: postgres"},
		"instead of another database": {first: tree{"package.json": drivers(`"pg": "8", "mysql2": "3"`)},
			later: tree{"compose.yaml": "services: {db: {image: mysql}}"}, manifest: "type: postgres"},
		"with a new driver": {later: tree{"compose.yaml": onlyPostgres + "  cache: {image: redis}\n",
			"package.json": drivers(`"pg": "8"`)}, manifest: "15", note: "slipway resources add redis"},
		"from the start": {first: tree{"compose.yaml": onlyPostgres}, manifest: "type: postgres", note: "!resources add"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeTree(t, writeTree(t, t.TempDir(), nodeApp("22")), c.first)
			_, known := deployed(t, Request{Dir: dir})
			m, _ := deployed(t, Request{Dir: writeTree(t, dir, c.later), Known: known})
			mentions(t, m.Text, c.manifest)
			mentions(t, strings.Join(m.BuildNotes(), "\n"), c.note)
		})
	}
}

// TestALiveAppKeepsItsDatabaseWhenALibraryWantsAnotherURL: SQLAlchemy makes a new app's database get another name.
func TestALiveAppKeepsItsDatabaseWhenALibraryWantsAnotherURL(t *testing.T) {
	const (
		plain   = "import os\nfrom flask import Flask\napp = Flask(__name__)\n"
		flask   = "Flask\ngunicorn\n"
		renamed = "DATABASE_URL=postgresql://${SQL_USER}"
	)
	alchemy := tree{
		"requirements.txt": flask + "psycopg2\nSQLAlchemy\n",
		"app.py":           plain + "import sqlalchemy\nengine = sqlalchemy.create_engine(os.environ['DATABASE_URL'])\n",
	}
	without := tree{"requirements.txt": flask, "app.py": plain}
	for name, c := range map[string]struct {
		first tree
		add   string
		keeps bool
	}{
		"added by the user":  {first: without, add: "postgres", keeps: true},
		"of another type":    {first: without, add: "mysql", keeps: true},
		"guessed":            {first: tree{"requirements.txt": flask + "psycopg2\n", "app.py": plain}, keeps: true},
		"no database before": {first: without},
		"from the start":     {first: alchemy},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeTree(t, t.TempDir(), c.first)
			before, known := deployed(t, Request{Dir: dir})
			if c.add != "" {
				add := []api.ManifestChange{{Kind: api.AddResource, Type: c.add}}
				before, known = deployed(t, Request{Dir: dir, Known: known, Changes: add})
			}
			m, _ := deployed(t, Request{Dir: writeTree(t, dir, alchemy), Known: known})
			if !c.keeps {
				mentions(t, m.Text, renamed)
				return
			}
			if got, want := edit.ResourceTypes(m.Text), edit.ResourceTypes(before.Text); !maps.Equal(got, want) {
				t.Errorf("the resources were %v, and are %v", want, got)
			}
			mentions(t, m.Text, "!DATABASE_URL")
			mentions(t, strings.Join(m.BuildNotes(), "\n"), "keeps its database")
			if err := m.Check(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestMessagesNameNoFileThatTheAppLacks(t *testing.T) {
	dir := writeTree(t, t.TempDir(), tree{
		"Dockerfile": dockerfile + "RUN apt-get install ffmpeg\n", "Procfile": "web: a\nworker: b\n",
		"package.json": `{"scripts": {"start": "node a.js"}, "dependencies": {"payload": "3"}}`, // has uploads somewhere
	})
	m, known := deployed(t, Request{Dir: dir})
	mentions(t, strings.Join(m.BuildNotes(), "\n"), "slipway volumes add", "!slipway.yml")
	saved, _ := deployed(t, Request{Dir: dir, Known: known, WritesManifest: true})
	mentions(t, strings.Join(saved.BuildNotes(), "\n"), "under volumes in slipway.yml")

	timer := m.Text + "timers:\n  cleanup: {schedule: '0 3 * * *', service: worker, command: c}\n"
	_, known = deployed(t, Request{Dir: dir, Known: known, Changes: []api.ManifestChange{{Kind: api.SetText, Text: timer}}})
	m, err := Read(t.Context(), &Silent{}, Request{Dir: writeTree(t, dir, tree{"Procfile": "web: a\njobs: b\n"}), Known: known})
	if err != nil {
		t.Fatal(err)
	}
	_, invalid := manifest.Load(m.Text, manifest.Options{})
	fromRack := api.Errorf(api.CodeInvalid, "%s", invalid)
	for _, err := range []error{m.Check(), m.Explain(fromRack)} {
		mentions(t, fmt.Sprint(err), "timers.cleanup: ", "Settings in the console", "!slipway.yml", "!line ")
	}
}

// TestTheLinesForAComposeFileShareAVolume merges the lines into the file, as Compose does with an override file.
func TestTheLinesForAComposeFileShareAVolume(t *testing.T) {
	for _, entry := range []string{"Media_Files:/up", "./uploads:/up", "/up"} {
		dir := writeTree(t, t.TempDir(), tree{"Dockerfile": dockerfile, "compose.yaml": "volumes: {Media_Files: {}}\n" +
			"services: {site: {build: ., volumes: ['" + entry + "']}, worker: {build: .}}"})
		before, known := deployed(t, Request{Dir: dir})
		lines, err := edit.ComposeLines(before.Text, []api.ServiceName{"site", "worker"},
			api.ManifestChange{Kind: api.AddVolume, Service: "worker", Path: "/up"})
		if err != nil {
			t.Fatal(err)
		}
		after, _ := deployed(t, Request{Dir: writeTree(t, dir, tree{"compose.override.yaml": lines}), Known: known,
			Earlier: func() (Release, error) { return Release{Manifest: before.Text}, nil }})
		data, now := volumesOf(t, before)[0].Name, volumesOf(t, after)
		if len(now) != 2 || now[0] != now[1] || !now[0].Shared || cmp.Or(now[0].RenamedFrom, now[0].Name) != data {
			t.Errorf("%s has its data in %s, and these lines give %+v:\n%s", entry, data, now, lines)
		}
	}
}

func volumesOf(t *testing.T, m ManifestFile) (all []api.Volume) {
	t.Helper()
	loaded, err := manifest.Load(m.Text, manifest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range loaded.Services {
		all = append(all, s.Spec.Volumes...)
	}
	return all
}
