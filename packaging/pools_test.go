package packaging

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/shellcheck"
)

// providerCLI stands in for hcloud and doctl. A machine is a file with its user data.
const providerCLI = `#!/bin/sh
cd "$(dirname "$0")/machines"
[ ! -e ../broken ] || exit 1
case " $* " in
*" list "*) ls ;;
*" create "*) [ ! -e "$SLIPWAY_MACHINE" ] && cat >"$SLIPWAY_MACHINE" ;;
*" delete "*) rm "$SLIPWAY_MACHINE" ;;
esac
`

// TestProgramsForPools: each call can be repeated, and a provider that does not answer is a failure.
func TestProgramsForPools(t *testing.T) {
	for program, cli := range map[string]string{"hetzner": "hcloud", "digitalocean": "doctl"} {
		dir := t.TempDir()
		mustRun(t, "mkdir", dir+"/machines")
		if err := os.WriteFile(filepath.Join(dir, cli), []byte(providerCLI), 0o755); err != nil {
			t.Fatal(err)
		}
		// As after an installation, but for the directory of the package.
		copied := filepath.Join(dir, program)
		mustRun(t, "sh", "-c", `sed "s|/usr/share/slipway|$PWD/packaging|" "$1" | install /dev/stdin "$2"`, "sh",
			"packaging/pools/"+program, copied)
		call := func(verb string) (string, error) {
			return command(t.Context(), "env", "PATH="+dir+":/usr/bin:/bin", "SLIPWAY_POOL=front", "SLIPWAY_MACHINE=front-x",
				"SLIPWAY_JOIN_TOKEN=secret", "SLIPWAY_SERVERS=10.0.0.2:7420,10.0.0.3:7420", copied, verb)
		}
		for _, step := range [][2]string{{"add", ""}, {"add", ""}, {"list", "front-x"}, {"remove", ""}, {"remove", ""},
			{"list", ""}, {"add", ""}} {
			if said, err := call(step[0]); err != nil || strings.TrimSpace(said) != step[1] {
				t.Errorf("%s %s: %v: %s", program, step[0], err, said)
			}
		}
		boot := mustRun(t, "sh", "-c", `sh -n "$1" && cat "$1"`, "sh", dir+"/machines/front-x")
		if boot != userData(t, "https://example.com/slipway_VERSION_amd64.deb", "CHECKSUM") {
			t.Errorf("%s gives the machine:\n%s", program, boot)
		}
		mustRun(t, "rm", dir+"/machines/front-x")
		mustRun(t, "sed", "-i", "s|pools/user-data|pools/missing|", copied)
		if _, err := call("add"); err == nil || mustRun(t, "ls", dir+"/machines") != "" {
			t.Errorf("%s has created a machine without a boot script: %v", program, err)
		}
		mustRun(t, "touch", dir+"/broken")
		if _, err := call("remove"); err == nil {
			t.Errorf("%s has removed a machine without its provider", program)
		}
	}
}

// userData returns the boot script of a new machine.
func userData(t *testing.T, url, sum string) string {
	t.Helper()
	return mustRun(t, "env", "SLIPWAY_JOIN_TOKEN=secret", "SLIPWAY_SERVERS=10.0.0.2:7420,10.0.0.3:7420",
		"packaging/pools/user-data", url, sum)
}

// newMachine has stand-ins for the programs that would change this machine. apt is locked until $LOCKED seconds have
// been slept, and can install only after an update.
var newMachine = map[string]string{
	"sleep":   `echo $(($(cat slept) + $1)) >slept`,
	"date":    `cat slept`,
	"lslocks": `[ "$(cat slept)" -ge "$LOCKED" ] || echo /var/lib/apt/lists/lock`,
	"apt-get": `[ "$(cat slept)" -ge "$LOCKED" ] || { echo 'E: Could not get lock' >&2; exit 100; }
if [ "$1" = update ]; then touch lists; else [ -e lists ] && cp slipway.deb installed; fi`,
	"ip":       `echo "$4 dev eth1 src 10.0.0.9 uid 0" | grep '^10.0.0.2 '`,
	"slipwayd": `[ -e installed ] && echo "$* with $(cat)" >joined`,
}

func TestTheBootScriptOfPools(t *testing.T) {
	need.Time(t)
	need.Program(t, "curl")
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte("package")))
	shellcheck.Check(t, map[string]string{"boot": userData(t, "https://example.com/slipway.deb", sum)})
	for name, c := range map[string]struct {
		sum    string
		locked int // seconds
		joins  bool
	}{
		"at once":             {sum, 0, true},
		"apt is locked":       {sum, 300, true},
		"apt stays locked":    {sum, 3600, false},
		"a different package": {strings.Repeat("0", len(sum)), 0, false},
	} {
		dir := t.TempDir()
		const download = "it's$HOME&.deb"
		files := map[string]string{download: "package", "slept": "0", "boot": userData(t, "file://"+dir+"/"+download, c.sum)}
		for program, text := range newMachine {
			files[program] = "#!/bin/sh\n" + text + "\n"
		}
		for file, text := range files {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		said, err := command(t.Context(), "env", "-C", dir, "PATH="+dir+":/usr/bin:/bin", "TMPDIR="+dir,
			fmt.Sprint("LOCKED=", c.locked), "sh", "boot")
		joined, _ := os.ReadFile(filepath.Join(dir, "joined")) // missing unless it has joined
		const want = "join --address 10.0.0.9 10.0.0.2:7420 10.0.0.3:7420 with secret\n"
		if (err == nil) != c.joins || (string(joined) == want) != c.joins {
			t.Errorf("%s: %v, and it ran %q:\n%s", name, err, joined, said)
		}
	}
}
