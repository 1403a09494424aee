package rack

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// composeFileRuns: the services of a Compose file start in their order, find each other under their names, and share a
// directory, which outlives a deployment by somebody who has no .env. A build gets its own arguments and secrets, and
// nothing else.
func composeFileRuns(t *testing.T, r *rack) {
	r.BaseImages("busybox")
	const app = "composed"
	dir := t.TempDir()
	for name, text := range map[string]string{
		".env":     "WHO='ann & bob'\nMODE=development\nPUBLIC_URL=${SERVICE_URL}\n",
		"motd.txt": "mounted\n", "key.txt": "canary-c0mp\n", "token.txt": "canary-bu1ld\n",
		"Dockerfile": `FROM busybox
ARG PUBLIC_URL MODE=unset
RUN --mount=type=secret,id=npm_token --mount=type=secret,id=WHO cat /run/secrets/* && \
    echo "built for $PUBLIC_URL in mode $MODE with $(cat /run/secrets/* | wc -c) bytes" > /built
`,
		"compose.yaml": `services:
  prepare:
    image: busybox
    command: sh -c 'echo "hello $$WHO in $$MODE" >> /out/page'
    env_file: .env
    environment: [MODE=production]
    volumes: [./site/public:/out]
  File_Server:
    build: {args: [PUBLIC_URL], secrets: [{source: token, target: npm_token}]}
    command: httpd -f -p 8080 -h /site/public
    stop_signal: SIGKILL
    ports: ["8080:8080"]
    volumes: [./site:/site, ./motd.txt:/etc/motd:ro, /dev/null:/etc/optional:ro]
    secrets: [key]
    shm_size: 128m
    healthcheck: {test: wget -qO- 127.0.0.1:8080/page, interval: 1s}
    depends_on: {prepare: {condition: service_completed_successfully}}
secrets:
  key: {file: key.txt}
  token: {file: token.txt}
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	contains(t, "the deployment", r.Must("deploy", dir, "-a", app), "to read 4 notes", "prepare v1 has run to its end", app+"--file-server.")
	if log := r.Must("builds", "logs", "-a", app); strings.Contains(log, "canary") || !strings.Contains(log, "****") {
		t.Errorf("the log of the build does not hide its secret:\n%s", log)
	}
	for _, name := range []string{".env", "key.txt", "token.txt"} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	r.Must("env", "set", "WHO=cy", "-a", app)
	r.Must("deploy", dir, "-a", app)
	out := r.Must("exec", "file-server", "-a", app, "--", "sh", "-c", "wget -qO- File_Server:8080/page; cat /etc/motd /run/secrets/key")
	contains(t, "the files", out, "hello ann & bob in production\nhello cy in production\nmounted\ncanary-c0mp\n")
	out = r.Must("exec", "file-server", "-a", app, "--", "sh", "-c", "cat /built; wc -c /etc/optional; ls /run/secrets; env")
	contains(t, "the image", out, "built for https://"+app+"--file-server.", "in mode unset with 13 bytes\n0 /etc/optional\nkey\n")
	if strings.Contains(out, "canary-bu1ld") || strings.Contains(out, "npm_token") {
		t.Errorf("the process has the secret of its build:\n%s", out)
	}
	if text := r.Must("releases", "manifest", "-a", app); strings.Contains(text, "canary") || strings.Contains(text, "bob") {
		t.Errorf("the manifest has values:\n%s", text)
	}
}
