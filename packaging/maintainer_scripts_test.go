package packaging

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var removal = []string{
	"drain", "--quiet is-enabled slipway-server.service", "--quiet is-enabled slipway-agent.service",
	"stop slipway-agent.service slipway-server.service slipway-drain.service", "down --dir /var/lib/slipway",
}

func TestOnlyARemovalStopsContainers(t *testing.T) {
	for line, want := range map[string][]string{
		"postinst configure":     {"daemon-reload"},
		"postinst configure 1.0": {"daemon-reload", "--no-block try-restart slipway-server.service slipway-agent.service"},
		"prerm upgrade 1.1":      nil,
		"prerm remove":           removal,
		"postrm upgrade 1.1":     {"daemon-reload"},
	} {
		if got, err := runMaintainerScript(t, line, 0); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v: it ran %q, want %q", line, err, got, want)
		}
	}
}

func TestARemovalKillsNoProcess(t *testing.T) {
	const nothingToDrain, stillRunning = 1, 5
	if got, err := runMaintainerScript(t, "prerm remove", nothingToDrain); err != nil || !slices.Equal(got, removal) {
		t.Errorf("without an agent and processes: %v: it ran %q", err, got)
	}
	if got, err := runMaintainerScript(t, "prerm remove", stillRunning); err == nil || len(got) != 1 {
		t.Errorf("after a drain that left processes: %v: it ran %q", err, got)
	}
}

// runMaintainerScript runs a script of the package with a systemctl and a slipwayd that only record their arguments, and
// returns those. drainCode is the exit code of slipwayd drain.
func runMaintainerScript(t *testing.T, line string, drainCode int) ([]string, error) {
	t.Helper()
	words, dir := strings.Fields(line), t.TempDir()
	text, err := os.ReadFile(filepath.Join("deb", words[0]))
	if err != nil {
		t.Fatal(err)
	}
	if m := regexp.MustCompile(`(?m)^[^#\n]*\b(kill|pkill|killall|ctr|containerd)\b`).Find(text); m != nil {
		t.Errorf("%s: it says %s", words[0], m)
	}
	// The script must not see the systemd and the files of this machine.
	text = bytes.ReplaceAll(text, []byte("/run/systemd/system"), []byte(dir))
	text = bytes.ReplaceAll(text, []byte("${DPKG_ROOT:-}/"), []byte(dir+"/"))
	text = bytes.ReplaceAll(text, []byte(`"${DPKG_ROOT:-}"`), []byte(`""`))
	notes, file := filepath.Join(dir, "notes"), filepath.Join(dir, words[0])
	recorder := fmt.Appendf(nil, "#!/bin/sh\necho \"$*\" >>%s\n[ \"$1\" != drain ] || exit %d\n", notes, drainCode)
	err = errors.Join(os.WriteFile(file, text, 0o755), os.WriteFile(dir+"/systemctl", recorder, 0o755),
		os.Symlink("systemctl", dir+"/slipwayd"), os.MkdirAll(dir+"/etc/slipway", 0o755))
	if err != nil {
		t.Fatal(err)
	}
	mustRun(t, "install", "-D", "-t", dir+"/usr/share/slipway", "packaging/etc/server.env", "packaging/etc/agent.env")

	cmd := exec.CommandContext(t.Context(), file, words[1:]...)
	cmd.Env = []string{"PATH=" + dir + ":/usr/bin:/bin"}
	said, failed := cmd.CombinedOutput()
	if failed != nil {
		failed = fmt.Errorf("%w: %s", failed, said)
	}
	noted, err := os.ReadFile(notes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(noted), func(r rune) bool { return r == '\n' }), failed
}
