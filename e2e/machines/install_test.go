package machines

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

func install(release string, hosts ...string) []string {
	return slices.Concat([]string{"rack", "install"}, hosts, []string{"--domain", domain, "--package", release})
}

// TestOneCommandToARack: six bare machines become an encrypted rack, and run an app. One is reached through sudo.
func TestOneCommandToARack(t *testing.T) {
	need.Long(t)
	l := newLab(t, 6)
	release := filepath.Dir(l.deb("../..", "v0.3.0", l.bin))
	var hosts []string
	for _, b := range l.boxes {
		hosts = append(hosts, b.root())
	}
	hosts[1] = strings.Replace(hosts[1], "root", "admin", 1)
	out := l.must(append(install(release, hosts...), "--encrypt", "auto")...) // as in a script for an earlier version
	l.isWhole(3, 6, "dev")
	for _, step := range []string{"Checking 6 machines", "Installing it", "Creating the rack on " + hosts[0]} {
		if !strings.Contains(out, step) {
			t.Errorf("no progress of the step %q", step)
		}
	}
	if e, err := l.dial().Encryption(t.Context()); err != nil || e.Status != api.StatusEncrypted {
		t.Errorf("the network is %s: %v", e.Status, err)
	}
	l.deploy("hello", 2)
	for _, b := range l.boxes {
		if record := "*." + domain + ".  A  " + b.Addr().String(); !strings.Contains(out, record) {
			t.Errorf("no record %s", record)
		}
		if _, err := get(t.Context(), rig.HTTP(b.Addr().String()), "https://web.hello."+domain+"/"); err != nil {
			t.Errorf("%s: %v", b.Name(), err)
		}
		if left := b.run("cat /etc/slipway/*.env | grep '^SLIPWAY_START=.'; ls /etc/slipway /var/cache | grep 'token\\|^slipway'; true"); left != "" {
			t.Errorf("%s keeps %s", b.Name(), left)
		}
	}
	if tokens := l.must("tokens", "--all"); strings.Contains(tokens, "join-10.") || len(l.access().Others) != 2 {
		t.Errorf("tokens are left, or the CLI knows only the servers %q", l.access().Others)
	}
	pids := "cat /run/slipway-*.pid"
	before := l.boxes[1].run(pids)
	if again := l.must(install(release, hosts...)...); strings.Contains(again, "Sending") || l.boxes[1].run(pids) != before {
		t.Error("the same command again has changed a machine")
	}
}

// TestBadMachines: each is named with the cause and the next step, before any machine is changed.
func TestBadMachines(t *testing.T) {
	need.Long(t)
	l := newLab(t, 3)
	good, bad, off := l.boxes[0], l.boxes[1], l.boxes[2]
	release := l.path("release")
	l.write("release/slipway_0.3.0_"+l.local("dpkg", "--print-architecture")+".deb", "no package")
	both := install(release, good.root(), bad.root())

	l.check(off.PowerOff())
	l.fails(install(release, good.root(), off.root()), off.root()+" does not answer", "ssh "+off.root())
	guest := "guest@" + bad.Addr().String()
	l.fails(install(release, good.root(), guest), guest+": the user is not root, and cannot use sudo without a password", "NOPASSWD")
	l.fails(install(release, "nobody@"+bad.Addr().String()), "accepts none of your keys", "ssh-copy-id")
	l.fails(install(release, good.root(), "admin@"+good.Addr().String()), "are the same machine")

	fake := func(program, script string) {
		bad.run("rm -f /usr/local/bin/uname /usr/local/bin/date; cd /usr/local/bin; printf '#!/bin/sh\n%s\n' '" + script + "' >" +
			program + "; chmod +x " + program)
	}
	fake("uname", `[ $1 = -m ] && echo riscv64 || /usr/bin/uname $1`)
	l.fails(both, bad.root()+" has the architecture riscv64", "--package")
	fake("date", `/usr/bin/date -d "2 hours ago" $1`)
	l.fails(both, bad.root()+": its clock is ", "behind", "timedatectl")
	fake("nothing", "")
	l.write("release/SHA256SUMS", strings.Repeat("0", 64)+"  slipway_0.3.0_amd64.deb\n")
	l.fails(both, "has a checksum that", "build the release again")
	if sent := good.run("ls /var/cache") + bad.run("ls /var/cache"); sent != "" {
		t.Errorf("the machines have got %s", sent)
	}
	l.check(os.Remove(l.path("release/SHA256SUMS")))
	l.fails(both, good.root()+`: step "unpack" failed`)

	bad.run("rm $DISK/key $DISK/key.pub && ssh-keygen -q -t ed25519 -N '' -f $DISK/key")
	l.check(bad.PowerOff())
	l.check(bad.boot())
	l.fails(both, bad.root()+": its host key has changed", "ssh-keygen -f")
	if _, err := os.Stat(l.path("cli.json")); err == nil || good.run("command -v slipwayd; true") != "" {
		t.Error("a machine was installed, or the CLI has logged in")
	}
}

// editedSettings installs a package and edits its settings. The next version, in /var/log, has other ones.
const editedSettings = `set -e; cd /var/log; mkdir -p p/DEBIAN p/etc; echo /etc/p.conf >p/DEBIAN/conffiles
for v in 1 2; do
	printf 'Package: pkg\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: none\n' $v >p/DEBIAN/control
	echo $v >p/etc/p.conf; dpkg-deb -b p new.deb
	[ $v = 2 ] || { dpkg -i new.deb; echo edited >/etc/p.conf; }
done`

// TestInterruptionsAndFailures: a rack is installed although the connection breaks in each step. Then come a machine of
// another rack, a reboot that does not end, and a version that does not start.
func TestInterruptionsAndFailures(t *testing.T) {
	need.Long(t)
	l := newLab(t, 4)
	a, b, c, other := l.boxes[0], l.boxes[1], l.boxes[2], l.boxes[3]
	t.Setenv("TAR", "yes")
	deb := l.deb("../..", "v0.3.0", l.bin)
	tar := strings.NewReplacer("0.3.0_", "0.3.0_linux_", ".deb", ".tar.gz").Replace(deb)
	l.must(install(tar, other.root())...)
	l.fails([]string{"nodes", "reboot", "--all"}, "add --yes")

	l.persist("access check install join plan probe send setup unpack", append(install(deb, a.root(), b.root()), "--network", "172.20.0.0/14")...)
	l.isWhole(1, 2, "dev")
	if contexts := l.must("context"); !strings.Contains(contexts, other.Addr().String()) {
		t.Error("the login of the first rack is lost")
	}
	l.fails([]string{"nodes", "add", other.root(), "--package", deb}, other.root()+" belongs to another rack", "docs/rack/operate.md")
	l.fails(install(deb, c.root(), other.root()), other.root()+" belongs to another rack")
	l.fails([]string{"nodes", "reboot", "h1", "--yes", "--ssh", "h1=" + other.root()}, other.root()+" is not the machine h1")
	l.check(other.PowerOff())

	// Its daemon prints a version, and does not start.
	for _, program := range []string{"slipway", "slipwayd", "sliplog"} {
		l.write("sick/"+program, "#!/bin/sh\ncase $1 in version) echo v0.3.1 ;; completion) ;; *) echo I am sick; exit 1 ;; esac\n")
	}
	sick := l.deb("../..", "v0.3.1", l.path("sick"))
	l.fails([]string{"nodes", "add", c.root(), "--package", sick}, "the package has version v0.3.1, and the rack runs dev")
	l.persist("check install join plan probe send unpack", "nodes", "add", b.root(), c.root(), "--server", "--package", deb)
	l.isWhole(3, 3, "dev")

	boot := b.bootID()
	l.fails([]string{"nodes", "reboot", "h1", "--yes", "--run", "echo it is $((6*7)); exit 255"}, `step "run" failed`, "it is 42")
	if l.isWhole(3, 3, "dev"); b.bootID() != boot {
		t.Error("a machine was rebooted although the command has failed there")
	}
	reboot := []string{"nodes", "reboot", "h1", "h2", "--yes", "--grace", "0s", "--run", "echo once >>/var/log/patched"}
	b.run("touch /var/log/hang")
	c.run(editedSettings)
	reboot[len(reboot)-1] += "; [ ! -e /var/log/new.deb ] || dpkg -i /var/log/new.deb"
	boot = c.bootID()
	l.fails(append(reboot, "--timeout", "20s"), "h1 ("+b.root()+") is not back from its reboot", "look at its console")
	l.fails([]string{"nodes", "reboot", "h2", "--yes"}, "without h2, the servers would lose their majority", "no answer from h1")
	upgrade := []string{"rack", "upgrade", "--package", sick, "--no-backup", "--timeout", "20s"}
	l.fails(append(upgrade, "--skip", "h1"), "the servers would lose their majority", "no answer from h1")
	if c.bootID() != boot || c.run("slipwayd version") != "dev" {
		t.Error("a second server was touched")
	}
	l.check(b.boot())
	boot = b.bootID()
	l.must(reboot...)
	if l.isWhole(3, 3, "dev"); b.bootID() != boot || b.run("cat /var/log/patched") != "once" {
		t.Error("the machine was patched or rebooted twice")
	}

	l.fails(upgrade, "does not work with version v0.3.1", "the upgrade stops here", "I am sick")
	versions := a.run("slipwayd version") + b.run("slipwayd version") + c.run("slipwayd version")
	if strings.Count(versions, "dev") != 2 {
		t.Errorf("the machines have %s", versions)
	}
	l.must("rack", "upgrade", "--package", deb, "--no-backup")
	l.isWhole(3, 3, "dev")
}
