package packaging

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		call := func(verb string) (string, error) {
			return command(t.Context(), "env", "PATH="+dir+":/usr/bin:/bin", "SLIPWAY_POOL=front", "SLIPWAY_MACHINE=front-x",
				"SLIPWAY_JOIN_TOKEN=secret", "SLIPWAY_SERVERS=10.0.0.2:7420,10.0.0.3:7420", "packaging/pools/"+program, verb)
		}
		for _, step := range [][2]string{{"add", ""}, {"add", ""}, {"list", "front-x"}, {"remove", ""}, {"remove", ""},
			{"list", ""}, {"add", ""}} {
			if said, err := call(step[0]); err != nil || strings.TrimSpace(said) != step[1] {
				t.Errorf("%s %s: %v: %s", program, step[0], err, said)
			}
		}
		boot := mustRun(t, "sh", "-c", `sh -n "$1" && cat "$1"`, "sh", dir+"/machines/front-x")
		if !strings.Contains(boot, `route get '10.0.0.2' `) ||
			!strings.Contains(boot, `echo 'secret' | slipwayd join --address "$address" 10.0.0.2:7420 10.0.0.3:7420`) {
			t.Errorf("%s gives the machine:\n%s", program, boot)
		}
		mustRun(t, "touch", dir+"/broken")
		if _, err := call("remove"); err == nil {
			t.Errorf("%s has removed a machine without its provider", program)
		}
	}
}
