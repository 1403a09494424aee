package machines

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// says fails the test unless an error has a text; "" stands for no error.
func says(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v, want %q", what, err, want)
	}
}

// rackOf makes a rack of words. Each is a machine: L is the leader, V a voter, X a voter that is silent, J a server that
// is joining, and n a node. They are called m0, m1 and so on.
func rackOf(words string) fleet {
	var servers []api.Server
	var nodes []api.Node
	for i, word := range strings.Fields(words) {
		name, addr := fmt.Sprint("m", i), fmt.Sprint("10.0.0.", i)
		if strings.HasSuffix(word, "n") {
			nodes = append(nodes, api.Node{ID: api.NodeID("n" + name), Name: name, Addr: addr, Status: api.NodeReady,
				Version: "0.2.0", Labels: map[string]string{}})
		}
		if word != "n" {
			s := api.Server{ID: "s" + name, Name: name, Addr: addr + ":7420", Status: "alive", Voter: word[0] != 'J',
				Leader: word[0] == 'L', Version: "0.2.0"}
			if word[0] == 'X' {
				s.Status = "silent"
			}
			servers = append(servers, s)
		}
	}
	return group(servers, nodes)
}

func TestNoStopLosesTheMajority(t *testing.T) {
	for words, refused := range map[string]string{
		"Ln": "", "L V": "", "L X": "m0", "Ln V Vn n": "", "L V X n": "m0 m1", "L V J": "", "L V V X": "m0 m1 m2",
		"L V V V X": "", "L V V X X": "m0 m1 m2", "L V X J": "m0 m1",
	} {
		all, got := rackOf(words), []string(nil)
		for _, m := range all {
			if err := all.mayStop(m); err != nil {
				got = append(got, m.name())
				says(t, words, err, "slipway rack servers remove m")
			}
		}
		if strings.Join(got, " ") != refused {
			t.Errorf("%s: %q may not stop, want %q", words, got, refused)
		}
	}
}

func TestOrder(t *testing.T) {
	order := func(all fleet) (names []string) {
		for {
			m, ok := all.nextReboot(func(m member) bool { return !slices.Contains(names, m.name()) })
			if !ok {
				return names
			}
			names = append(names, m.name())
		}
	}
	for words, want := range map[string]string{"n Ln V Vn": "m2 m3 m1 m0", "L V X": "m2 m1 m0", "Ln n": "m0 m1"} {
		if got := strings.Join(order(rackOf(words)), " "); got != want {
			t.Errorf("%s: %s, want %s", words, got, want)
		}
	}
	all := rackOf("L Vn Vn n")
	due := map[string]parcel{"nm1": {to: &facts{version: "old"}}, "nm2": {to: &facts{version: "new"}}}
	if m, _ := all.nextUpgrade(due, "new"); m.name() != "m2" {
		t.Errorf("%s is upgraded while another machine may be restarting", m.name())
	}
	all[3].node.Labels["reboot"] = mark{task: "t", boot: "b"}.String()
	all[2].node.Labels["reboot.sm0"] = mark{task: "t", boot: "b"}.String()
	if got := strings.Join(order(all), " "); got != "m0 m3 m1 m2" {
		t.Errorf("what was begun does not come first: %s", got)
	}
}

func TestMarks(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, k := range []mark{{"t", "b", false, now}, {"t", "b", true, now}, {"t", "", false, now}} {
		if got := parseMark(k.String()); got != k {
			t.Errorf("%s reads as %+v", k, got)
		}
		if !k.counts("t", now.Add(time.Hour)) || k.counts("other", now) || k.counts("t", now.Add(25*time.Hour)) {
			t.Errorf("%s counts for the wrong rounds", k)
		}
	}
	if k := parseMark("sundays"); k != (mark{}) || k.counts(taskOf(""), now) {
		t.Errorf("a label of the user reads as %+v", k)
	}
}

func TestGroup(t *testing.T) {
	all := group([]api.Server{{ID: "s1", Name: "a", Addr: "10.0.0.1:7420"}, {ID: "s2", Name: "debian", Addr: "10.0.0.2:7420"}},
		[]api.Node{{ID: "n1", Name: "a", Addr: "10.1.0.1"}, {ID: "n3", Name: "debian", Addr: "10.0.0.3"}, {ID: "n4", Name: "debian", Addr: "10.0.0.4"}})
	if len(all) != 4 || all[0].server == nil || all[0].node == nil {
		t.Errorf("%+v", all)
	}
	_, err := all.find("debian")
	says(t, "a name of three", err, "use the ID: n3, n4, s2")
}

func TestHosts(t *testing.T) {
	for text, ok := range map[string]bool{
		"root@a.example.com": true, "lima-one": true, "ssh://me@a:2222": true, "root@2001:db8::1": true, "ssh://[::1]:22": true,
		"-oProxyCommand=x": false, "-x@a": false, "a@-x": false, "a b": false, "a;b": false, "a:22": false, "": false, "$(id)": false,
	} {
		if _, err := parseHost(text); (err == nil) != ok {
			t.Errorf("%q: %v", text, err)
		}
	}
	all := rackOf("L n n n")
	all[1].node.Labels["ssh"] = "ssh://ann@one:2222"
	got, err := Reach{User: "bob", Hosts: []string{"m2=eve@two"}, Skip: []string{"nm3"}}.hosts(all)
	if want := "map[nm1:ssh://bob@one:2222 nm2:eve@two sm0:bob@10.0.0.0]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("%v, %v", got, err)
	}
	all[3].node.Addr = "a -oX" // its agent says so
	_, err = Reach{}.hosts(all)
	says(t, "an address that is none", err, "machine m3")
}

func TestVersions(t *testing.T) {
	all := rackOf("Ln")
	for version, want := range map[string]string{
		"v0.3.0-12-gabc": "", "0.2.1": "", "dev": "", "v0.1.9": "newer than the package", "v0.4.0": "first upgrade to 0.3",
		"v0.2.0-20270101120000.7.gabc": "newer than the package", "v0.2.0+20270101120000.7.gabc": "",
	} {
		says(t, version, all.checkVersion(version), want)
	}
	m := all[0]
	if m.awaitsUpgrade("0.2.0") || !m.awaitsUpgrade("0.3.0") {
		t.Error("the wrong machines are upgraded")
	}
	if m.node.Problem = "no"; !m.awaitsUpgrade("0.2.0") {
		t.Error("a machine that has the version and does not work counts as upgraded")
	}
}

func authority(name string) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(name)}))
}

func TestMachinesThatDoNotFit(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct{ lines, want string }{
		{"@system Linux\n@systemd yes\n@time 1800000020\nWelcome!\n", ""},
		{"@system Linux\n@systemd yes\n@time 1800000105\n", "root@a: its clock is 1m40s ahead of"},
		{"@system Linux\n@systemd yes\n@time 1799996400\n", "1h0m0s behind"},
		{"@system Darwin\n", "root@a runs Darwin"},
		{"@system Linux\n", "does not run systemd"},
	} {
		f := parseFacts("root@a", parseAnswer(c.lines), now, now.Add(5*time.Second))
		says(t, c.lines, checkFit(&f, ""), c.want)
	}
	f := facts{host: "root@a", system: "Linux", systemd: true, trust: authority("ours")}
	f.node.ID = "n1"
	says(t, "its own rack", checkFit(&f, authority("old")+authority("ours")), "")
	says(t, "another rack", checkFit(&f, authority("theirs")), "root@a belongs to another rack")
	says(t, "a node as the first", checkFirst(&f, "a.test"), "belongs to another rack")
	f.server.ID, f.server.settings = "s1", "FLAGS=--rack main --domain a.test --http 80"
	says(t, "the same rack again", checkFirst(&f, "a.test"), "")
	says(t, "another domain", checkFirst(&f, "b.test"), "with the domain a.test")
	says(t, "the wrong machine", checkSame(rackOf("Ln")[0], &f), "is not the machine m0")
	f.node.ID, f.server.active = "nm0", true
	says(t, "a server that would stop unseen", checkSame(rackOf("n")[0], &f), "runs a server and an agent")
}

func TestAddresses(t *testing.T) {
	const lines = "@connection 192.0.2.9 5 %s 22\n@route 10.0.0.1 dev eth1 src 10.0.0.2 uid 0\n@address 172.16.0.2\n"
	for _, c := range []struct {
		reached, network string
		first            bool
		want             string
	}{
		{"203.0.113.2", "", true, "203.0.113.2"}, {"203.0.113.2", "", false, "10.0.0.2"},
		{"127.0.0.1", "", true, "10.0.0.2"}, {"2001:db8::2", "", true, "10.0.0.2"},
		{"100.64.1.2", "", true, "100.64.1.2"}, {"203.0.113.2", "172.16.0.0/24", true, "172.16.0.2"},
		{"203.0.113.2", "192.168.0.0/24", true, "invalid IP"},
	} {
		f := parseFacts("a", parseAnswer(fmt.Sprintf(lines, c.reached)), time.Time{}, time.Time{})
		network, _ := netip.ParsePrefix(c.network)
		addr, err := address(&f, network, c.first)
		if addr.String() != c.want || (err == nil) != addr.IsValid() {
			t.Errorf("%+v: %s, %v", c, addr, err)
		}
	}
	n := newcomer{facts: &facts{host: "a", boot: "1"}, addr: netip.MustParseAddr("10.0.0.0")}
	says(t, "one address", checkDistinct([]newcomer{n, {facts: &facts{host: "b"}, addr: n.addr}}, nil), "both have the address")
	says(t, "the address of a node", checkDistinct([]newcomer{n}, rackOf("n")), "slipway nodes remove nm0")
}

func TestFlags(t *testing.T) {
	for c, want := range map[[2]int]int{{1, 0}: 1, {2, 0}: 1, {3, 0}: 3, {9, 0}: 3, {5, 5}: 5, {2, 3}: 0, {4, 2}: 0} {
		if got, err := serverCount(c[0], c[1]); got != want || (err != nil) != (want == 0) {
			t.Errorf("%v: %d, %v", c, got, err)
		}
	}
	for text, want := range map[string]string{"Apps.Example.com.": "apps.example.com", "": "", "*.a.test": "", "a b": "", "a..b": "", "http://a": ""} {
		if got, err := parseDomain(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestALoginKeepsThoseOfOtherRacks(t *testing.T) {
	known := map[string]client.Context{}
	for _, c := range [][2]string{{"a", "main"}, {"b", "a.test"}, {"c", "a.test-2"}, {"b", "a.test"}} {
		name := loginName(known, authority(c[0]), "main", "a.test")
		if known[name] = (client.Context{CA: authority(c[0])}); name != c[1] {
			t.Errorf("rack %s is called %s, want %s", c[0], name, c[1])
		}
	}
}

func TestReports(t *testing.T) {
	warnings, err := judgeReport(&facts{host: "a"}, `{"ready": false, "findings": [{"check": "clock", "status": "warning", "message": "off"},
		{"check": "port", "object": "tcp/80", "status": "failed", "message": "in use by nginx", "fix": "stop it"}]}`, []string{"sync"})
	says(t, "a failed check", err, "a is not ready. Fix the following on that machine, and run the command again:\n  port tcp/80: in use by nginx; fix: stop it")
	all := []newcomer{{facts: &facts{host: "a"}}, {facts: &facts{host: "b"}}}
	said := map[string]bool{}
	if got := mergeWarnings(all, [][]string{warnings, {"clock: far off"}}, said); !slices.Equal(got, []string{"a and 1 more: clock: off"}) {
		t.Errorf("%q", got)
	}
	if got := mergeWarnings(all, [][]string{nil, {"clock: off", "mtu: low"}}, said); !slices.Equal(got, []string{"b: mtu: low"}) {
		t.Errorf("later checks: %q", got)
	}
	const overlap = `{"findings": [{"check": "network", "status": "failed", "message": "overlaps"}]}`
	f := &facts{host: "a"}
	_, err = judgeReport(f, overlap, nil)
	says(t, "a network that is in use", err, "overlaps")
	says(t, "the way around it", err, "add: --accept network")
	if warnings, err := judgeReport(f, overlap, []string{"network"}); err != nil || len(warnings) != 1 {
		t.Errorf("an accepted check: %q, %v", warnings, err)
	}
	f.node.ID = "n1"
	_, err = judgeReport(f, overlap, nil)
	says(t, "the routes of a node", err, "")
	_, err = judgeReport(f, "", nil)
	says(t, "no report", err, "gives no report")
}

func TestPackages(t *testing.T) {
	release := []string{"slipway_1_amd64.deb", "slipway_1_arm64.deb", "slipway_1_linux_amd64.tar.gz", "slipway_1_linux_arm64.tar.gz"}
	for _, c := range []struct {
		paths     []string
		arch      string
		apt       bool
		want, err string
	}{
		{release, "arm64", true, release[1], ""}, {release, "amd64", false, release[2], ""}, {release[2:], "amd64", true, release[2], ""},
		{[]string{"new.deb"}, "arm64", true, "new.deb", ""}, {release, "riscv64", true, "", "a has the architecture riscv64"},
		{release[:1], "arm64", true, "", "has the architecture arm64"}, {release[:2], "amd64", false, "", "has no apt"},
		{[]string{release[0], "slipway_2_amd64.deb"}, "amd64", true, "", "several packages"},
	} {
		got, err := choosePackage(c.paths, &facts{host: "a", arch: c.arch, apt: c.apt})
		if says(t, fmt.Sprint(c), err, c.err); got != c.want {
			t.Errorf("%v: %s", c, got)
		}
	}
	dir := t.TempDir()
	_, err := findPackages(dir)
	says(t, "an empty directory", err, "make release")
	const empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	for content, want := range map[string]string{"": "", "changed": "damaged"} {
		path := filepath.Join(dir, release[0])
		err := cmp.Or(os.WriteFile(path, []byte(content), 0o644), os.WriteFile(filepath.Join(dir, sumsFile), []byte(empty+" *"+release[0]+"\n"), 0o644))
		if err == nil {
			_, err = readPackage(path)
		}
		says(t, content, err, want)
	}
}

func TestWhatADrainWaitsFor(t *testing.T) {
	moves, waits := api.DrainMove{Process: "p1", App: "a", Service: "web", To: "n2"}, api.DrainMove{Process: "p2", App: "a", Service: "big", Wait: "no room"}
	stays := api.DrainMove{Process: "p3", App: "a", Service: "db", Stays: true, Reason: "its volume"}
	for _, c := range []struct {
		plan            api.DrainPlan
		strict, lenient string
	}{
		{api.DrainPlan{}, "", ""},
		{api.DrainPlan{Moves: []api.DrainMove{waits, moves}}, "a/big: no room", "a/web p1 is still there"},
		{api.DrainPlan{Moves: []api.DrainMove{stays}, Volumes: []api.DrainVolume{{Stays: true}}}, "a/db: its volume", ""},
		{api.DrainPlan{Volumes: []api.DrainVolume{{App: "a", Volume: "v1"}}}, "volume v1 of a is still there", "volume v1 of a is still there"},
	} {
		if strict, lenient := leaving(c.plan, false), leaving(c.plan, true); strict != c.strict || lenient != c.lenient {
			t.Errorf("%+v: %q, and with downtime %q", c.plan, strict, lenient)
		}
	}
	one := []api.StandbyInfo{{Status: api.StandbySync}, {Status: api.StandbyCloning}}
	got := shortfalls("a", []api.ServiceInfo{{Name: "web", Count: 2, Ready: 1}, {Name: "fine", Count: 1, Ready: 1}}, []api.ResourceInfo{
		{Name: "far", Status: "elsewhere"}, {Name: "off", Service: "resource-off", Status: "starting"},
		{Name: "thin", Copies: &api.CopiesInfo{Wanted: 3, Safe: true, Standbys: one}}, {Name: "safe", Copies: &api.CopiesInfo{Wanted: 2, Safe: true, Standbys: one}},
	})
	if len(got) != 3 || got["a/web"] == "" || got["a/resource-off"] == "" || got["a/resource-thin"] == "" {
		t.Errorf("%q", got)
	}
}

// TestFailuresOfSSH: the texts are those of OpenSSH 9.2 and sudo 1.9. e2e/machines causes them.
func TestFailuresOfSSH(t *testing.T) {
	for _, c := range []struct {
		exit   int
		stderr string
		code   api.Code
		want   string
	}{
		{255, "ssh: connect to host a port 22: Connection timed out\r\n", api.CodeUnavailable, "does not answer (ssh: connect to host a port 22: Connection timed out); check"},
		{255, "ssh: Could not resolve hostname a: Name or service not known\r\n", api.CodeUnavailable, "check the name"},
		{255, "@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\r\nHost key verification failed.\r\n", api.CodeDenied, "ssh-keygen -R a"},
		{255, "Host key verification failed.\r\n", api.CodeDenied, "accepts no new host key"},
		{255, "me@a: Permission denied (publickey).\r\n", api.CodeDenied, "ssh-copy-id me@a"},
		{255, "Timeout, server a not responding.\r\n", api.CodeUnavailable, `the connection broke in step "send"`},
		{77, "sudo: a password is required\n", api.CodeDenied, "NOPASSWD"},
		{77, "sudo-rs: interactive authentication is required\n", api.CodeDenied, "NOPASSWD"},
		{77, "sh: 1: sudo: not found\n", api.CodeDenied, "(sh: 1: sudo: not found); connect as root"},
		{1, "cat: Permission denied\n", api.CodeInternal, "step \"send\" failed; fix the cause, and run the command again:\ncat: Permission denied"},
	} {
		err := explain("me@a", "a", "send", c.exit, c.stderr)
		if says(t, c.stderr, err, c.want); api.CodeOf(err) != c.code || !strings.HasPrefix(err.Error(), "me@a") {
			t.Errorf("%q: code %s: %v", c.stderr, api.CodeOf(err), err)
		}
	}
}

// The check prints firewall rules for the network that it is given, and these must admit the processes of every node.
func TestTheCheckOfANewMachineGetsTheWholeNetwork(t *testing.T) {
	for reported, want := range map[string]string{
		"172.20.0.0/14": " --http 80 --https 443 --network 172.20.0.0/14",
		"; reboot":      " --http 80 --https 443",
	} {
		if got := checkFlags(api.RackInfo{HTTPPort: 80, HTTPSPort: 443, Network: reported}); got != want {
			t.Errorf("for the network %q, the flags are %q, want %q", reported, got, want)
		}
	}
}
