package real

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// configure gives the rack of a company something of each section of the file. It returns its secrets.
func configure(c clone) (secrets []string) {
	c.connect()
	console, _, _ := strings.Cut(regexp.MustCompile(`https://\S+`).FindString(c.Must("console")), "/console/")
	c.In("client-secret").Must("logins", "provider", "set", startProvider(c.Test, console), "--client-id", "slipway",
		"--param", "prompt=consent", "--trust-email")
	c.In("version: 1\nsettings: {console: console, keep_releases: 20, keep_alive: 90s}").Must("rack", "apply", "-")
	for command := range strings.Lines(`teams set retail --cpu 4000 --memory 8GiB --apps 10 --priority 60
		pools set batch --strategy spread
		jobs queues set nightly --tasks 5 --memory 1GiB
		apps create production --team retail
		pipeline set -a production --from staging --wait 30m --test web=./smoke.sh --approval --approver bob
		previews enable PAYMENTS=sandbox-key --label show --login -a staging
		logins rules set ops --group ops --role admin
		logins rules set lead --group leads --role team-admin --team retail
		logins rules set ci --github 123 --branch main --role deployer --app staging
		git hosts allow gitea acme/*=team:retail
		env shared set SENTRY=sentry-key --team retail
		alerts add http://127.0.0.1:9/pager-key --kind slack --name pager`) {
		c.Must(strings.Fields(command)...)
	}
	return []string{c.token, "client-secret", "sandbox-key", "sentry-key", "pager-key"}
}

func TestARackFromTheFileOfAnother(t *testing.T) {
	need.Long(t)
	from := startCompany(t).repository(t, "staging")
	secrets := configure(from)
	exported := from.Must("rack", "export")
	t.Log(exported)
	for _, secret := range secrets {
		if strings.Contains(exported, secret) {
			t.Errorf("the file has the secret %s", secret)
		}
	}
	path := filepath.Join(t.TempDir(), "rack.yml")
	must(t, os.WriteFile(path, []byte(exported), 0o644))
	member{Test: from.Test}.gets(0, "Nothing to change", "rack", "apply", path)

	must(t, from.Nodes()[0].Down()) // a machine has room for the network of one node
	to := member{Test: rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 3, Nodes: 1})}
	to.BaseImages("busybox")
	empty := to.Must("rack", "export")
	to.gets(1, "is not set", "rack", "apply", path)
	withFiles := regexp.MustCompile(`env:(\w+)`).ReplaceAllStringFunc(exported, func(reference string) string {
		name, value := strings.TrimPrefix(reference, "env:"), "http://127.0.0.1:9/"+reference
		if strings.Contains(name, "credential") {
			value = from.token
		}
		must(t, os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte(value+"\r\n"), 0o600))
		return "file:" + name
	})
	last := fmt.Sprintf("rack.yml:%d:", strings.Count(withFiles, "\n")+1)
	for text, want := range map[string]string{
		withFiles + "  zoo: {taem: retail}\n":                     last + " apps.zoo.taem: there is no such field",
		withFiles + "  zoo: {team: nobody}\n":                     last + " apps.zoo.team:",
		strings.Replace(withFiles, "version: 1", "version: 2", 1): "upgrade it first",
	} {
		must(t, os.WriteFile(path, []byte(text), 0o644))
		if out, code := to.Slipway("rack", "apply", path); code == 0 || !strings.Contains(out, want) {
			t.Errorf("want %q, got %d:\n%s", want, code, out)
		}
	}
	must(t, os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(withFiles, "\n", "\r\n")), 0o644))
	to.gets(exitConflict, "None was made", "rack", "apply", path, "--dry-run")
	if now := to.Must("rack", "export"); now != empty {
		t.Fatalf("something is half applied:\n%s", now)
	}
	to.gets(0, "Changes made", "rack", "apply", path)
	if again := to.Must("rack", "export"); again != exported {
		t.Errorf("the second rack exports:\n%s", again)
	}
	to.gets(0, "Nothing to change", "rack", "apply", path)
	says(to.Test, "live", "git", "runs", "-a", "staging")

	to.Test = to.In("version: 1\nteams: {}\nqueues: {}\napps: {}\n")
	to.gets(0, "--prune removes them", "rack", "apply", "-")
	to.gets(0, "nightly", "jobs", "queues")
	to.gets(0, "remove queues.nightly", "rack", "apply", "-", "--prune")
	to.gets(0, "retail", "teams")
	to.gets(0, "running", "apps", "info", "staging")
}

// TestRoutersFollowTheSettingsOfTheRack: they trust a proxy from then on, and drop no request meanwhile.
func TestRoutersFollowTheSettingsOfTheRack(t *testing.T) {
	need.Long(t)
	r := rig.Start(t, rig.Config{Place: rig.OnLoopback, Servers: 1, Nodes: 1})
	r.BaseImages("busybox")
	deployText(r, "shop", "services: {web: {image: busybox, port: 3000, health: /sh, init: true, "+
		"whitelist: 192.0.2.7/32, command: httpd -f -p 3000 -h /bin}}")
	services, err := r.Services(t.Context(), "shop")
	must(t, err)
	becomes := func(want int) {
		r.Await(fmt.Sprint("status ", want), time.Minute, func() (string, bool) {
			request, err := http.NewRequest(http.MethodHead, services[0].URL+"/sh", nil)
			must(t, err)
			request.Header.Set("X-Forwarded-For", "192.0.2.7")
			request.Close = true
			answer, err := rig.HTTP("127.0.0.1").Do(request)
			must(t, err)
			defer answer.Body.Close()
			return answer.Status, answer.StatusCode == want
		})
	}
	becomes(http.StatusForbidden)
	r.In("version: 1\nsettings: {trusted_proxies: [127.0.0.1]}").Must("rack", "apply", "-")
	becomes(http.StatusOK)
	r.Nodes()[0].Stop()
	r.Launch()
	becomes(http.StatusOK)
	r.In("version: 1\nsettings: {}").Must("rack", "apply", "-")
	becomes(http.StatusForbidden)
}
