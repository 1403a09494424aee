package rack

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
)

// A project is the source of an app that records numbered writes. It has a web service and a worker, which share a
// Postgres database and the directory /data. The image of web also declares /state as a VOLUME, and inherits a VOLUME
// that it never uses.
type project struct {
	name  string
	files map[string]string
	// setup is what the owner types after the first deployment.
	setup [][]string
	// edits are changes that people make to this kind of source.
	edits []sourceEdit
	// mount adds a volume for the directory DIR. Without it, the owner runs slipway volumes add.
	mount *sourceEdit
	// ownDatabase is a service that runs Postgres without being a resource.
	ownDatabase string
}

// A sourceEdit replaces every occurrence of a text in a file. Applied again, it changes the text back.
type sourceEdit struct{ what, file, from, to string }

const changeTheCode = "change the code"

const recordingImage = `FROM postgres:15
ENTRYPOINT []
COPY record serve /app/
RUN mkdir -p /www/cgi-bin /data /state && cp /app/record /www/cgi-bin/ && echo one >/www/index.html
VOLUME /state
ENV DATABASE_PATH=/data/app.db
EXPOSE 8000
CMD ["/app/serve"]
`

// recordScript writes a number to the database and to directories. Its query is the number and the directories, with
// commas between them. It answers only after everything is written.
const recordScript = `#!/bin/sh
IFS=,
set -- $QUERY_STRING
number=$1
shift
for dir; do mkdir -p "$dir" && touch "$dir/$number" || exit; done
psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS ledger (n int); INSERT INTO ledger VALUES ($number)" || exit
printf 'Content-Type: text/plain\r\n\r\nrecorded'
`

const serveScript = `#!/bin/sh
trap exit TERM
if [ "$1" = worker ]; then sleep 100000 & else httpd -f -p 8000 -h /www & fi
wait
`

const recordingManifest = `environment: [TURN=0]
resources:
  database: {type: postgres}
volumes:
  files: {}
services:
  web:
    build: .
    port: 8000
    resources: ["database:DATABASE_URL"]
    deployment: {watch: 1}
    scale: {count: 1, cpu: 20, memory: 64}
    volumes:
      - "files:/data"
      # more volumes
  worker:
    build: .
    command: /app/serve worker
    resources: ["database:DATABASE_URL"]
    deployment: {watch: 1}
    scale: {cpu: 20, memory: 64}
    volumes: ["files:/data"]
  store:
    image: postgres:15
    environment: [POSTGRES_PASSWORD=secret]
    ports: [5432]
    deployment: {watch: 1}
    scale: {cpu: 20, memory: 128}
`

const recordingCompose = `services:
  web:
    build: .
    ports: ["8000:8000"]
    environment: &environment
      DATABASE_URL: postgres://app:secret@database/app
      TURN: ${TURN:-0}
    deploy: {replicas: 1}
    volumes:
      - files:/data
      # more volumes
  worker:
    build: .
    command: /app/serve worker
    restart: always
    environment: *environment
    volumes: ["files:/data"]
  database:
    image: postgres:15
    environment: {POSTGRES_USER: app, POSTGRES_PASSWORD: secret}
    volumes: ["rows:/var/lib/postgresql/data"]
volumes:
  files:
  rows:
`

// projects returns one project for each kind of source.
func projects() []project {
	const manifest, compose = "slipway.yml", "compose.yaml"
	all := []project{{
		name: "manifest", files: map[string]string{manifest: recordingManifest}, ownDatabase: "store",
		mount: &sourceEdit{file: manifest, from: "# more volumes", to: "- DIR\n      # more volumes"},
		edits: []sourceEdit{
			{"rename the database", manifest, "database:", "pg:"},
			{"rename the volume", manifest, "files:", "uploads:"},
			{"drop the volume from web", manifest, `- "files:/data"`, "- /unrelated"},
			{"ask for two copies", manifest, "count: 1", "count: 2"},
			{"rename the service with its own database", manifest, "  store:", "  store-two:"},
		},
	}, {
		name: "compose", files: map[string]string{compose: recordingCompose},
		mount: &sourceEdit{file: compose, from: "# more volumes", to: "- .DIR:DIR\n      # more volumes"},
		edits: []sourceEdit{
			{"rename the database", compose, "database", "pg"},
			{"rename the volume", compose, "files:", "uploads:"},
			{"drop the volume from web", compose, "- files:/data", "- /unrelated"},
			{"ask for two copies", compose, "replicas: 1", "replicas: 2"},
		},
	}, {
		name: "derived", files: map[string]string{"Procfile": "web: /app/serve\nworker: /app/serve worker\n"},
		setup: [][]string{{"resources", "add", "postgres"}},
		edits: []sourceEdit{
			{"drop the variable that names /data", "Dockerfile", "ENV DATABASE_PATH", "ENV UNRELATED"},
			{"rename the worker", "Procfile", "worker:", "jobs:"},
		},
	}}
	for i := range all {
		maps.Copy(all[i].files,
			map[string]string{"Dockerfile": recordingImage, "record": recordScript, "serve": serveScript})
		all[i].edits = append(all[i].edits,
			sourceEdit{changeTheCode, "Dockerfile", "echo one", "echo two"},
			sourceEdit{"drop the VOLUME line", "Dockerfile", "VOLUME /state", "LABEL state=none"},
			sourceEdit{"break the code", "serve", "trap exit TERM", "exit 1"})
	}
	return all
}

// apply returns the files with the edit made, or taken back if it is already there.
func (e sourceEdit) apply(files map[string]string) map[string]string {
	from, to := e.from, e.to
	if strings.Contains(files[e.file], to) {
		from, to = to, from
	}
	edited := maps.Clone(files)
	edited[e.file] = strings.ReplaceAll(files[e.file], from, to)
	return edited
}

func writeProject(dir string, files map[string]string) error {
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	return nil
}
