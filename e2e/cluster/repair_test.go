package cluster

import (
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api/machine"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/e2e/spoil"
)

// visitsScript serves a page that adds its query to Postgres and to a volume, and counts the different ones in both.
const visitsScript = `mkdir -p /www/cgi-bin; : >/www/check; export -p >/www/env
cat >/www/cgi-bin/visit <<'END'
#!/bin/sh
. /www/env; : >/data/visit$QUERY_STRING; sync /data
printf 'Content-Type: text/plain\r\n\r\n'
echo $(ls /data | wc -l) $(PGCONNECT_TIMEOUT=2 psql "$DATABASE_URL" -qAtc "CREATE TABLE IF NOT EXISTS visits (n int);
	INSERT INTO visits VALUES ($QUERY_STRING); SELECT count(DISTINCT n) FROM visits")
END
chmod +x /www/cgi-bin/visit; exec httpd -f -p 3000 -h /www`

// oneMachine is a server and a node with the directories of the package, and without a join token.
type oneMachine struct {
	*rack
	data   string
	addr   netip.Addr
	visits int
}

func startOneMachine(t *testing.T, serverFlags ...string) *oneMachine {
	data, err := os.MkdirTemp("", "slw")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(data) })
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Together: true, Data: []string{data + "/server", data},
		Prepare: func(*rig.Rack) []string { return serverFlags }})}
	r.must(os.WriteFile(r.File("join-agent.token"), nil, 0o600))
	m := &oneMachine{rack: r, data: data, addr: r.Nodes()[0].Host.Addr()}
	m.deployVisits()
	return m
}

func (m *oneMachine) deployVisits() {
	m.ledger(notes+"    resources: [database]\n", map[string]string{"notes.sh": visitsScript})
	m.serves("the first deployment")
}

// serves waits until the app answers, with all earlier visits in its database and its volume.
func (m *oneMachine) serves(after string) {
	m.T.Helper()
	m.visits++
	began, c := time.Now(), rig.HTTP(m.addr.String())
	defer c.CloseIdleConnections()
	url := fmt.Sprintf("https://notes.%s.%s:%d/cgi-bin/visit?%d", ledgerApp, rig.Domain, m.HTTPS, m.visits)
	m.Await("the app after "+after, 45*time.Second, func() (string, bool) {
		m.atMostOnePostgres()
		resp, err := c.Get(url)
		if err != nil {
			return err.Error(), false
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body)
		return fmt.Sprintf("%s %.200q", resp.Status, page), string(page) == fmt.Sprintln(m.visits, m.visits)
	})
	m.T.Logf("the app answers %s after %s", time.Since(began).Round(time.Second), after)
}

// atMostOnePostgres counts the containers with a process whose working directory is the database's data.
func (m *oneMachine) atMostOnePostgres() {
	m.T.Helper()
	volume := m.data + "/node/volumes/" + ledgerApp + "/resource-database/*/"
	versions, _ := filepath.Glob(volume + "PG_VERSION")
	deeper, _ := filepath.Glob(volume + "*/PG_VERSION")
	version, err := os.Stat(strings.Join(append(versions, deeper...), " "))
	m.must(err)
	processes, _ := filepath.Glob("/proc/[0-9]*")
	containers := map[string]bool{}
	for _, p := range processes {
		if its, err := os.Stat(p + "/cwd/PG_VERSION"); err == nil && os.SameFile(its, version) {
			if namespace, err := os.Readlink(p + "/ns/pid"); err == nil {
				containers[namespace] = true
			}
		}
	}
	if len(containers) > 1 {
		m.T.Fatalf("Postgres runs in %v", containers)
	}
}

// reboot cuts the power, and calls meanwhile before the programs start again.
func (m *oneMachine) reboot(meanwhile func()) {
	m.T.Helper()
	m.Servers()[0].Kill()
	m.must(m.Nodes()[0].PowerOff())
	m.must(m.Nodes()[0].Host.PowerOn())
	meanwhile()
	for _, p := range m.Parts() {
		m.must(p.Start())
	}
}

func (m *oneMachine) setAddress(addr netip.Addr) {
	m.T.Helper()
	script := fmt.Sprintf("ip addr flush dev eth0 && ip addr add %s/24 dev eth0", addr)
	m.must(m.Nodes()[0].Command(m.T.Context(), "sh", "-c", script).Run())
	m.addr = addr
}

func (m *oneMachine) redeploys() {
	m.T.Helper()
	source := filepath.Join(m.Dir, "src", ledgerApp)
	m.must(os.WriteFile(filepath.Join(source, "version.sh"), fmt.Append(nil, m.visits), 0o644))
	m.Must("deploy", source, "-a", ledgerApp)
	m.serves("a deployment")
}

const allEvents = "events --all --last 1000"

func TestOneMachineGetsANewAddress(t *testing.T) {
	need.Long(t)
	m := startOneMachine(t)
	access, err := m.Access(0)
	m.must(err)
	m.reboot(func() { m.setAddress(m.addr.Next()) })
	m.serves("a reboot with a new address")
	m.setAddress(m.addr.Next())
	m.serves("a new address without a reboot")
	m.Must("login", m.addr.String()+":7420", "--ca", m.File("trust.pem"), "--name", "moved", "--token", access.Token)
	m.says(allEvents, "to "+m.addr.String()+":7420")
	m.redeploys()
}

func TestOneMachineOutlastsItsCertificates(t *testing.T) {
	need.Long(t)
	m := startOneMachine(t)
	node, id := m.Nodes()[0], m.theNode().ID
	expire := func() {
		for _, p := range m.Parts() {
			identity, err := machine.Open(filepath.Join(p.Data, "machine"))
			m.must(err)
			_, until := identity.Life()
			time.Sleep(time.Until(until) + time.Second) // until it has expired
		}
	}
	m.Servers()[0].AddFlags("--certificate-life", "20s")
	m.reboot(func() {
		for _, p := range m.Parts() {
			m.must(os.RemoveAll(filepath.Join(p.Data, "machine")))
		}
	})
	m.serves("the loss of both certificates")
	m.reboot(expire)
	m.serves("their expiry")
	m.says(allEvents, "certificate was only valid")

	node.Kill()
	m.Await("the removal", time.Minute, func() (string, bool) {
		err := m.RemoveNode(t.Context(), string(id))
		return fmt.Sprint(err), err == nil
	})
	m.newJoinToken("agent")
	logged := len(node.Output())
	m.reboot(expire)
	m.logs(node, logged, "was removed from the rack")
	if out := m.Must("nodes"); strings.Contains(out, string(id)) || strings.Contains(out, "ready") {
		t.Errorf("the removed node is back:\n%s", out)
	}
}

// notRebuilt matches the data that has no other source on one machine, and the files inside of image layers.
var notRebuilt = regexp.MustCompile(`^(node/volumes|server/(raft|registry|sources|vault|keyring.json))$|` +
	`(overlayfs/snapshots/\d+|snapshots/snapshots|\.damaged)$`)

// spoilAll damages every other file, so that a new kind of file is covered without a change here. One of the three
// files with the node's ID must survive.
func (m *oneMachine) spoilAll(way spoil.Way) {
	var names []string
	m.must(fs.WalkDir(os.DirFS(m.data), ".", func(name string, e fs.DirEntry, err error) error {
		switch spared := notRebuilt.MatchString(name) || name == "node/id"; {
		case err != nil:
			return err
		case spared && e.IsDir():
			return fs.SkipDir
		case !spared && e.Type().IsRegular():
			way.File(m.T, filepath.Join(m.data, name))
			names = append(names, name)
		}
		return nil
	}))
	m.T.Logf("%s: %d files", way, len(names))
}

func TestOneMachineRebuildsItsFiles(t *testing.T) {
	need.Long(t)
	m := startOneMachine(t)
	m.reboot(func() {})
	m.serves("a power cut")
	if out := m.Must(strings.Fields(allEvents)...); strings.Contains(out, "repaired") || strings.Contains(out, "unowned") {
		t.Errorf("a power cut was taken for damage:\n%s", out)
	}
	for _, way := range spoil.Ways {
		m.reboot(func() {
			m.spoilAll(way)
			m.must(os.RemoveAll(m.data + "/build/unsynced")) // with it, the cache would be discarded unchecked
		})
		m.serves("all files were " + string(way))
		m.redeploys()
	}
	m.says(allEvents, "server.repaired", "new agent.db", "containerd starts anew", "build cache was discarded")
}

// TestOneMachineRepairsBesideItsContainers: slipwayd dev loses its databases while Postgres keeps running.
func TestOneMachineRepairsBesideItsContainers(t *testing.T) {
	need.Long(t)
	r := &rack{rig.Start(t, rig.Config{Place: rig.InOneProcess, Flags: []string{"--domain", rig.Domain}})}
	dev := r.Nodes()[0]
	m := &oneMachine{rack: r, data: dev.Data, addr: netip.MustParseAddr("127.0.0.1")}
	m.deployVisits()

	dev.Kill()
	for _, file := range []string{"node/agent.db", "machine/machine.pem", "server/join-agent.token"} {
		spoil.Truncated.File(t, filepath.Join(m.data, file))
	}
	m.must(dev.Start())
	m.says(allEvents, "agent.db is damaged", "new agent.db")
	m.serves("agent.db was truncated")

	// containerd crashes when it next reads the file.
	spoil.Truncated.File(t, m.data+"/containerd/io.containerd.metadata.v1.bolt/meta.db")
	m.says(allEvents, "containerd starts anew")
	m.serves("meta.db was truncated")
}

// TestOneMachineRecoversItsLog types the command that the server names. An app that the journal has lost is reported by
// its volume, and gets it back.
func TestOneMachineRecoversItsLog(t *testing.T) {
	need.Long(t)
	m := startOneMachine(t)
	server := m.Servers()[0]
	recoverFrom := func(way spoil.Way, file string) {
		server.Kill()
		way.File(t, filepath.Join(server.Data, "raft", file))
		logged := len(server.Output())
		m.must(server.Start())
		m.logs(server, logged, "slipwayd recover")
		server.Kill()
		words := strings.Fields(regexp.MustCompile(`slipwayd recover.*`).FindString(server.Output()[logged:]))
		if out, err := exec.Command(filepath.Join(server.Bin(), words[0]), words[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", words, err, out)
		}
		m.must(server.Start())
		m.Settle()
		m.serves("the recovery of " + file)
	}
	recoverFrom(spoil.Truncated, "raft.db")
	m.notes()
	recoverFrom(spoil.Emptied, "raft.db.0")
	m.says("status", "belong to no app", "directory: notes/web")
	m.Must("deploy", filepath.Join(m.Dir, "src", "notes"), "-a", "notes")
	m.hasNote()
	if out, _ := m.Slipway("status"); strings.Contains(out, "belong to no app") {
		t.Errorf("the volume has an owner again:\n%s", out)
	}
	m.serves("the lost app is back")
}
