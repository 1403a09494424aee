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
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// calledApp has an internal service, a worker with a port that it does not declare, and two caches.
const calledApp = `resources:
  cache: {type: memcached, image: memcached, options: {cpu: 20, mem: 64}}
  sessions: {type: memcached, image: memcached, options: {cpu: 20, mem: 64}}
services:
  api:
    image: busybox
    command: sh -c 'mkdir /tmp/w; echo hello >/tmp/w/index.html; exec httpd -f -p 8000 -h /tmp/w'
    port: 8000
    internal: true
    health: {path: /, interval: 1}
    scale: {count: 1, cpu: 20, memory: 32}
  worker:
    image: busybox
    command: sh -c 'mkdir /tmp/w; echo hello >/tmp/w/index.html; exec httpd -f -p 9000 -h /tmp/w'
    scale: {count: 1, cpu: 20, memory: 32}
    termination: {grace: 1}
`

// callingApp returns an app with a copy on each node that runs a script.
func callingApp(script string) string {
	return `services:
  web:
    image: busybox
    command: [sh, -c, '` + script + `']
    scale: {count: 2, cpu: 20, memory: 32}
    constraints: [distinct_hosts]
    deployment: {minimum: 50, maximum: 100}
    termination: {grace: 1}
`
}

// TestUpgradeKeepsCallsBetweenApps: in version 0.6.0, apps call each other without a declaration. No call fails while
// the machines are upgraded, when the upgrade is finished, or in a later deployment. Other apps are refused afterwards.
func TestUpgradeKeepsCallsBetweenApps(t *testing.T) {
	need.Long(t)
	present, released := programs.Need(t), programs.Released(t, "0.6.0").Programs(t)
	r := &isolated{rack: &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 2, Bin: released})}}
	r.BaseImages("busybox", "memcached")
	r.put("ledger", calledApp)
	// The callers have addresses instead of names, so that only their traffic can tell the rack what they call.
	at := func(service string) string { return r.addressOf("ledger", service) }
	callAPI := "timeout 20 wget -qO- http://" + at("api") + ":8000/ | grep -q hello"
	callWorker := "timeout 20 wget -qO- http://" + at("worker") + ":9000/ | grep -q hello"
	callCache := `printf "version\r\nquit\r\n" | timeout 20 nc ` + at("resource-cache") + " 11211 | grep -q VERSION"
	steadily := func(call string) string {
		return "while sleep 0.2; do " + call + " && echo VERSION || echo failed; done"
	}
	callers := map[string]string{
		"orders": steadily(callAPI + " && " + callWorker + " && " + callCache),
		"shop":   steadily(callAPI),
		"reports": `while sleep 0.2; do printf "version\r\n"; done | nc ` + at("resource-sessions") +
			" 11211; echo failed; exec sleep 9999",
	}
	for app, script := range callers {
		r.put(app, callingApp(script))
	}
	r.put("wiki", callingApp("exec sleep 9999"))
	unharmed := func(after string) {
		for app := range callers {
			r.callsGoOn(app, after)
		}
	}
	unharmed("the start")

	for _, p := range r.Parts() {
		p.Stop()
		if slices.Contains(r.Nodes(), p) {
			r.forgetCalls(p)
		}
		p.Use(present)
		r.Launch()
		r.runsVersion(p)
	}
	r.Tools = present
	unharmed("the upgrade")
	r.finish(state.FormatNewest)
	unharmed("the end of the upgrade")
	n, err := r.Network(t.Context(), "")
	const want = "[{ledger worker [orders] [] 0 } {ledger resource-cache [orders] [] 0 } " +
		"{ledger resource-sessions [reports] [] 0 }]"
	if got := fmt.Sprint(n.Allowances); got != want || err != nil {
		t.Errorf("the allowances are %s, %v; want %s", got, err, want)
	}
	t.Log(r.Must("apps", "network"))
	r.put("ledger", calledApp+"  more: {image: busybox, command: sleep 9999, scale: {cpu: 20, memory: 32}}\n")
	unharmed("a later deployment")

	r.gets("wiki", "http://"+at("api")+":8000/", hello)
	for _, app := range []string{"wiki", "shop"} {
		r.gets(app, "http://"+at("worker")+":9000/", refused)
		r.gets(app, "http://"+at("resource-cache")+":11211/", refused)
	}
	r.Await("the refusals in the status", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("status", "-a", "wiki")
		return out, strings.Contains(out, "`allow: [orders, wiki]` under services.worker in the manifest of ledger")
	})
	unharmed("the refusals")
	r.Must("restart", "worker", "-a", "ledger")
	r.gets("orders", "http://"+at("worker")+":9000/", hello)
}

func (r *isolated) addressOf(app api.AppName, service string) string {
	all, err := r.Processes(r.T.Context(), client.ProcessFilter{App: app, Service: api.ServiceName(service)})
	r.must(err)
	ready := slices.IndexFunc(all, func(p api.ProcessInfo) bool { return p.Ready })
	if ready < 0 {
		r.T.Fatalf("%s of %s is not ready: %+v", service, app, all)
	}
	return all[ready].Addr
}

// callsGoOn waits until each copy of a calling app has got more answers, and checks that it has logged no failure.
func (r *isolated) callsGoOn(app, after string) {
	r.T.Helper()
	for _, p := range r.copies(app) {
		log := func() string {
			return r.Must("logs", "--no-follow", "--process", string(p.ID), "--last", "9999", "-a", app)
		}
		before := strings.Count(log(), "VERSION")
		r.Await("more answers for "+app, time.Minute, func() (string, bool) {
			out := log()
			if strings.Contains(out, "failed") {
				r.T.Fatalf("after %s, a call of %s on %s has failed:\n%s", after, app, p.Node, out)
			}
			return out, strings.Count(out, "VERSION") > before+2
		})
	}
}

// forgetCalls erases what a stopped node has counted, so that its open connections are older than its records.
func (r *isolated) forgetCalls(node *rig.Part) {
	r.must(node.Host.Command(r.T.Context(), "sh", "-ec",
		`nft flush set ip $(nft list tables ip | grep -o 'slipway_.*_allow') passed`).Run())
	r.must(os.RemoveAll(filepath.Join(node.Data, "node", "calls.json")))
}
