package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// shared is a rack of two nodes. Team red tries to harm team blue, whose app blog must keep its processes and its
// data.
type shared struct {
	*isolated
	secrets map[string]string // of the teams' tokens
}

// TestTeams tries each way in which one team could harm another.
func TestTeams(t *testing.T) {
	need.Long(t)
	data := []string{t.TempDir(), smallDisk(t), t.TempDir()}
	r := shared{&isolated{rack: &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 2, Data: data})}}, map[string]string{}}
	r.BaseImages("busybox", "postgres", "redis", "memcached")
	for _, team := range []string{"red", "blue"} {
		r.Must("teams", "create", team, "--cpu", "500", "--memory", "4GiB", "--series", "1500")
		_, secret, err := r.CreateToken(t.Context(), client.NewToken{Name: team, Role: api.RoleDeployer, Teams: []api.TeamName{api.TeamName(team)}})
		r.must(err)
		r.secrets[team] = secret
	}
	r.Must("apps", "create", "blog", "--team", "blue")
	r.Must("env", "set", "ANNA_PASSWORD=swordfish", "-a", "blog")
	r.deploys("blue", "blog", blog)
	r.deploys("blue", "feed", "services:\n  web:"+serves)
	r.deploys("red", "shop", "services:\n  web:"+serves)
	r.put("wiki", "services:\n  web:"+serves)
	r.fillDatabases()
	before := r.processesOfBlog()
	for _, step := range []struct {
		name string
		run  func(shared)
	}{
		{"network", shared.network}, {"databases", shared.databases}, {"NFS", shared.nfs}, {"priority", shared.priority},
		{"series", shared.series}, {"builds", shared.builds}, {"disk", shared.disk},
	} {
		t.Run(step.name, func(t *testing.T) {
			r := shared{&isolated{rack: &rack{r.On(t)}}, r.secrets}
			step.run(r)
			if now := r.processesOfBlog(); now != before {
				t.Errorf("blog has %s, and had %s", now, before)
			}
			r.reaches("blog", "blog", hello)
			r.hasItsData()
		})
	}
}

const blog = `resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  queue: {type: redis, options: {version: 7, cpu: 20, mem: 32}}
  cache: {type: memcached, image: memcached, options: {cpu: 20, mem: 32}}
services:
  web:` + serves + `    resources: [database, queue, cache]
    tls: {redirect: false}
    whitelist: 192.0.2.0/24
    http: {auth: {anna: ANNA_PASSWORD}}
`

// servicesOfBlog returns the copies and databases of blog that are ready.
func (r shared) servicesOfBlog() []api.ProcessInfo {
	all, err := r.Processes(r.T.Context(), client.ProcessFilter{App: "blog"})
	r.must(err)
	return slices.DeleteFunc(all, func(p api.ProcessInfo) bool { return !p.Ready || p.Kind != api.KindService })
}

func (r shared) processesOfBlog() string {
	var all []string
	for _, p := range r.servicesOfBlog() {
		all = append(all, fmt.Sprint(p.Service, "/", p.ID))
	}
	slices.Sort(all)
	return fmt.Sprint(all)
}

// as runs the CLI with the token of a team.
func (r shared) as(team string, args ...string) (string, error) {
	cmd := r.CLI(r.T.Context(), args...)
	access, err := r.Access(0)
	r.must(err)
	ca := filepath.Join(r.T.TempDir(), "ca.pem")
	r.must(os.WriteFile(ca, []byte(access.CA), 0o600))
	cmd.Env = append(cmd.Env, "SLIPWAY_ADDR="+access.Addr, "SLIPWAY_CA="+ca, "SLIPWAY_TOKEN="+r.secrets[team])
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r shared) deploys(team, app, manifest string) {
	r.T.Helper()
	if out, err := r.as(team, "deploy", r.source(app, manifest), "-a", app); err != nil {
		r.T.Fatalf("deploy %s: %v\n%s", app, err, out)
	}
}

func (r shared) refuses(manifest, why string) {
	r.T.Helper()
	if out, err := r.as("red", "deploy", r.source("shop", manifest), "-a", "shop"); err == nil || !strings.Contains(out, why) {
		r.T.Errorf("%v, want %q:\n%s", err, why, out)
	}
}

func (r shared) network() {
	r.reaches("feed", "blog", hello)
	r.reaches("shop", "blog", refused)
	r.reaches("wiki", "blog", refused)
	r.reaches("shop", "wiki", refused)
	r.gets("shop", "--header 'Host: web.blog."+rig.Domain+"' http://"+r.Nodes()[0].Host.Addr().String()+"/", forbidden)
	r.mentions(r.Must("why", "-a", "shop"), "not in the same team")
	r.deploys("blue", "feed", "services:\n  web:"+serves+"    allow: [shop]\n")
	r.reaches("shop", "feed", hello)
	r.Must("network", "close", "feed", "--outgoing")
	r.reaches("feed", "blog", refused)
	if out, err := r.as("red", "apps"); err != nil || !strings.Contains(out, "shop") || strings.Contains(out, "blog") {
		r.T.Errorf("red sees: %v\n%s", err, out)
	}
}

func (r shared) priority() {
	large := "services:\n  web:" + strings.Replace(serves, "cpu: 20", "cpu: 900", 1)
	r.refuses("services:\n  web:"+serves+"    priority: 100\n", "the quota of team red allows 50")
	r.refuses(large, "the quota of team red for cpu is 0.5")
	r.refuses(large+"    priority: 100\n", "the quota of team red")
}

// series has four copies on one node, which name more series than the node could keep.
func (r shared) series() {
	r.deploys("red", "churn", "services:\n  web:"+strings.NewReplacer("exec httpd -f",
		`(while sleep 3; do seq 990 | sed "s/.*/calls{id=\"&-$(date +%s)\"} 1/" >/tmp/m; mv /tmp/m /tmp/w/metrics; done) & exec httpd -f`,
		"count: 2", "count: 4", "distinct_hosts", "node.name = "+r.Nodes()[1].Name()).Replace(serves)+
		"    metrics: {path: /metrics}\n")
	r.Await("25 scrapes of 990 series", 5*time.Minute, func() (string, bool) {
		time.Sleep(5 * time.Second) // polls: a scrape comes every 15 seconds
		out := r.Must("metrics", "--query", "sum by (app) (sum_over_time(up[1h])) >= 25", "--json", "-a", "churn")
		return out, strings.Contains(out, `"churn"`)
	})
	r.says("metrics --query count(calls) -a churn", "series of app churn are missing")
	r.deploys("blue", "feed", "services:\n  web:"+serves+"    metrics: {path: /metrics}\n")
	for _, p := range r.copies("feed") {
		r.says("metrics --query jobs --json -a feed", string(p.ID))
	}
	if out := r.Must("metrics", "--query", "jobs", "-a", "feed"); strings.Contains(out, "missing") {
		r.T.Errorf("feed is warned:\n%s", out)
	}
	r.must(r.DeleteApp(r.T.Context(), "churn"))
}

func (r shared) builds() {
	r.Must("teams", "set", "red", "--memory", "none")
	dir := r.source("slow", "services:\n  web:\n    build: .\n")
	r.Must("apps", "create", "slow", "--team", "red")
	r.must(os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte("FROM busybox\nRUN sleep 900\n"), 0o644))
	for range 9 {
		cmd := r.CLI(r.T.Context(), "build", dir, "-a", "slow", "--no-cache")
		r.must(cmd.Start())
		defer func() { cmd.Process.Kill(); cmd.Wait() }()
	}
	r.Await("nine builds", 2*time.Minute, func() (string, bool) {
		all, err := r.Builds(r.T.Context(), "slow")
		return fmt.Sprint(len(all), err), len(all) == 9
	})
	r.says("why -a slow", "keeping a slot for others")
	r.deploys("blue", "feed", "services:\n  web:"+serves)
	all, err := r.Builds(r.T.Context(), "slow")
	r.must(err)
	for _, b := range all {
		if b.Status.Ended() {
			r.T.Errorf("build %s has made room by ending: %s", b.ID, b.Failure)
		}
	}
	r.must(r.DeleteApp(r.T.Context(), "slow"))
}

// disk fills a volume on the node that has 2 GiB, slowly and without end.
func (r shared) disk() {
	small := r.Nodes()[0].Name()
	r.deploys("red", "hog", `services:
  web:
    image: busybox
    command: sh -c 'while sleep 1; do test -e /data/go && head -c 8000000 /dev/zero >>/data/more; done'
    scale: {cpu: 20, memory: 64}
    volumes: [/data]
    constraints: [node.name = `+small+`]
    termination: {grace: 1}
`)
	all, err := r.Processes(r.T.Context(), client.ProcessFilter{App: "hog"})
	r.must(err)
	r.run(all[0], "fallocate -l $(df -k /data | awk 'END {printf \"%d\", $(NF-2)*0.86}')K /data/large; touch /data/go")
	r.Await("the end of hog", 3*time.Minute, func() (string, bool) {
		out, _ := r.Slipway("why", "web", "-a", "hog")
		return out, strings.Count(out, "an app of team red may keep") > 1 // it was stopped, and does not start again
	})
	for _, p := range r.copies("blog") {
		if got := r.run(p, fmt.Sprintf("head -c %d /dev/zero >/tmp/file && echo written; rm /tmp/file", 20*api.MiB)); got != "written\n" {
			r.T.Errorf("blog on %s: %s", p.Node, got)
		}
	}
}
