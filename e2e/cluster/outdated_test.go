package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/internal/lease"
)

// TestAnOutdatedAgentKeepsItsContainers upgrades all machines of a rack of 0.5.0 except the node with a singleton.
// That node is refused for longer than a lease lasts, and then upgraded. No process restarts.
func TestAnOutdatedAgentKeepsItsContainers(t *testing.T) {
	need.Long(t)
	present, old := programs.Need(t), programs.Released(t, "0.5.0").Programs(t)
	r := start(t, old, 1, 2)
	r.Must("deploy", r.Source("shop", `services:
  web: {build: ., port: 8000, health: /check, scale: {count: 2, cpu: 50, memory: 32}}
  each: {build: ., port: 8000, health: /check, internal: true, agent: true, scale: {cpu: 50, memory: 32}}
  one: {build: ., port: 8000, health: /check, internal: true, singleton: true, scale: {count: 1, cpu: 50, memory: 32}}
`), "-a", "shop")
	processes := r.copiesOf("shop")
	one := processes[slices.IndexFunc(processes, func(p api.ProcessInfo) bool { return p.Service == "one" })]
	outdated, other := r.Nodes()[0], r.Nodes()[1]
	if outdated.Name() != one.Node {
		outdated, other = other, outdated
	}
	before := r.pidsOf(processes)

	r.Tools = present
	r.refuses("a new client", "the rack runs slipway 0.5.0, and this client needs 0.6.0 or newer", "apps")
	r.Must("rack", "upgrade")
	r.restartWith(other, present)
	r.awaitOutput(other, "the rack's leader is too old for this agent")
	r.restartWith(r.Servers()[0], present)
	sentence := "node " + outdated.Name() + " runs slipway 0.5.0, and this rack needs 0.6.0 or newer"
	r.awaitOutput(outdated, sentence)

	r.deploy("blog", 3)
	time.Sleep(lease.Wait + lease.RenewEvery) // by now, a silent node would have lost its singleton
	for _, command := range [][]string{{"status"}, {"rack", "upgrade"}} {
		out, _ := r.Slipway(command...)
		if out = strings.Join(strings.Fields(out), " "); !strings.Contains(out, sentence) ||
			!strings.Contains(out, api.UpgradeNodeCommand) {
			t.Errorf("slipway %s does not name the node and the command:\n%s", command, out)
		}
	}
	if slices.ContainsFunc(r.copiesOf("blog"), func(p api.ProcessInfo) bool { return p.Node != other.Name() }) {
		t.Errorf("the outdated node got work: %+v", r.copiesOf("blog"))
	}
	if now := r.pidsOf(r.copiesOf("shop")); !slices.Equal(now, before) {
		t.Errorf("while the agent is refused, the pids are %v, and were %v", now, before)
	}

	r.restartWith(outdated, present)
	r.runsVersion(outdated)
	time.Sleep(3 * lease.RenewEvery) // the leader has time to replace something, which it must not do
	if now := r.pidsOf(r.copiesOf("shop")); !slices.Equal(now, before) {
		t.Errorf("after the upgrade, the pids are %v, and were %v", now, before)
	}
	r.Must("exec", string(one.ID), "-a", "shop", "--", "/testapp", "env", "PORT")
}

func (r *rack) restartWith(p *rig.Part, bin string) {
	p.Stop()
	p.Use(bin)
	r.must(p.Start())
}

func (r *rack) awaitOutput(p *rig.Part, text string) {
	r.T.Helper()
	r.Await(text, time.Minute, func() (string, bool) { return p.Output(), strings.Contains(p.Output(), text) })
}

// copiesOf returns the copies of an app's services. It asks the CLI, which may be that of a release.
func (r *rack) copiesOf(app string) (all []api.ProcessInfo) {
	r.must(json.Unmarshal([]byte(r.Must("ps", "-a", app, "--json")), &all))
	return slices.DeleteFunc(all, func(p api.ProcessInfo) bool { return p.Kind != api.KindService })
}

// pidsOf returns the sorted pids of processes, each of which must run exactly once.
func (r *rack) pidsOf(processes []api.ProcessInfo) (pids []int) {
	r.T.Helper()
	for _, p := range processes {
		node := slices.IndexFunc(r.Nodes(), func(n *rig.Part) bool { return n.Name() == p.Node })
		found := r.pidWith(r.Nodes()[node], "testapp", p.ID)
		if len(found) != 1 {
			r.T.Errorf("%s of %s has the pids %v", p.ID, p.Service, found)
		}
		pids = append(pids, found...)
	}
	slices.Sort(pids)
	return pids
}
