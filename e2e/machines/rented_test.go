package machines

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// private is a network between the machines, to which this computer has no way.
const private = "192.168.231.0/24"

func (l *lab) says(out string, texts ...string) {
	l.t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			l.t.Errorf("the output lacks %q", text)
		}
	}
}

// TestRentedMachines: ssh reaches them at public addresses, and they reach each other in a private network. A rack is
// planned, installed, made larger without a package, made smaller, uninstalled, and brought back with its data.
func TestRentedMachines(t *testing.T) {
	need.Long(t)
	l := newLab(t, 3)
	a, b, c := l.boxes[0], l.boxes[1], l.boxes[2]
	l.local("ip", "route", "add", "unreachable", private)
	t.Cleanup(func() { l.local("ip", "route", "del", "unreachable", private) })
	for i, one := range l.boxes {
		one.run(fmt.Sprintf("ip addr add 192.168.231.%d/24 dev eth0", 1+i))
	}
	release := filepath.Dir(l.deb("../..", "v0.3.0", l.bin))
	l.write("release-v0.3.0/slipway-darwin-arm64", "the CLI for a Mac")
	l.write("release-v0.3.0/slipway-linux-amd64", "the CLI for Linux")
	l.local("sh", "-c", `cd "$0" && sha256sum slipway* >SHA256SUMS`, release)
	const acme = "https://127.0.0.1:1/directory"
	command := append(install(release, a.root(), b.root()), "--private-network", private, "--dir", "/var/lib/volume/slipway",
		"--email", "ops@example.com", "--acme", acme)

	a.run(`nft 'add table ip t; add chain ip t in { type filter hook input priority 0; }; add rule ip t in tcp dport 7420 drop'`)
	l.fails(command, "gets no answer from its port 7420", "nothing was changed", "--accept api")
	a.run("nft delete table ip t")
	l.says(l.must(append(command, "--dry-run")...), "a server and a node at 192.168.231.1", "its API also listens at "+a.Addr().String(),
		"this computer reaches it at", "the console, open to everybody", "7425/udp")
	if left := a.run("ls /var/cache /etc/slipway /var/lib/slipway 2>/dev/null; true"); left != "/var/cache:" {
		t.Errorf("plans have left %s", left)
	}
	if out := l.must(command...); strings.Contains(out, "certs authority set") {
		t.Error("certificates are still to do")
	}
	l.says(l.must("certs", "authority"), acme, "ops@example.com")
	l.deploy("hello", 2)
	l.offersTheCLI(a)

	add := []string{"nodes", "add", c.root(), "--private-network", private}
	l.says(l.must(append(add, b.root(), "--server")...), "from the rack")
	l.isWhole(3, 3, "dev")
	if others := l.access().Others; !slices.Contains(others, c.Addr().String()+":7420") {
		t.Errorf("the login has %q", others)
	}
	l.answersNoStranger(a, b)
	l.overSessionManager(release)

	l.must("nodes", "drain", "h2")
	l.must("nodes", "remove", "h2", "--clean")
	l.isWhole(2, 2, "dev")
	if left := c.run("ls /var/lib/slipway; pgrep -l slip; ip -o link | grep sl; nft list tables; command -v slipwayd; true"); !regexp.MustCompile(
		`^removed-[0-9-]+$`).MatchString(left) {
		t.Errorf("a clean machine has %s", left)
	}
	l.must(add...)
	l.isWhole(2, 3, "dev")

	uninstall := []string{"rack", "uninstall", a.root(), b.root(), c.root()}
	l.fails(uninstall, "is a server of the rack for "+domain, "add --yes")
	a.run("echo true >/etc/slipway/boot.sh") // as a fix from slipwayd check does
	l.must(append(uninstall, "--yes")...)
	a.run("test -s /etc/slipway/boot.sh")
	if left := a.run("pgrep -l 'slip|testapp'; command -v slipwayd; true"); left != "" {
		t.Errorf("the machine keeps %s", left)
	}
	l.must(append(command, c.root(), "--servers", "1")...)
	l.await("the app", func() (string, bool) {
		body, err := get(t.Context(), rig.HTTP(a.Addr().String()), "https://web.hello."+domain+"/")
		return fmt.Sprint(body, err), err == nil
	})
	l.must(append(uninstall, "--yes", "--delete-data")...)
	for _, one := range l.boxes {
		if left := one.run("find /var/lib /var/cache /etc/ /run -xdev -maxdepth 2 -name '*slipway*' ! -name '*.pid' ! -name '*.notify'"); left != "" {
			t.Errorf("%s keeps %s", one.Name(), left)
		}
	}
}

// offersTheCLI opens an invitation on a Mac.
func (l *lab) offersTheCLI(at *box) {
	pass, err := l.dial().Invite(l.t.Context(), client.NewToken{Name: "anna", Role: "viewer"})
	l.check(err)
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer browser.CloseIdleConnections()
	base := "https://" + at.Addr().String() + ":7421"
	ask := func(method, path, form string) string {
		r, err := http.NewRequest(method, base+path, strings.NewReader(form))
		l.check(err)
		r.Header = http.Header{"User-Agent": {"Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)"}, "Origin": {base},
			"Content-Type": {"application/x-www-form-urlencoded"}}
		resp, err := browser.Do(r)
		l.check(err)
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	const link = "/console/cli/slipway-darwin-arm64/download"
	if ask("GET", link, "") == "the CLI for a Mac" {
		l.t.Error("strangers get the CLI")
	}
	l.says(ask("POST", "/console/sign-in", "code="+url.QueryEscape(pass.Secret)), link, "Download the CLI for macOS",
		"Download for Linux")
	l.says(ask("GET", link, ""), "the CLI for a Mac")
}

// answersNoStranger speaks to Raft and gossip of a server from its private network: as another server, and as a machine
// that is none.
func (l *lab) answersNoStranger(server, from *box) {
	from.run("ip addr add 192.168.231.99/24 dev eth0")
	answers := func(source, port string) (yes bool) {
		l.check(from.Within(func() error {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
			conn, err := dialer.Dial("tcp", "192.168.231.1:"+port)
			if err != nil {
				return err
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(2 * time.Second))
			_, err = conn.Read(make([]byte, 1))
			yes = errors.Is(err, os.ErrDeadlineExceeded) // it waits for the first word
			return nil
		}))
		return yes
	}
	for _, port := range []string{"7422", "7424"} {
		if member, stranger := answers("192.168.231.2", port), answers("192.168.231.99", port); !member || stranger {
			l.t.Errorf("port %s of %s answers a server: %v, and a stranger: %v", port, server.Name(), member, stranger)
		}
	}
}

// awsCLI stands in for the CLI of AWS. An instance is named after the last number of its address.
const awsCLI = `#!/bin/sh
lab=$(dirname "$0")/..
[ ! -e "$lab/denied" ] || { echo 'An error occurred (AccessDeniedException)' >&2; exit 254; }
case $2 in
describe-instances) echo "$*" | sed -n 's/.*slipway:stack,Values=main .*Values=192.168.231.\([0-9]*\)$/i-\1/p' ;;
send-ssh-public-key) for key; do :; done; cat "${key#file://}" >>"$lab/key.pub" ;;
start-session) exec busybox nc "$(cat "$lab/$4")" 22 ;;
esac
`

// overSessionManager reaches all machines without a key of the user, and without a route to them.
func (l *lab) overSessionManager(release string) {
	config, err := os.ReadFile(l.path("ssh_config"))
	l.check(err)
	defer l.write("ssh_config", string(config))
	l.write("ssh_config", "IdentityAgent none\n")
	l.write("path/aws", awsCLI)
	upgrade := []string{"rack", "upgrade", "--package", release, "--no-backup", "--session-manager", "--ssh-user", "admin"}
	for i, b := range l.boxes {
		l.write(fmt.Sprint("i-", 1+i), b.Addr().String())
	}
	l.says(l.must(upgrade...), "h2 runs this version already")
	l.write("denied", "")
	l.fails(upgrade, "AWS opens no session (An error occurred (AccessDeniedException))")
}

// TestPlannedWorkIsNoFailure: the agent and the leader of a machine are stopped for longer than a crash may take. Then
// that machine shuts down under requests, and another one loses its power while its agent is stopped.
func TestPlannedWorkIsNoFailure(t *testing.T) {
	need.Long(t)
	l := newLab(t, 3)
	a, b, c := l.boxes[0], l.boxes[1], l.boxes[2]
	l.must(install(l.deb("../..", "v0.3.0", l.bin), a.root(), b.root(), c.root())...)
	l.deploy("hello", 3)
	load, rack := l.loaded("hello", []*box{b, c}), l.dial()
	processes := func() (ids []api.ProcessID) {
		all, err := rack.Processes(t.Context(), client.ProcessFilter{App: "hello", Service: "web"})
		l.check(err)
		for _, p := range all {
			ids = append(ids, p.ID)
		}
		return ids
	}
	node := func(name string, is func(api.Node) bool) func() (string, bool) {
		return func() (string, bool) {
			info, err := rack.Node(t.Context(), name)
			return fmt.Sprint(info.Node.Status, info.Node.Draining, err), err == nil && is(info.Node)
		}
	}
	before := processes()
	a.run("systemctl stop slipway-agent slipway-server")
	time.Sleep(time.Minute) // the restart is that slow
	a.run("systemctl start slipway-server slipway-agent")
	l.await("the end of the stand-in", func() (string, bool) {
		left := a.run("pgrep -af 'stand-i[n]'; true")
		return left, left == ""
	})
	if now := processes(); !slices.Equal(before, now) || strings.Contains(l.must("events", "--all", "--last", "500"), "node.unreachable") {
		t.Errorf("the copies were %s, and are %s", before, now)
	}
	load.unharmed("a slow restart")

	l.says(a.run("slipwayd drain"), "runs no process")
	if copies := l.copies("hello"); copies["h0"] != 0 || copies["h1"]+copies["h2"] != 3 {
		t.Errorf("after the drain: %v", copies)
	}
	if state, down := node("h0", func(n api.Node) bool { return n.Status == api.NodeDown })(); !down {
		t.Errorf("after the drain: %s", state)
	}
	l.check(a.PowerOff())
	l.check(a.boot())
	l.await("the node", node("h0", func(n api.Node) bool { return n.Eligible() }))
	time.Sleep(5 * time.Second) // for enough requests
	load.unharmed("a reboot")

	a.run("systemctl stop slipway-agent")
	time.Sleep(5 * time.Second) // the stand-in has its session
	l.check(a.PowerOff())
	began := time.Now()
	l.await("the loss", node("h0", func(n api.Node) bool { return n.Status == api.NodeDown }))
	if took := time.Since(began); took > time.Minute {
		t.Errorf("the rack has waited %s for a machine without power", took)
	}
}
