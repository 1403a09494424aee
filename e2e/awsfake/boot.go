package awsfake

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// Booted is what the user data of a machine has done.
type Booted struct {
	Failed bool
	// Log is its output, and Arguments has those of curl, apt-get and systemctl.
	Log, Arguments string
	// Started is the package that it has installed, and what systemd would have read: the settings, and the mode and text
	// of the join token.
	Started string
	// Settings are those of the service afterwards, and Etc is all that is in /etc/slipway then.
	Settings string
	Etc      []string
}

// standIns take the place of programs that would change this machine. curl is the real one.
var standIns = map[string]string{
	"curl":       `PATH=${PATH#*:} exec curl --noproxy '*' "$@"`,
	"journalctl": ``,
	"lslocks":    ``,
	"sleep":      ``,
	"apt-get": `[ "$1" = install ] || exit 0
[ -z "$APT_SAYS" ] || { echo "$APT_SAYS" >&2; exit 100; }
cat "$2" >>"$SLIPWAY_ROOT/started" && mkdir -p "$SLIPWAY_ROOT/etc/slipway"`,
	"systemctl": `cd "$SLIPWAY_ROOT/etc/slipway" && exec >>"$SLIPWAY_ROOT/started"
echo "$*" && cat ./*.env
for token in ./*.token; do [ ! -e "$token" ] || echo "$(stat -c %a "$token") $(cat "$token")"; done
! grep -q -e --bootstrap ./*.env || cp -R "$SLIPWAY_ROOT/made" "$SLIPWAY_ROOT/var/lib/slipway/server"`,
}

// Boot runs user data in a directory that stands for a machine, with a metadata service on loopback. The script must
// have been made for an endpoint on loopback. apt-get fails with aptSays, unless that is "". A server that creates a
// rack has the files in made.
func Boot(t *testing.T, script, aptSays string, made map[string]string) Booted {
	t.Helper()
	root := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range standIns {
		write("bin/"+name, fmt.Sprintf("#!/bin/sh\necho %s \"$*\" >>\"$SLIPWAY_ROOT/arguments\"\n%s\n", name, text))
	}
	for name, text := range made {
		write("made/"+name, text)
	}
	for _, dir := range []string{"var/log", "var/tmp", "var/lib/slipway"} {
		write(dir+"/.keep", "")
	}
	write("user-data", script)
	metadata := httptest.NewServer(New(time.Now).Metadata("i-test"))
	defer metadata.Close()
	cmd := exec.CommandContext(t.Context(), "sh", filepath.Join(root, "user-data"))
	cmd.Env = []string{"PATH=" + root + "/bin:" + os.Getenv("PATH"), "HOME=" + root, "SLIPWAY_ROOT=" + root,
		"AWS_EC2_METADATA_SERVICE_ENDPOINT=" + metadata.URL, "SLIPWAY_RETRIES=0", "APT_SAYS=" + aptSays}
	out, err := cmd.CombinedOutput()
	read := func(pattern string) (text string) {
		names, _ := filepath.Glob(filepath.Join(root, pattern)) // the patterns are valid
		for _, name := range names {
			b, _ := os.ReadFile(name) // what is missing is empty
			text += string(b)
		}
		return text
	}
	b := Booted{Failed: err != nil, Log: string(out) + read("var/log/*.log"), Arguments: read("arguments"),
		Started: read("started"), Settings: read("etc/slipway/*.env")}
	b.Etc, _ = filepath.Glob(filepath.Join(root, "etc/slipway/*"))
	return b
}
