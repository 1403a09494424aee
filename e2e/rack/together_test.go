package rack

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// sharingApp fails to deploy unless each service finds what it needs as it starts: there is no loop that waits. The
// image has /seed/file, and the service that runs first mounts the volume where its image has nothing.
const sharingApp = `volumes: {files: {}}
x-small: &small {build: ., scale: {cpu: 10, memory: 32}, termination: {grace: 1}}
services:
  prepare:
    <<: *small
    once: true
    volumes: [files/thumbs:/thumbs]
    command: [test, -d, /thumbs]
  search:
    <<: *small
    port: 9200
    internal: true
    aliases: [My_Search, a.search.example]
    dependsOn: [prepare]
    volumes: [files:/seed]
    command: [sh, -ec, 'nc -w1 search 1 2>&1 | grep bad && exit 1; sleep 2; httpd -p 9300 -h /seed; echo ok > index.html; exec httpd -f -p 9200']
  web:
    <<: *small
    port: 8000
    tls: {redirect: false}
    dependsOn: [search]
    hostname: mail.example
    hosts: {legacy.example: 192.0.2.7}
    volumes: ["files:/in:ro", files/thumbs:/thumbs]
    command: [sh, -ec, 'wget -qO index.html http://my_search:9300/file; exec httpd -f -p 8000']
  closed:
    <<: *small
    port: 8000
    tls: {redirect: false}
    whitelist: 192.0.2.0/24
    command: [sh, -ec, 'echo secret > index.html; exec httpd -f -p 8000']
`

func TestServicesWorkTogether(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), sharingApp)
	writeFile(t, filepath.Join(src, "Dockerfile"), "FROM busybox\nRUN mkdir /seed && echo seeded > /seed/file\n")
	out := r.Must("deploy", src, "-a", "shop")
	contains(t, "the progress", out, "web waits: it depends on search, which is not healthy yet")
	sh := func(service, script string) string {
		out, _ := r.Slipway("exec", service, "-a", "shop", "--", "sh", "-c", script)
		return strings.TrimSpace(out)
	}
	for script, want := range map[string]string{
		"cat /in/file": "seeded", "touch /in/x": "Read-only", "echo small > /thumbs/a; cat /in/thumbs/a": "small",
		"hostname": "mail.example", "grep legacy /etc/hosts": "192.0.2.7",
		"wget -qO- http://a.search.example:9200/":                                  "ok",
		"timeout 5 wget -qO- " + r.url("shop"):                                     "seeded",
		fmt.Sprintf("timeout 5 wget -qO- http://closed.shop.localhost:%d", r.HTTP): "403",
	} {
		contains(t, script, sh("web", script), want)
	}
	r.Must("volumes", "backup", "files", "-a", "shop")
	sh("search", "rm /seed/thumbs/a")
	t.Log(out, r.Must("volumes", "restore", "web", "--yes", "-a", "shop"), r.Must("volumes", "-a", "shop"))
	contains(t, "after the restore", sh("search", "cat /seed/thumbs/a")+sh("web", "cat /thumbs/a"), "smallsmall")
	r.Must("apps", "clone", "shop", "--name", "review", "--with-data")
	contains(t, "the clone", r.Must("exec", "web", "-a", "review", "--", "cat", "/thumbs/a"), "small")
}
