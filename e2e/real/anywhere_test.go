package real

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
	"slipway/e2e/browser"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// dirLayer returns an archive that has a directory at another path.
func dirLayer(t *testing.T, dir, at string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), "dir.tar")
	out, err := exec.Command("tar", "-cf", file, "--owner=0", "--group=0", "--exclude=./include", "--exclude=*.a",
		"--transform=s,^\\.,"+at+",S", "-C", dir, ".").CombinedOutput()
	if err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return file
}

// pushClients puts an image into the rack with Node, rclone and the clients of all resources.
func pushClients(r *rig.Test) {
	t := r.T
	modules := need.Npm(t, "@aws-sdk/client-s3@3.1203.0", "@aws-sdk/lib-storage@3.1203.0",
		"@aws-sdk/s3-request-presigner@3.1203.0", "nodemailer@11.4.4", "pg@8.23.1", "redis@6.4.0", "mongodb@8")
	pushImage(r, "clients", v1.Config{}, debianRoot(t), dirLayer(t, need.Conda(t, "nodejs=22", "rclone=1.73.3"), "usr/local"),
		dirLayer(t, modules+"/node_modules", "node_modules"))
}

// anywhere is a rack for the app in testdata/anywhere.
type anywhere struct {
	*rig.Test
	router string
}

const anywhereSource = "testdata/anywhere"

func startAnywhere(t *testing.T, cfg rig.Config) anywhere {
	programs.Box(t)
	a := anywhere{rig.Start(t, cfg), "127.0.0.1"}
	if cfg.Place == rig.OnHosts {
		a.router = a.Nodes()[0].Host.Addr().String()
	}
	a.BaseImages("postgres", "redis")
	pushClients(a.Test)
	return a
}

func (a anywhere) url(app api.AppName) string {
	services, err := a.Services(a.T.Context(), app)
	must(a.T, err)
	return services[slices.IndexFunc(services, func(s api.ServiceInfo) bool { return s.Name == "web" })].URL
}

func (a anywhere) get(app api.AppName, path string) string {
	a.T.Helper()
	client := rig.HTTP(a.router)
	client.Timeout = 3 * time.Minute
	answer, err := client.Get(a.url(app) + path)
	must(a.T, err)
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body) // a part is not what is expected
	return string(text)
}

func (a anywhere) answers(app api.AppName, path, want string) {
	a.T.Helper()
	if got := a.get(app, path); got != want {
		a.T.Errorf("%s of %s answers %s, want %s", path, app, got, want)
	}
}

// hasMails checks the subjects in the mailbox of an app, the newest first.
func hasMails(r *rig.Test, app api.AppName, want string) {
	r.T.Helper()
	box, err := r.Resource(r.T.Context(), app, "mail")
	must(r.T, err)
	all, err := r.Mails(r.T.Context(), app, box)
	must(r.T, err)
	var subjects []string
	for _, m := range all {
		subjects = append(subjects, m.Subject)
	}
	if got := strings.Join(subjects, " "); got != want {
		r.T.Errorf("the mailbox of %s has %q, want %q", app, got, want)
	}
}

// develop runs slipway start in a copy of the source, until the app is there. end presses Ctrl-C.
func (a anywhere) develop(args ...string) (said string, end func()) {
	a.T.Helper()
	dir := a.T.TempDir()
	must(a.T, os.CopyFS(dir, os.DirFS(anywhereSource)))
	must(a.T, os.WriteFile(dir+"/.env", []byte("KEY=file\r\nDATABASE_URL=postgres://localhost/mine\r\n"), 0o600))
	log, err := os.Create(filepath.Join(a.T.TempDir(), "log"))
	must(a.T, err)
	cmd := a.CLI(a.T.Context(), append([]string{"start", "-a", "laptop"}, args...)...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, append(cmd.Env, "GREETING=shell"), log, log
	must(a.T, cmd.Start())
	a.Await("the app", 2*time.Minute, func() (string, bool) {
		text, _ := os.ReadFile(log.Name())
		if said = string(text); strings.Contains(said, "ERROR") {
			a.T.Fatal(said)
		}
		return said, strings.Contains(said, "web is at")
	})
	return said, func() {
		must(a.T, errors.Join(cmd.Process.Signal(syscall.SIGINT), cmd.Wait(), log.Close()))
	}
}

// TestOneManifestRunsEverywhere: on three nodes, by slipway start, and at the emulator of AWS.
func TestOneManifestRunsEverywhere(t *testing.T) {
	need.Long(t)
	need.Program(t, "openssl")
	a := startAnywhere(t, rig.Config{Servers: 3, Nodes: 3})
	t.Log(a.Must("deploy", anywhereSource, "-a", "shop"))
	a.answers("shop", "/check", "all is well")
	a.answers("shop", "/tls", "verified")
	hasMails(a.Test, "shop", "checked migrated")
	if said := a.In("2\n").Must("resources", "console", "mail", "-a", "shop"); !strings.Contains(said, "<https://shop.test/1>") {
		t.Errorf("the console shows: %s", said)
	}
	t.Log(a.Must("resources", "-a", "shop"), a.Must("status"))
	t.Run("together", func(t *testing.T) { anywhere{a.On(t), a.router}.worksWithTheRest() })
	t.Run("start", func(t *testing.T) { onALaptop(t, a) })
	t.Run("AWS", func(t *testing.T) { anywhere{a.On(t), a.router}.atAWS() })
}

// worksWithTheRest tests, rehearses, clones, drains and restores an app whose mail goes to a provider.
func (a anywhere) worksWithTheRest() {
	a.Must("rack", "resources", "create", "smtp", "--name", "mail")
	a.Must("env", "set", "MAIL_URL=smtp://shop:secret@resource-mail.mail.cluster.local:1025", "--promote", "-a", "shop")
	hasMails(a.Test, "mail", "migrated")

	a.Must("test", anywhereSource, "-a", "shop")
	a.Must("apps", "clone", "shop", "--name", "staging", "--with-data")
	a.answers("staging", "/read/signed", "by URL")
	a.answers("staging", "/check", "all is well")
	a.Must("apps", "delete", "staging", "--yes")
	a.answers("shop", "/checks", "1")
	hasMails(a.Test, "mail", "migrated")
	a.Must("deploy", anywhereSource, "--rehearse", "-a", "shop")
	a.answers("shop", "/read/migrated", "real")
	hasMails(a.Test, "mail", "migrated migrated") // of the deployment, and none of its rehearsal

	a.Must("apps", "pause", "shop")
	a.Must("run", "web", "-a", "shop", "--", "node", "/app.js", "read", "signed")
	a.Must("apps", "resume", "shop")

	a.Must("volumes", "backup", "files", "-a", "shop")
	files, err := a.Resource(a.T.Context(), "shop", "files")
	must(a.T, err)
	a.Servers()[0].Kill()
	a.Launch()
	a.Must("nodes", "drain", files.Node, "--yes")
	a.answers("shop", "/read/signed", "by URL")
	a.Must("nodes", "uncordon", files.Node)
	a.Must("volumes", "restore", "files", "--yes", "-a", "shop")
	a.answers("shop", "/read/signed", "by URL")
	a.answers("shop", "/check", "all is well")
}

// onALaptop runs the app by slipway start: with resources of its own, and with those of another rack.
func onALaptop(t *testing.T, other anywhere) {
	a := startAnywhere(t, rig.Config{Place: rig.InOneProcess})
	said, end := a.develop()
	t.Log(said)
	a.answers("laptop", "/check", "all is well")
	a.answers("laptop", "/variables", "shell file")
	a.inABrowser("laptop")
	end()

	access, err := other.Access(0)
	must(t, err)
	a.Must("login", other.Servers()[0].Addr(), "--ca", other.File("trust.pem"), "--name", "big", "--token", access.Token)
	a.Must("context", "use", "test")
	before := other.get("shop", "/checks")
	said, end = a.develop("--remote", "database=big/shop/database", "--remote", "cache=big/shop/cache")
	defer end()
	a.answers("laptop", "/checks", before)
	a.answers("laptop", "/check", "all is well")
	if other.get("shop", "/checks") == before || !strings.Contains(said, "the hooks of web do not run") {
		t.Errorf("the other rack still has %s rows, after:\n%s", before, said)
	}
	hasMails(a.Test, "laptop", "checked")
}

// inABrowser lets a page of the app follow presigned URLs, and reads a mail in the console.
func (a anywhere) inABrowser(app api.AppName) {
	put, get, _ := strings.Cut(a.get(app, "/presigned"), " ")
	bucket, err := url.Parse(put)
	must(a.T, err)
	b := browser.Open(a.T, a.url(app), bucket.Host)
	b.Go(a.url(app) + "/variables")
	got := b.Eval(fmt.Sprintf(`fetch(%q, {method: "PUT", body: "picture", headers: {"Content-Type": "image/png"}})
		.then(() => fetch(%q)).then(answer => answer.text())`, put, get))
	if got != "picture" {
		a.T.Errorf("the browser reads %q", got)
	}

	link := strings.TrimSpace(regexp.MustCompile(`https://[^"\s]+`).FindString(a.Must("console", "--json")))
	console, _, _ := strings.Cut(link, "sign-in")
	n := newcomer{clone: clone{forge: &forge{Test: a.Test}}, b: browser.Open(a.T, link)}
	n.b.Go(link)
	n.b.Click("Sign in")
	n.b.Await(n.Verdict())
	for _, page := range [][3]string{
		{"resources", "", "Used by"}, {"resources-data", "/data", "Add database"}, {"bucket", "/databases/files", api.BucketName},
		{"mailbox", "/databases/mail", "migrated"}, {"mail", "/databases/mail?mail=2", "https://shop.test/1"},
	} {
		n.b.Go(console + "apps/" + string(app) + page[1])
		n.see(page[0], page[2])
	}
}

// standIns deploys a database and a cache that take the place of those at AWS, and returns their IP addresses by
// service. Like a new cache at AWS, this one speaks only TLS.
func (a anywhere) standIns() map[api.ServiceName]string {
	dir := a.T.TempDir()
	must(a.T, os.WriteFile(dir+"/slipway.yml", []byte(`resources:
  rds: {type: postgres, image: "postgres:15", login: {password: ""}, allow: [cloud]}
services:
  cache:
    build: .
    allow: [cloud]
    ports: [6379]
    command: >-
      redis-server --protected-mode no --port 0 --tls-port 6379 --tls-auth-clients no
      --tls-cert-file /cert.pem --tls-key-file /key.pem
`), 0o644))
	must(a.T, os.WriteFile(dir+"/Dockerfile", []byte("FROM redis\nCOPY --chmod=644 cert.pem key.pem /\n"), 0o644))
	must(a.T, exec.Command("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=cache",
		"-keyout", dir+"/key.pem", "-out", dir+"/cert.pem").Run())
	a.Must("deploy", dir, "-a", "behind")
	all, err := a.Processes(a.T.Context(), client.ProcessFilter{App: "behind"})
	must(a.T, err)
	addresses := map[api.ServiceName]string{}
	for _, p := range all {
		addresses[p.Service] = p.Addr
	}
	return addresses
}

// trustingSource returns a copy of the app that accepts the cache's certificate, which Amazon has not signed.
func (a anywhere) trustingSource() string {
	dir := a.T.TempDir()
	must(a.T, os.CopyFS(dir, os.DirFS(anywhereSource)))
	dockerfile, err := os.ReadFile(dir + "/Dockerfile")
	must(a.T, err)
	must(a.T, os.WriteFile(dir+"/Dockerfile", append(dockerfile, "ENV NODE_TLS_REJECT_UNAUTHORIZED=0\n"...), 0o644))
	return dir
}

// atAWS gives the rack an account at moto. That has no servers behind the addresses of its databases and caches, so a
// proxy puts those of real ones into its answers.
func (a anywhere) atAWS() {
	behind := a.standIns()
	moto, err := url.Parse(awsfake.Moto(a.T))
	must(a.T, err)
	proxy := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(moto) },
		ModifyResponse: func(r *http.Response) error {
			if strings.Contains(r.Header.Get("ETag"), "-") { // moto has a wrong checksum for an object of several parts
				r.Header.Del("X-Amz-Checksum-Crc32")
			}
			text, err := io.ReadAll(r.Body)
			if r.Request.Method == http.MethodPost {
				for name, made := range map[api.ServiceName]string{"resource-rds": "rds", "cache": "cache"} {
					text = regexp.MustCompile(`[\w.-]+\.`+made+`\.amazonaws\.com`).ReplaceAll(text, []byte(behind[name]))
				}
				r.Header.Set("Content-Length", fmt.Sprint(len(text)))
			}
			r.Body = io.NopCloser(bytes.NewReader(text))
			return err
		},
	})
	uplink, err := a.Uplink()
	must(a.T, errors.Join(err, proxy.Listener.Close()))
	proxy.Listener, err = net.Listen("tcp", net.JoinHostPort(uplink.String(), "0"))
	must(a.T, err)
	proxy.Start()
	defer proxy.Close()

	a.In(awsfake.SecretKey).Must("aws", "set", "--region", awsfake.Region, "--endpoint", proxy.URL, "--access-key", awsfake.AccessKey)
	a.Must("deploy", a.trustingSource(), "-a", "cloud")
	a.answers("cloud", "/check", "all is well")
	a.Must("deploy", anywhereSource, "-a", "shop")
	a.answers("shop", "/read/signed", "by URL")
	for app, want := range map[string]int{"cloud": 3, "shop": 0} {
		if said := a.Must("resources", "-a", app); strings.Count(said, "at AWS") != want {
			a.T.Errorf("%s has:\n%s", app, said)
		}
	}
}

// TestABucketComesBackWithItsRack, whose only machine is destroyed.
func TestABucketComesBackWithItsRack(t *testing.T) {
	need.Long(t)
	a := startAnywhere(t, rig.Config{Place: rig.InOneProcess})
	backups := a.SetBucket(startMinIO(t))
	a.Must("deploy", anywhereSource, "-a", "shop")
	a.answers("shop", "/check", "all is well")
	now := time.Now()
	a.Must("apps", "backup", "shop")
	a.AwaitBucket(now)
	a.Destroy()
	if said, code := a.ComeBack(backups); code != 0 || strings.Contains(said, "WARNING") {
		t.Fatalf("the restore ends with %d: %s", code, said)
	}
	a.Await("the object", time.Minute, func() (string, bool) {
		said, _ := a.Slipway("run", "web", "-a", "shop", "--", "node", "/app.js", "read", "signed")
		return said, strings.Contains(said, "by URL")
	})
}

// TestAPreviewMailsNobody: not even if previews are given the URL of the provider.
func TestAPreviewMailsNobody(t *testing.T) {
	need.Long(t)
	programs.Box(t)
	f := startForge(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1})
	f.addHost("1s")
	f.Must("rack", "resources", "create", "smtp", "--name", "mail")
	const provider = "MAIL_URL=smtp://resource-mail.mail.main.local:1025"
	c := f.newRepository("shop")
	c.write("slipway.yml", "resources: {mail: {type: smtp}}\n"+pageManifest+`    resources: [mail]
    hooks:
      before-promote: sh -c 'for line in "HELO a" "MAIL FROM:<a@b.test>" "RCPT TO:<c@d.test>" DATA "Subject:$APP" "" . QUIT;
        do printf "%s\r\n" "$line"; sleep 0.1; done | nc $MAIL_HOST $MAIL_PORT'
`)
	first := c.begin()
	c.Must("apps", "create", "shop")
	c.Must("env", "set", provider, "-a", "shop")
	c.Must("git", "connect", "ann/shop", "-a", "shop")
	c.Must("previews", "enable", provider, "-a", "shop")
	c.awaitRun("shop", "shop", first, api.RunLive)
	proposed := c.commit("two")
	c.push("feature")
	c.call("ann", "POST /pulls", `{"base": "main", "head": "feature", "title": "two"}`, nil)
	c.awaitRun("shop", "shop-pr-1", proposed, api.RunLive)
	hasMails(f.Test, "shop-pr-1", "shop-pr-1")
	hasMails(f.Test, "mail", "shop")
}
