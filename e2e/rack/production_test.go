package rack

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/programs"
)

// pastedURLHidesTheDatabase pastes the .env of a laptop into an app without a manifest.
func pastedURLHidesTheDatabase(t *testing.T, r *rack) {
	const app, hides = "laptop-env", "DATABASE_URL hides the resource database"
	r.BaseImages("busybox", "postgres")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "Dockerfile"), `FROM busybox
RUN mkdir /w && echo up > /w/index.html
EXPOSE 3000
STOPSIGNAL SIGKILL
CMD ["httpd", "-f", "-p", "3000", "-h", "/w"]
`)
	r.Must("deploy", src, "-a", app)
	r.Retag("library/postgres:15", "postgres:18") // the default version
	r.Must("resources", "add", "postgres", "-a", app)
	before := document[api.ResourceInfo](r, "resources", "info", "database", "--json", "-a", app)
	pasted := r.In("DATABASE_URL=postgres://dev:dev@localhost:5432/app\n")
	contains(t, "env set", pasted.Must("env", "set", "--promote", "-a", app), hides)
	contains(t, "the next deployment", r.Must("deploy", src, "-a", app), hides)
	contains(t, "resources info", r.Must("resources", "info", "database", "-a", app),
		"running, hidden by DATABASE_URL", string(before.Process))
	contains(t, "the database", r.In("SELECT 6*7;\n").Must("resources", "console", "database", "-a", app), "42")
	out, code := r.In("SELECT 1/0;\nSELECT 6*7;\n").Slipway("resources", "console", "database", "-a", app)
	if code != 1 || strings.Contains(out, "42") {
		t.Errorf("after an error, the console goes on or exits with %d: %s", code, out)
	}
	r.Must("apps", "delete", app, "--yes")
}

// copiesLeaveASharedDatabase counts the migrations that run in a shared database.
func copiesLeaveASharedDatabase(t *testing.T, r *rack) {
	r.BaseImages("postgres")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "slipway.yml"), `resources:
  main: {type: postgres, image: "postgres:15"}
services:
  mig:
    image: "postgres:15"
    command: sleep 9999
    init: true
    test: "true"
    volumeOptions: [{emptyDir: {id: unused, mountPath: /var/lib/postgresql/data}}]
    resources: [main]
    scale: {cpu: 10, memory: 32}
    deployment: {watch: 1}
    hooks: {before-promote: 'psql $MAIN_URL -c "create table if not exists hooks (at timestamptz); insert into hooks values (now())"'}
`)
	r.Must("rack", "resources", "create", "postgres", "--name", "main", "version=15", "cpu=20", "mem=128")
	r.Must("apps", "create", "crm")
	r.Must("rack", "resources", "link", "main", "-a", "crm")
	r.Must("deploy", src, "-a", "crm")
	migrations := func(want string) {
		t.Helper()
		got := r.Must("exec", "mig", "-a", "crm", "--", "sh", "-c", `psql "$MAIN_URL" -qAtc "SELECT count(*) FROM hooks"`)
		if strings.TrimSpace(got) != want {
			t.Errorf("%s migrations ran in the shared database, want %s", got, want)
		}
	}
	clone := []string{"apps", "clone", "crm", "--name", "staging", "--with-data"}
	for _, command := range [][]string{clone, {"test", "--release", "v2", "-a", "crm"}} {
		said, code := r.Slipway(command...)
		if code != 3 {
			t.Errorf("%s: exit code %d", command, code)
		}
		contains(t, "the refusal", said, "MAIN_URL", "--env", "--share-data")
	}
	migrations("1")
	contains(t, "the clone", r.Must(append(clone, "--share-data")...), "nothing to copy", "staging can change the data of crm")
	migrations("2")
}

// copiesMailNobody has Laravel's mail settings. A shared mailbox plays the provider.
func copiesMailNobody(t *testing.T, r *rack) {
	programs.Box(t)
	r.BaseImages("redis")
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "send.sh"), `echo "password $MAIL_PASSWORD"; touch /files/$1
{ printf 'HELO a\r\nMAIL FROM:<a@x.test>\r\nRCPT TO:<b@x.test>\r\nDATA\r\nSubject: %s\r\n\r\nhi\r\n.\r\nQUIT\r\n' "$1"; sleep 2; } |
  nc $MAIL_HOST $MAIL_PORT
`)
	writeFile(t, filepath.Join(src, "slipway.yml"), `environment: ["*"]
configs: [{id: s, file: send.sh}]
resources:
  mail: {type: smtp, options: {cpu: 10}}
  redis: {type: redis, image: redis, options: {cpu: 10}}
services:
  web:
    image: redis
    command: sleep 9999
    init: true
    test: sh /s/send.sh test
    resources: [mail, redis]
    volumes: ["files:/files"]
    configMounts: [{id: s, dir: /s, filename: send.sh}]
    scale: {cpu: 10, memory: 32}
    deployment: {watch: 1}
`)
	const provider = "resource-provider.provider"
	r.Must("rack", "resources", "create", "smtp", "--name", "provider", "cpu=10")
	r.Must("apps", "create", "mailer")
	r.Must("env", "set", "MAIL_URL=smtp://"+provider+":1025", "MAIL_HOST="+provider, "MAIL_PORT=1025", "MAIL_PASSWORD=real",
		"-a", "mailer")
	r.Must("deploy", src, "-a", "mailer")
	send := func(app string) string { return r.Must("exec", "web", "-a", app, "--", "sh", "/s/send.sh", app) }
	contains(t, "the app", send("mailer"), "password real")
	contains(t, "apps clone", r.Must("apps", "clone", "mailer", "--name", "twin"), "delivers nothing", "MAIL_PASSWORD")
	contains(t, "the clone", send("twin"), "password withheld")
	contains(t, "the test", r.Must("test", "--release", "v2", "-a", "mailer"), "password withheld", "\n250 ")

	contains(t, "the clone's mailbox", r.Must("resources", "export", "mail", "-a", "twin"), "Subject: twin")
	mails := r.Must("resources", "export", "provider", "-a", "provider")
	if strings.Count(mails, "Subject: ") != 1 || !strings.Contains(mails, "Subject: mailer") {
		t.Errorf("the provider has got:\n%s", mails)
	}
	if files := r.Must("exec", "web", "-a", "mailer", "--", "ls", "/files"); files != "mailer\n" {
		t.Errorf("the app's volume has %q", files)
	}
	for app, want := range map[string]bool{"mailer": false, "twin": true} {
		for _, p := range r.live(app) {
			if p.Kind == api.KindService && slices.Contains(withoutMailPorts(t), p.Addr) != want {
				t.Errorf("%s of %s: its mail ports should be closed: %v", p.Service, app, want)
			}
		}
	}
}

// withoutMailPorts returns the addresses for which the kernel closes the mail ports.
func withoutMailPorts(t *testing.T) (addrs []string) {
	t.Helper()
	sets, err := exec.Command("nft", "list", "sets", "ip").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, set := range regexp.MustCompile(`set mailless \{[^}]*`).FindAllString(string(sets), -1) {
		addrs = append(addrs, regexp.MustCompile(`\d+(\.\d+){3}`).FindAllString(set, -1)...)
	}
	return addrs
}
