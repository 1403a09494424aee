package packaging

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// command runs a program at the root of the repository and returns what it printed.
func command(ctx context.Context, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = ".."
	cmd.Env = append(os.Environ(), "LC_ALL=C", "DEBIAN_FRONTEND=noninteractive")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s %q: %w: %s", name, args, err, out)
	}
	return string(out), nil
}

func mustRun(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := command(t.Context(), name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// makeDeb makes a package of the programs in bin, and returns its path. That is the last line of the script: on a new
// machine, Go first names the modules that it downloads.
func makeDeb(t *testing.T, version, bin, out string) string {
	t.Helper()
	said := strings.TrimSpace(mustRun(t, "scripts/deb.sh", version, bin, out))
	return said[strings.LastIndex(said, "\n")+1:]
}

// TestUnits checks the units with systemd, and looks for the settings that keep containers running.
func TestUnits(t *testing.T) {
	need.Program(t, "systemd-analyze")
	if _, err := os.Stat("/run/systemd"); err != nil && os.Geteuid() != 0 {
		need.Missing(t, "/run/systemd, for systemd-analyze: run sudo mkdir /run/systemd")
	}
	dir := t.TempDir()
	for _, name := range []string{"slipway-server.service", "slipway-agent.service"} {
		text, err := os.ReadFile(filepath.Join("systemd", name))
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{"KillMode=process", "Restart=always", "StartLimitIntervalSec=0", "LimitNOFILE=1048576", "OOMScoreAdjust=-900", "WantedBy=multi-user.target"} {
			if !bytes.Contains(text, []byte("\n"+line+"\n")) {
				t.Errorf("%s does not say %s", name, line)
			}
		}
		if name == "slipway-agent.service" {
			if m := regexp.MustCompile(`(?m)^(Private|Protect|ReadWritePaths|ReadOnlyPaths|InaccessiblePaths|RootDirectory|MountFlags|TemporaryFileSystem)[A-Za-z]*=`).Find(text); m != nil {
				t.Errorf("%s: %s gives the agent mounts of its own, which containerd does not see", name, m)
			}
			if !bytes.Contains(text, []byte("\nDelegate=yes\n")) {
				t.Errorf("%s does not delegate its control group", name)
			}
		}
		// The program need not be installed here.
		text = bytes.ReplaceAll(text, []byte("=/usr/bin/slipwayd "), []byte("=/bin/true "))
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
			t.Fatal(err)
		}
		if out := mustRun(t, "systemd-analyze", "verify", filepath.Join(dir, name)); out != "" {
			t.Errorf("%s: %s", name, out)
		}
	}
}

// fakeBinaries returns a directory with programs that only print their names.
func fakeBinaries(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"slipway", "slipwayd", "sliplog", "slipbox"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+name+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestDeb builds the package with the real binaries, checks its content, unpacks it and runs the binaries.
func TestDeb(t *testing.T) {
	need.Time(t)
	need.Program(t, "dpkg-deb")
	need.Program(t, "make")
	out := t.TempDir()
	mustRun(t, "make", "--no-print-directory", "deb", "VERSION=v9.8.7-test", "OUT="+out)
	path := filepath.Join(out, "slipway_9.8.7~test_"+strings.TrimSpace(mustRun(t, "dpkg", "--print-architecture"))+".deb")
	info := mustRun(t, "dpkg-deb", "-I", path)
	for _, part := range []string{"Package: slipway\n", "Version: 9.8.7~test\n", "containerd (>= 1.6)", "nftables", " postinst", " prerm", " postrm"} {
		if !strings.Contains(info, part) {
			t.Errorf("the package does not say %q:\n%s", part, info)
		}
	}
	content := mustRun(t, "dpkg-deb", "-c", path)
	for _, part := range []string{
		"-rwxr-xr-x root/root", "./usr/bin/slipway\n", "./usr/bin/slipwayd\n", "./usr/bin/sliplog\n", "./lib/systemd/system/slipway-server.service\n",
		"./lib/systemd/system/slipway-agent.service\n", "./lib/systemd/system/slipway-drain.service\n", "./usr/share/slipway/server.env\n", "./usr/lib/sysctl.d/60-slipway.conf\n", "./lib/systemd/system/slipway-boot.service\n", "./usr/share/doc/slipway/rack/install.md\n",
		"./usr/share/slipway/prometheus/alerts.yml\n", "./usr/share/slipway/grafana/slipway.json\n",
	} {
		if !strings.Contains(content, part) {
			t.Errorf("the package does not have %q", part)
		}
	}
	root := t.TempDir()
	mustRun(t, "dpkg-deb", "-x", path, root)
	_, raft, _ := strings.Cut(mustRun(t, "cat", root+"/usr/share/doc/slipway/copyright"), "==== github.com/hashicorp/raft v")
	if raft, _, _ = strings.Cut(raft, "\n==== "); !strings.Contains(raft, "Mozilla Public License") {
		t.Errorf("the package does not have the licence of a module in it: %q", raft)
	}
	// Do not use the login of the person who runs the test.
	for name, value := range map[string]string{"SLIPWAY_CONFIG": filepath.Join(out, "config.json"), "SLIPWAY_ADDR": "", "SLIPWAY_RACK": ""} {
		t.Setenv(name, value)
	}
	for program, arg := range map[string]string{"slipwayd": "--version", "slipway": "version"} {
		if got := mustRun(t, filepath.Join(root, "usr/bin", program), arg); !strings.Contains(got, "v9.8.7-test") {
			t.Errorf("%s %s says %q", program, arg, got)
		}
	}
	t.Run("man", func(t *testing.T) { manPages(t, root) })
	t.Run("completions", func(t *testing.T) { completions(t, root) })
}

// manPages reads the man pages of an unpacked package with man.
func manPages(t *testing.T, root string) {
	need.Program(t, "lexgrog")
	t.Setenv("MANWIDTH", "120")
	for name, parts := range map[string][]string{
		"slipway":  {"slipway(1)", "Slipway 9.8.7~test", "slipway backups restore NAME|--all [BACKUP]", "--no-backup"},
		"slipwayd": {"slipwayd(8)", "--standard-http", "<app>.<domain>"},
	} {
		dir := filepath.Join(root, "usr/share/man")
		page := mustRun(t, "man", "--warnings", "-M", dir, name)
		for _, part := range parts {
			if !strings.Contains(page, part) {
				t.Errorf("man %s does not say %q", name, part)
			}
		}
		if m := regexp.MustCompile("(?m)^troff:.*|.*(#slipway|```|<!--).*").FindString(page); m != "" {
			t.Errorf("man %s has a warning, or Markdown: %s", name, m)
		}
		file := strings.TrimSpace(mustRun(t, "man", "-w", "-M", dir, name))
		if whatis := mustRun(t, "lexgrog", file); !strings.Contains(whatis, `"`+name+" - ") {
			t.Errorf("whatis would say %s", whatis)
		}
	}
}

// completions lets each shell find the completions of an unpacked package, and complete the word $2 after the program $1.
func completions(t *testing.T, root string) {
	t.Setenv("PATH", root+"/usr/bin:"+os.Getenv("PATH"))
	t.Setenv("XDG_DATA_DIRS", root+"/usr/share")
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME"} {
		t.Setenv(name, t.TempDir())
	}
	for _, c := range []struct {
		debian, installed string
		shell             []string
	}{
		{"bash-completion", "/usr/share/bash-completion/bash_completion", []string{"bash", "-c", `
			. /usr/share/bash-completion/bash_completion
			_completion_loader "$1"
			compopt() { :; } # needs a terminal
			COMP_WORDS=("$1" "$2") COMP_CWORD=1 COMP_LINE="$1 $2" COMP_POINT=$((${#1} + 1 + ${#2}))
			$(complete -p "$1" | sed 's/.*-F \([^ ]*\).*/\1/') && echo "${COMPREPLY[@]}"`, "bash"}},
		// Only a terminal gets the candidates of _describe, so this one prints them.
		{"zsh", "/usr/bin/zsh", []string{"zsh", "-fc", `
			fpath=($XDG_DATA_DIRS/zsh/vendor-completions $fpath)
			autoload compinit && compinit -uD
			_describe() { print -l $completions }
			words=($1 $2) CURRENT=2
			$_comps[$1]`, "zsh"}},
		{"fish", "/usr/bin/fish", []string{"fish", "-c", `complete -C "$argv"`}},
	} {
		t.Run(c.shell[0], func(t *testing.T) {
			need.Program(t, c.installed)
			for program, word := range map[string]string{"slipway": "deploy", "slipwayd": "setup"} {
				if got := mustRun(t, c.shell[0], append(c.shell[1:], program, word[:3])...); !strings.HasPrefix(got, word) {
					t.Errorf("%s %s is completed with %q", program, word[:3], got)
				}
			}
		})
	}
}

// machine is a root directory with its own package database.
type machine struct {
	t    *testing.T
	root string
}

func (m *machine) dpkg(args ...string) string {
	m.t.Helper()
	return mustRun(m.t, "dpkg", append([]string{"--root=" + m.root, "--force-script-chrootless", "--force-depends", "--force-confdef", "--force-confold", "--log=/dev/null"}, args...)...)
}

func (m *machine) read(name string) string {
	m.t.Helper()
	text, err := os.ReadFile(filepath.Join(m.root, name))
	if err != nil {
		m.t.Fatal(err)
	}
	return string(text)
}

func (m *machine) has(name string) bool {
	_, err := os.Stat(filepath.Join(m.root, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// TestInstall installs, upgrades, removes and purges the package in its own root directory. The operator's
// configuration stays until the purge, and the data always.
func TestInstall(t *testing.T) {
	need.Time(t)
	need.Program(t, "dpkg-deb")
	need.Root(t)
	bin, out := fakeBinaries(t), t.TempDir()
	var debs []string
	for _, version := range []string{"1.0", "1.1"} {
		debs = append(debs, makeDeb(t, version, bin, out))
	}
	// Up to 0.3, the settings were conffiles, with other comments.
	mustRun(t, "sh", "-ec", `dpkg-deb -R "$1" "$2"; cd "$2"; install -d -m 0700 etc/slipway; echo '# old' >etc/slipway/server.env
		echo /etc/slipway/server.env >DEBIAN/conffiles; dpkg-deb -Znone -b . "$1"`, "sh", debs[0], filepath.Join(out, "old"))
	m := &machine{t: t, root: t.TempDir()}
	for _, dir := range []string{"var/lib/dpkg/info", "var/lib/dpkg/updates"} {
		if err := os.MkdirAll(filepath.Join(m.root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(m.root, "var/lib/dpkg/status"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if said := m.dpkg("-i", debs[0]); !strings.Contains(said, "slipwayd check") || !strings.Contains(said, "install.md") {
		t.Errorf("it does not say what comes next: %s", said)
	}
	info, err := os.Stat(filepath.Join(m.root, "var/lib/slipway"))
	if err != nil || info.Mode().Perm() != 0o711 {
		t.Errorf("data directory: %v, %v", info, err)
	}
	edited := "SLIPWAY_START=--join 10.0.0.11:7420\n"
	for name, text := range map[string]string{"etc/slipway/server.env": edited, "etc/slipway/join-server.token": "secret",
		"etc/slipway/boot.sh": "true", "var/lib/slipway/raft": "data"} {
		if err := os.WriteFile(filepath.Join(m.root, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m.dpkg("-i", debs[1])
	if got := m.read("etc/slipway/server.env"); got != edited {
		t.Errorf("an upgrade changed server.env to %q", got)
	}
	m.dpkg("-r", "slipway")
	if m.has("usr/bin/slipwayd") || m.read("etc/slipway/server.env") != edited || m.read("etc/slipway/join-server.token") != "secret" ||
		!m.has("etc/slipway/boot.sh") {
		t.Error("removed: the program is there, or what the operator wrote is not")
	}
	if said := m.dpkg("-P", "slipway"); !strings.Contains(said, "/var/lib/slipway stays") {
		t.Errorf("purged: it does not say that data stays: %s", said)
	}
	if m.has("etc/slipway") || m.read("var/lib/slipway/raft") != "data" {
		t.Error("purged: the configuration is there, or the data is not")
	}
}
