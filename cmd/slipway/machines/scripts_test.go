package machines

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/packaging/apt"
)

// installed is an entry in the status file of dpkg.
func installed(name, version, more string) string {
	return fmt.Sprintf("Package: %s\nStatus: install ok installed\nVersion: %s\nArchitecture: all\n%s\n", name, version, more)
}

// docker returns the packages of Docker Engine, with the relations that they declare.
func docker(containerd string) string {
	return installed("docker-ce", "5:28.5.1-1", "Depends: containerd.io\n") + installed("containerd.io", containerd,
		"Provides: containerd, runc\nConflicts: containerd, runc\nReplaces: containerd, runc\n")
}

// simulatedApt returns the configuration of an apt that only simulates, in a root of its own. That has some packages
// installed, and a repository with containerd and runc. settings are further lines of the configuration.
func simulatedApt(t *testing.T, status, settings string) string {
	t.Helper()
	root := t.TempDir()
	const offer = "Package: %s\nVersion: %s\nArchitecture: all\nFilename: %[1]s.deb\nSize: 1\n\n"
	for name, text := range map[string]string{
		"apt.conf": fmt.Sprintf("Dir %q;\nDir::State::status %q;\nAPT::Get::Simulate true;\n", root, root+"/status") + settings,
		"status":   status + installed("nftables", "1", "") + installed("iproute2", "1", "") + installed("util-linux", "1", ""),

		"etc/apt/sources.list":                     "deb [trusted=yes] file:/repository ./\n",
		"var/lib/apt/lists/_repository_._Packages": fmt.Sprintf(offer, "containerd", "1.6.20") + fmt.Sprintf(offer, "runc", "1.1.5"),
	} {
		path := filepath.Join(root, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return root + "/apt.conf"
}

// relations returns the lines of the package's control file that name other packages.
func relations(t *testing.T) string {
	t.Helper()
	need.Program(t, "apt-get", "dpkg-deb")
	source, err := os.ReadFile("../../../scripts/deb.sh")
	lines := strings.Join(regexp.MustCompile(`(?m)^(Depends|Recommends): .*\n`).FindAllString(string(source), -1), "")
	out, expanded := exec.Command("sh", "-euc", apt.Script+"cat <<END\n"+lines+"END").Output()
	if err := cmp.Or(err, expanded); err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// harmless keeps the script from changing this machine, from emptying the simulated lists, and from waiting.
const harmless = `dpkg() { :; }; sleep() { :; }; lslocks() { :; }
without_update() { [ "$1" = update ] || command apt-get "$@"; }
alias apt-get=without_update
`

// TestAnInstallationRemovesNoPackage gives the real relations of the package to the real apt.
func TestAnInstallationRemovesNoPackage(t *testing.T) {
	cache := t.TempDir()
	control := "Package: slipway\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: none\n" + relations(t)
	if err := cmp.Or(os.MkdirAll(cache+"/files/DEBIAN", 0o755),
		os.WriteFile(cache+"/files/DEBIAN/control", []byte(control), 0o644),
		exec.Command("dpkg-deb", "--nocheck", "-Zgzip", "--build", cache+"/files", cache+"/slipway.deb").Run()); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		status, settings, want string
		refused                bool
		plan                   string
	}{
		"a bare machine":     {"", "", "Inst containerd ", false, "[containerd runc slipway] []"},
		"no recommendations": {"", "APT::Install-Recommends false;", "Inst containerd ", false, "[containerd runc slipway] []"},
		"Docker Engine":      {docker("1.7.28-1"), "", "Inst slipway ", false, "[slipway] []"},
		"an old Docker": {docker("1.4.3-1"), "", "apt would remove containerd.io docker-ce; upgrade or remove", true,
			"[containerd runc slipway] [docker-ce containerd.io]"},
	} {
		plan := exec.Command("sh", "-c", planScript.String())
		plan.Env = append(os.Environ(), "APT_CONFIG="+simulatedApt(t, c.status, c.settings))
		plan.Stdin = strings.NewReader(readControl(cache + "/slipway.deb"))
		said, err := plan.CombinedOutput()
		a := parseAnswer(string(said))
		if got := fmt.Sprint(slices.Sorted(slices.Values(a["add"])), a["remove"]); err != nil || got != c.plan {
			t.Errorf("%s: the plan is %s, want %s: %v\n%s", name, got, c.plan, err, said)
		}
		sh := exec.Command("sh", "-euc", harmless+apt.Script+readScripts("package")+"get")
		sh.Env = append(os.Environ(), "LC_ALL=C", "cache="+cache, "name=slipway.deb",
			"APT_CONFIG="+simulatedApt(t, c.status, c.settings))
		said, err = sh.CombinedOutput()
		if (err != nil) != c.refused || !bytes.Contains(said, []byte(c.want)) || bytes.Contains(said, []byte("Remv ")) ||
			c.refused && bytes.Contains(said, []byte("Inst ")) {
			t.Errorf("%s: %v, want %q:\n%s", name, err, c.want, said)
		}
	}
}

// TestAptKeepsThePackageAndItsRuntime: Docker's installation guide must not remove Slipway, and apt autoremove must not
// remove what apt has installed for it, whatever apt thinks of recommendations.
func TestAptKeepsThePackageAndItsRuntime(t *testing.T) {
	status := installed("slipway", "1", relations(t)) + installed("containerd", "1.6.20", "Depends: runc\n") +
		installed("runc", "1.1.5", "") + installed("crun", "1.21", "") + installed("unused", "1", "")
	settings, err := os.ReadFile("../../../packaging/deb/apt.conf")
	if err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"remove containerd runc":                                   "containerd runc",
		"autoremove -o APT::AutoRemove::RecommendsImportant=false": "unused",
	} {
		sh := exec.Command("sh", "-ec", `printf 'Package: %s\nAuto-Installed: 1\n\n' containerd runc crun unused \
			>"${APT_CONFIG%/*}/var/lib/apt/extended_states"
			apt-get `+command+` | awk '$1 == "Remv" { print $2 }' | sort | xargs`)
		sh.Env = append(os.Environ(), "LC_ALL=C", "APT_CONFIG="+simulatedApt(t, status, string(settings)))
		if out, err := sh.Output(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("apt-get %s removes %q, want %q: %v", command, out, want, err)
		}
	}
}

func FuzzControl(f *testing.F) {
	f.Add([]byte("!<arch>\ncontrol.tar.gz  0           0     0     100644  3         `\nabc\n"))
	path := filepath.Join(f.TempDir(), "slipway.deb")
	f.Fuzz(func(t *testing.T, deb []byte) {
		if err := os.WriteFile(path, deb, 0o600); err != nil {
			t.Fatal(err)
		}
		if control := readControl(path); len(control) > 1<<20 {
			t.Errorf("%d bytes", len(control))
		}
	})
}
