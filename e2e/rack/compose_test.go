package rack

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// composeFileRuns: the services of a Compose file start in their order, find each other under their names, and share a
// directory, which outlives a deployment by somebody who has no .env.
func composeFileRuns(t *testing.T, r *rack) {
	r.BaseImages("busybox")
	const app = "composed"
	dir := t.TempDir()
	for name, text := range map[string]string{
		".env": "WHO='ann & bob'\nMODE=development\n", "motd.txt": "mounted\n", "key.txt": "canary-c0mp\n",
		"compose.yaml": `services:
  prepare:
    image: busybox
    command: sh -c 'echo "hello $$WHO in $$MODE" >> /out/page'
    env_file: .env
    environment: [MODE=production]
    volumes: [./site/public:/out]
  File_Server:
    image: busybox
    command: httpd -f -p 8080 -h /site/public
    stop_signal: SIGKILL
    ports: ["8080:8080"]
    volumes: [./site:/site, ./motd.txt:/etc/motd:ro]
    secrets: [key]
    shm_size: 128m
    healthcheck: {test: wget -qO- 127.0.0.1:8080/page, interval: 1s}
    depends_on: {prepare: {condition: service_completed_successfully}}
secrets:
  key: {file: key.txt}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	contains(t, "the deployment", r.Must("deploy", dir, "-a", app), "to read 4 notes", "prepare v1 has run to its end", app+"--file-server.")
	for _, name := range []string{".env", "key.txt"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("env", "set", "WHO=cy", "-a", app)
	r.Must("deploy", dir, "-a", app)
	out := r.Must("exec", "file-server", "-a", app, "--", "sh", "-c", "wget -qO- File_Server:8080/page; cat /etc/motd /run/secrets/key")
	contains(t, "the files", out, "hello ann & bob in production\nhello cy in production\nmounted\ncanary-c0mp\n")
	if text := r.Must("releases", "manifest", "-a", app); strings.Contains(text, "canary") || strings.Contains(text, "bob") {
		t.Errorf("the manifest has values:\n%s", text)
	}
}
