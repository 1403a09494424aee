package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// must fails the test on an error.
func (r *rack) must(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// notes deploys an app with a volume, and writes a file to it.
func (r *rack) notes() {
	r.T.Helper()
	r.Must("deploy", r.Source("notes", `services:
  web:
    build: .
    port: 8000
    health: {path: /check, interval: 1}
    scale: {count: 1, cpu: 50, memory: 32}
    volumes: [/data]
`), "-a", "notes")
	r.Must("exec", "web", "-a", "notes", "--", "/testapp", "leave", "/data/note", "remember this")
}

// hasNote waits until that app runs and has its file.
func (r *rack) hasNote() {
	r.T.Helper()
	r.says("exec web -a notes -- /testapp read /data/note", "remember this")
}

// logs waits until a program has written a text since some length of its output.
func (r *rack) logs(p *rig.Part, since int, text string) {
	r.T.Helper()
	r.Await(text+" from "+p.Name(), time.Minute, func() (string, bool) {
		out := p.Output()[since:]
		return out[max(0, len(out)-2000):], strings.Contains(out, text)
	})
}

// newJoinToken creates a join token, and gives it to all machines of a role.
func (r *rack) newJoinToken(role string) {
	r.T.Helper()
	token, err := r.CLI(r.T.Context(), "rack", "join-token", role).Output()
	r.must(err)
	r.must(os.WriteFile(r.File("join-"+role+".token"), token, 0o600))
}

// joinAgain does what docs/rack/recover.md says under "Join a node again".
func (r *rack) joinAgain(node *rig.Part) {
	r.T.Helper()
	r.newJoinToken("agent")
	node.Stop()
	r.must(os.RemoveAll(filepath.Join(node.Data, "machine")))
	r.must(node.Start())
}

// theNode returns the only node of the rack.
func (r *rack) theNode() api.Node {
	r.T.Helper()
	nodes, err := r.Client.Nodes(r.T.Context())
	if err != nil || len(nodes) != 1 {
		r.T.Fatalf("the nodes are %+v, %v", nodes, err)
	}
	return nodes[0]
}

// TestMachinesReturnAfterTheirCertificatesHaveExpired: everything is off until no certificate is valid. The servers
// need no help. The node joins again, as the same node and with its volume.
func TestMachinesReturnAfterTheirCertificatesHaveExpired(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := &rack{rig.Start(t, rig.Config{Servers: 3, Nodes: 1,
		Prepare: func(*rig.Rack) []string { return []string{"--certificate-life", "30s"} }})}
	r.notes()
	node, before := r.Nodes()[0], r.theNode()
	var last time.Time
	for _, p := range r.Parts() {
		r.must(p.PowerOff())
		id, err := machine.Open(filepath.Join(p.Data, "machine"))
		r.must(err)
		if _, until := id.Life(); until.After(last) {
			last = until
		}
	}
	time.Sleep(time.Until(last) + time.Second)                   // until all have expired
	r.must(os.WriteFile(r.File("join-agent.token"), nil, 0o600)) // with a token, the node would need no help either
	logged := len(node.Output())
	for _, p := range r.Parts() {
		r.must(p.PowerOn())
	}
	r.logs(node, logged, "and let it join again")
	r.newJoinToken("agent")
	node.Stop()
	r.must(node.Start())
	r.Settle()
	r.hasNote()
	if now := r.theNode(); now.ID != before.ID {
		t.Errorf("node %s has become %s", before.ID, now.ID)
	}
}

// TestACopyOfANodesDisk: a second machine that starts from it is refused, also when the first has failed, until the
// operator does one of the two things that it says. A reboot is not taken for that.
func TestACopyOfANodesDisk(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Spares: 1})}
	r.notes()
	first, second, id := r.Nodes()[0], r.Spares()[0], r.theNode().ID
	events := func() string { return r.Must("events", "--all", "--last", "200") }
	copyDisk := func(from, to *rig.Part) {
		t.Helper()
		r.must(os.RemoveAll(to.Data))
		if out, err := exec.Command("cp", "-a", from.Data, to.Data).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	before := r.only("notes", "")
	r.must(first.PowerOff())
	copyDisk(first, second)
	r.must(first.PowerOn())
	before = r.only("notes", before)
	if all := events(); !strings.Contains(all, "node.rebooted") || strings.Contains(all, "twin") {
		t.Errorf("after a reboot:\n%s", all)
	}

	r.must(second.PowerOn())
	r.logs(second, 0, "has a copy of its data directory")
	r.says("nodes info node1", "spare1 at "+second.Host.Addr().String())
	if now, all := r.only("notes", ""), events(); now != before || strings.Count(all, "node.twin_refused") != 1 || strings.Count(all, "node.rebooted") != 1 {
		t.Errorf("process %s was %s before the second machine came:\n%s", now, before, all)
	}

	r.must(first.PowerOff())
	r.says("nodes", "unreachable")
	r.logs(second, len(second.Output()), "has a copy of its data directory")
	r.must(second.PowerOff())
	r.must(second.PowerOn())
	r.hasNote()
	if n := r.theNode(); n.ID != id || n.Name != second.Name() {
		t.Errorf("the node is %+v", n)
	}

	logged := len(first.Output())
	r.must(first.PowerOn()) // now it is the second one
	r.logs(first, logged, "has a copy of its data directory")
	r.must(first.PowerOff())
	r.must(os.RemoveAll(first.Data))
	r.must(first.PowerOn())
	r.Await("two nodes", time.Minute, func() (string, bool) {
		out := r.Must("nodes")
		return out, strings.Count(out, "ready") == 2
	})
	r.hasNote()
}
