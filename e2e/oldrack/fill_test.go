package oldrack

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/gitserver"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// filler fills a rack with the CLI of its release. contents.go says what the result is.
type filler struct {
	*rig.Test
	stored *Rack
}

const web = `environment: [WORDS=, COMMON_URL=]
services:
  web:
    image: busybox
    command: sh -c 'echo "$WORDS"; trap exit TERM; httpd -f -p 3000 -h /etc & wait'
    port: 3000
    health: {path: /passwd, grace: 1, interval: 1}
    volumes: [/files]
    scale: {cpu: 20, memory: 64}
`

const withDatabases = web + `    resources: [cache, database]
resources:
  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
timers:
  yearly: {schedule: "0 0 1 7 *", service: web, command: cat ` + File + `}
`

func (f filler) fill() {
	f.BaseImagesWith(programs.LastRelease().Programs(f.T), "busybox", "redis", "postgres")
	f.Retag("library/redis:7", "redis:7.2") // the default
	f.addShop()
	f.addAccess()
	f.Must("apps", "create", string(Site))
	f.on(Site, "build", f.source(map[string]string{"convox.yml": "services: {web: {build: ., command: /none}}",
		"Dockerfile": "FROM scratch\nCOPY page /page\n", "page": Precious}))
	f.create(Deploying, web)
	if f.stored.Since("0.2.0") {
		f.addDeleted()
		f.addGated()
		f.addCertificate()
		f.addReceivers()
	}
	if f.stored.Since("0.3.0") {
		f.Must("apps", "create", string(Composed))
		f.on(Composed, "deploy", f.source(ComposeSource()))
		f.write(Composed, Precious)
		f.addConnected()
	}
	if f.stored.Since("0.4.0") {
		f.on(Derived, "deploy", f.source(DerivedSource()))
		f.on(Derived, "volumes", "add", "/uploads")
		f.on(Derived, "resources", "add", "redis", "--name", "cache")
		f.Must("env", "shared", "set", "SMTP_PASSWORD="+Precious, "--team", "acme")
		f.create(Restoring, web)
		f.write(Restoring, Earlier)
		f.on(Restoring, "volumes", "backup", "web")
		f.write(Restoring, Precious)
	}
	if f.stored.Version == "0.5.0" {
		f.takeAddresses()
	}
	f.awaitHelpers()
}

// on runs a command for an app.
func (f filler) on(app api.AppName, args ...string) {
	f.T.Helper()
	f.Must(slices.Insert(args, 1, "-a", string(app))...)
}

// source returns a directory with files, which are given by name.
func (f filler) source(files map[string]string) (dir string) {
	dir = f.T.TempDir()
	for name, text := range files {
		check(f.T, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		check(f.T, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}

func (f filler) create(app api.AppName, manifest string) {
	f.Must("apps", "create", string(app))
	f.on(app, "env", "set", "WORDS="+Earlier)
	f.on(app, "deploy", f.source(map[string]string{"convox.yml": manifest}))
}

func (f filler) write(app api.AppName, text string) {
	f.on(app, "exec", "web", "--", "sh", "-c", "mkdir -p "+filepath.Dir(File)+" && printf '"+text+"' >"+File)
}

func (f filler) addShop() {
	if !f.stored.Since("0.2.0") {
		f.create(App, web)
	} else {
		f.create(App, withDatabases)
		f.In("SET kept '"+Precious+"'\n").Must("resources", "console", "cache", "-a", string(App))
		f.In("CREATE TABLE kept AS SELECT '"+Precious+"' AS words;\n").
			Must("resources", "console", "database", "-a", string(App))
		f.on(App, "resources", "backup", "cache")
		f.on(App, "resources", "backup", "database")
	}
	f.write(App, Earlier)
	if f.stored.Since("0.3.0") {
		f.on(App, "volumes", "backup", "web")
		f.Must("apps", "backup", string(App), "--name", "whole")
		f.Must("teams", "create", "acme", "--apps", "10", "--memory", "8GiB")
		f.Must("apps", "move", string(App), "--team", "acme")
		f.on(App, "domains", "add", Domain, "--service", "web")
		f.on(App, "jobs", "run", "--image", "busybox", "--name", "report", "--", "true")
	}
	f.on(App, "env", "set", "WORDS="+Precious, "--promote")
	f.write(App, Precious)
	f.Must("apps", "lock", string(App))
}

// addAccess creates the tokens ci, which may deploy App, and ann, who is an admin.
func (f filler) addAccess() {
	f.stored.Tokens = map[string]string{}
	for name, flags := range map[string]string{"ci": "--role deployer --app " + string(App), "ann": "--role admin"} {
		out, err := f.CLI(f.T.Context(), strings.Fields("tokens create --json "+name+" "+flags)...).Output()
		check(f.T, err)
		var created struct{ Secret string }
		check(f.T, json.Unmarshal(out, &created))
		f.stored.Tokens[name] = created.Secret
	}
	f.In("secret\n").Must("registries", "add", "images.example.com", "ann")
}

func (f filler) addDeleted() {
	f.create(Deleted, web)
	f.write(Deleted, Precious)
	f.Must("apps", "delete", string(Deleted), "--yes")
}

func (f filler) addGated() {
	f.Must("rack", "resources", "create", "redis", "--name", string(Shared), "version=7", "cpu=20", "mem=32")
	f.create(Gated, web)
	f.on(Gated, "rack", "resources", "link", string(Shared), "--promote")
	if f.stored.Since("0.3.0") {
		shared, err := f.SharedResource(f.T.Context(), Shared)
		check(f.T, err)
		f.on(Shared, "resources", "password", string(shared.Name), "--yes")
		f.on(Gated, "pipeline", "set", "--approval")
		f.on(Gated, "propose", "env", "WORDS="+Precious)
	}
}

func (f filler) addCertificate() {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(f.T, err)
	template := &x509.Certificate{DNSNames: []string{Domain}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(1, 0, 0), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	check(f.T, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(f.T, err)
	dir := f.source(map[string]string{
		"cert.pem": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"key.pem":  string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})),
	})
	f.Must("certs", "import", filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
}

// addReceivers adds a log drain and an alert channel.
func (f filler) addReceivers() {
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // the rack may be killed meanwhile
	}))
	f.T.Cleanup(receiver.Close)
	f.Must("drains", "add", receiver.URL+"/logs", "--name", "logs")
	if f.stored.Since("0.3.0") {
		f.Must("alerts", "add", receiver.URL+"/alerts", "--name", "pager")
	}
}

// addConnected serves a repository with as much of Gitea's API as a deployment needs, and connects an app to it.
func (f filler) addConnected() {
	host := gitserver.Start(f.T)
	commit := host.Commit("acme/shop.git", "first", "convox.yml", web)
	const repository = `{"id": 1, "full_name": "acme/shop", "default_branch": "trunk"}`
	for path, answer := range map[string]string{
		"user": `{"login": "bot"}`, "repositories/1": repository, "repos/acme/shop": repository,
		"repos/acme/shop/branches/trunk": `{"name": "trunk", "commit": {"id": "` + commit + `"}}`,
		"repos/acme/shop/statuses/":      "{}", "repos/acme/shop/commits/": `{"statuses": []}`,
	} {
		host.Mux.HandleFunc("/api/v1/"+path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
	}
	f.stored.GitHost = strings.TrimPrefix(host.HTTP, "http://")
	f.In(GitToken+"\n").Must("git", "hosts", "add", host.HTTP, "--kind", "gitea", "--allow", "acme/*")
	f.on(Connected, "git", "connect", "acme/shop")
	f.Await("deployment of the commit", time.Minute, func() (string, bool) {
		all, err := f.GitConnections(f.T.Context(), Connected)
		return fmt.Sprintf("%+v %v", all, err), len(all) == 1 && len(all[0].Runs) == 1 && all[0].Runs[0].Status == api.RunLive
	})
}

// takeAddresses gives the addresses of a deleted app to another team's app, and undeletes it. Later releases refuse that.
func (f filler) takeAddresses() {
	_, service, _ := strings.Cut(web, "  web:\n")
	for _, app := range []api.AppName{Robbed, Robber} {
		f.create(app, strings.ReplaceAll(web+"  api:\n"+service, "    volumes: [/files]\n", ""))
	}
	f.Must("apps", "move", string(Robber), "--team", "acme")
	f.Must("apps", "delete", string(Robbed), "--yes")
	f.on(Robber, "domains", "add", "later.localhost", "api.later.localhost", "later--api.localhost")
	f.Must("apps", "undelete", string(Robbed))
}

// awaitHelpers waits until only the copies of services run. The processes that prove backups outlive the commands.
func (f filler) awaitHelpers() {
	f.Await("end of the helper processes", time.Minute, func() (string, bool) {
		all, err := f.Processes(f.T.Context(), client.ProcessFilter{App: App})
		return fmt.Sprintf("%+v %v", all, err),
			err == nil && !slices.ContainsFunc(all, func(p api.ProcessInfo) bool { return p.Kind != api.KindService })
	})
}

// leaveUnfinished begins work that cannot end before the rack is killed.
func (f filler) leaveUnfinished() {
	neverReady := strings.NewReplacer("port: 3000", "port: 3001", "grace: 1", "grace: 300").Replace(web)
	f.on(Deploying, "build", f.source(map[string]string{"convox.yml": neverReady}))
	f.on(Deploying, "promote", "--wait=false")
	if !f.stored.Since("0.4.0") {
		return
	}
	f.on(Restoring, "run", "web", "--detach", "--", "sleep", "100000")
	restore := f.CLI(f.T.Context(), "volumes", "restore", "web", "--yes", "-a", string(Restoring))
	check(f.T, restore.Start())
	f.Await("a restore that waits", time.Minute, func() (string, bool) {
		all, err := f.Operations(f.T.Context(), Restoring, false)
		return fmt.Sprintf("%+v %v", all, err), len(all) == 1 && all[0].WaitsFor != nil
	})
	check(f.T, restore.Process.Kill())
	_ = restore.Wait() // it was killed
}
