package packaging

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

// standInGo builds programs that print their name, version and platform. Those for arm64 do not run.
const standInGo = `#!/bin/sh
[ "$1" = build ] || exec cat
[ "$CGO_ENABLED $GOAMD64 $GOFLAGS" = "0 v1 -trimpath -buildvcs=false" ] || exit 1
[ "$GOOS" != "${BROKEN:-none}" ] || exit 1
mkdir -p "$(dirname "$5")"
printf '#!/bin/sh\n[ "%s" != arm64 ] && echo %s\n' "$GOARCH" "${6##*/} ${3##*=} $GOOS/$GOARCH" >"$5"
chmod +x "$5"
`

const epoch = 1_700_000_000

// checkout copies what a release is made of, beside the Go code, into a new directory.
func checkout(t *testing.T) string {
	t.Helper()
	need.Program(t, "dpkg-deb")
	need.Program(t, "make", "apt-ftparchive")
	dir := t.TempDir()
	mustRun(t, "cp", "-r", "Makefile", "README.md", "LICENSE", "CHANGELOG.md", "docs", "packaging", "scripts", dir)
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(standInGo), 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// makeRelease runs make release in a checkout, after some commands of the shell.
func makeRelease(t *testing.T, dir, version, before string) (out string, err error) {
	_, err = command(t.Context(), "sh", "-ec", `cd "$1"; unset MAKEFLAGS; `+before+`
		SOURCE_DATE_EPOCH=1700000000 make release GO="$1/go" VERSION="$2"`, "sh", dir, version)
	return filepath.Join(dir, "bin/release"), err
}

func release(t *testing.T, version, before string) string {
	t.Helper()
	out, err := makeRelease(t, checkout(t), version, before)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// members returns the files of an archive, and checks that nothing of this machine or this hour is in their headers.
func members(t *testing.T, archive io.Reader) (names []string) {
	t.Helper()
	for r := tar.NewReader(archive); ; {
		h, err := r.Next()
		if err == io.EOF {
			return names
		} else if err != nil {
			t.Fatal(err)
		}
		if h.ModTime.Unix() != epoch || h.Uid != 0 || h.Gid != 0 {
			t.Errorf("%s is of %s, and belongs to %d:%d", h.Name, h.ModTime, h.Uid, h.Gid)
		}
		if h.Typeflag == tar.TypeReg {
			names = append(names, h.Name)
		}
	}
}

func TestAReleaseHasTheSameBytesEachTime(t *testing.T) {
	need.Time(t)
	one := release(t, "v1.2.3", "umask 022; export TZ=UTC0")
	other := release(t, "v1.2.3", `umask 077; chmod -R go= .; find . -exec touch -d 2001-02-03 {} +
		mkdir tmp; chmod g+s tmp; export TMPDIR="$1/tmp" TZ=FAR-13 LC_ALL=C.UTF-8 GOAMD64=v3 GOFLAGS=-race`)
	mustRun(t, "diff", "-r", one, other)
	var listed []string
	for line := range strings.Lines(mustRun(t, "sh", "-c", `cd "$1" && sha256sum -c SHA256SUMS`, "sh", one)) {
		listed = append(listed, strings.TrimSuffix(line, ": OK\n"))
	}
	if want := strings.Fields(`install.sh slipway-darwin-amd64 slipway-darwin-arm64 slipway-linux-amd64 slipway-linux-arm64
		slipway-windows-amd64.exe slipway-windows-arm64.exe slipway_1.2.3_amd64.deb slipway_1.2.3_arm64.deb
		slipway_1.2.3_linux_amd64.tar.gz slipway_1.2.3_linux_arm64.tar.gz`); !slices.Equal(listed, want) {
		t.Fatalf("SHA256SUMS has %q", listed)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		compareWithDeb(t, one, arch)
	}

	if _, err := makeRelease(t, filepath.Join(one, "../.."), "v1.2.4", "export BROKEN=windows"); err == nil {
		t.Error("a release succeeds without one of its programs")
	}
	mustRun(t, "diff", "-r", one, other)
}

// compareWithDeb checks that the two packages for an architecture have the same files, and programs for it.
func compareWithDeb(t *testing.T, dir, arch string) {
	deb, file := dir+"/slipway_1.2.3_"+arch+".deb", dir+"/slipway_1.2.3_linux_"+arch+".tar.gz"
	if got := mustRun(t, "dpkg-deb", "-f", deb, "Architecture"); got != arch+"\n" {
		t.Errorf("%s is for %s", deb, got)
	}
	members(t, strings.NewReader(mustRun(t, "dpkg-deb", "--fsys-tarfile", deb)))
	members(t, strings.NewReader(mustRun(t, "dpkg-deb", "--ctrl-tarfile", deb)))
	zipped, err := gzip.NewReader(strings.NewReader(mustRun(t, "cat", file)))
	if err != nil {
		t.Fatal(err)
	}
	if names := members(t, zipped); names[0] != "install.sh" || zipped.ModTime.After(time.Unix(0, 0)) {
		t.Errorf("%s begins with %s, and is of %s", file, names[0], zipped.ModTime)
	}
	fromDeb, fromTar := t.TempDir(), unpack(t, file)+"/files"
	mustRun(t, "dpkg-deb", "-x", deb, fromDeb)
	mustRun(t, "diff", "-r", fromDeb, fromTar)
	for _, program := range []string{"slipway", "slipwayd", "sliplog", "slipbox"} {
		mustRun(t, "grep", "-q", program+" v1.2.3 linux/"+arch, fromTar+"/usr/bin/"+program)
	}
}

func unpack(t *testing.T, file string) string {
	dir := t.TempDir()
	mustRun(t, "tar", "-C", dir, "-xzf", file)
	return dir
}

// install runs an install.sh for a machine that has only these of the programs that a node needs.
func (m *machine) install(dir, programs string, args ...string) (string, error) {
	bin := m.t.TempDir()
	for name := range strings.FieldsSeq("sh dirname find install mkdir mv uname " + programs) {
		path, err := exec.LookPath(name)
		if strings.Contains(programs, name) {
			path, err = exec.LookPath("true")
		}
		if err != nil || os.Symlink(path, filepath.Join(bin, name)) != nil {
			m.t.Fatal(name, err)
		}
	}
	// The script must not find the programs of this machine.
	mustRun(m.t, "sed", "-i", "/^PATH=/d", dir+"/install.sh")
	return command(m.t.Context(), "env", append([]string{"PATH=" + bin, "DESTDIR=" + m.root, "sh", dir + "/install.sh"}, args...)...)
}

func TestInstallFromTheTar(t *testing.T) {
	need.Time(t)
	const all = "containerd runc nft ip mount"
	first, m := release(t, "v1.0", ""), &machine{t: t, root: t.TempDir()}
	old := unpack(t, first+"/slipway_1.0_linux_amd64.tar.gz")
	refused := func(dir, programs, want string) {
		t.Helper()
		if said, err := m.install(dir, programs); err == nil || !strings.Contains(said, want) {
			t.Errorf("want a refusal with %q, got %v: %s", want, err, said)
		}
	}
	refused(old, "containerd ip mount", "missing: runc (package runc), nft (package nftables)")
	refused(unpack(t, first+"/slipway_1.0_linux_arm64.tar.gz"), all, "take the file for its architecture")
	if m.has("usr") || m.has("etc") {
		t.Error("a refused installation has left files")
	}
	said, err := m.install(old, "ip mount", "--ignore-missing")
	if err != nil || !strings.Contains(said, "containerd (package containerd)") || !strings.Contains(said, "slipwayd check") {
		t.Fatalf("%v: %s", err, said)
	}
	modes := mustRun(t, "sh", "-c", `cd "$1" && stat -c %a etc/slipway var/lib/slipway usr/bin/sliplog \
		usr/lib/systemd/system/slipway-agent.service | xargs`, "sh", m.root)
	if modes != "700 711 755 644\n" {
		t.Errorf("settings, data, program and unit have the modes %s", modes)
	}

	edited := "SLIPWAY_START=--join 10.0.0.11:7420\n"
	if err := os.WriteFile(filepath.Join(m.root, "etc/slipway/agent.env"), []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	next := unpack(t, release(t, "v1.1", "")+"/slipway_1.1_linux_amd64.tar.gz")
	// postinst restarts what runs if, and only if, it does not print the first steps.
	if said, err = m.install(next, all); err != nil || strings.Contains(said, "slipwayd check") {
		t.Fatalf("upgrade: %v: %s", err, said)
	}
	if !strings.Contains(m.read("usr/bin/slipwayd"), "v1.1") || m.read("etc/slipway/agent.env") != edited {
		t.Error("after the upgrade, the program is old, or the settings are gone")
	}
	mustRun(t, "install", "-D", "/dev/null", m.root+"/var/lib/dpkg/info/slipway.md5sums")
	refused(old, all, "upgrade it with the .deb file")
}

func TestTheCLIBuildsForOtherSystems(t *testing.T) {
	need.Long(t)
	for _, on := range [][2]string{{"linux", "arm64"}, {"darwin", "arm64"}, {"windows", "amd64"}} {
		mustRun(t, "env", "GOOS="+on[0], "GOARCH="+on[1], "go", "build", "-o", os.DevNull, "./cmd/slipway")
	}
}
