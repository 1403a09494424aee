package apt

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// machine stands in for the programs that the script calls, with a clock that only sleep advances. Another program has
// the lock on the lists until $locked, and the mirror is down until $down. Installing from the old lists would succeed.
const machine = `now=0 lists=old
date() { echo $now; }
sleep() { now=$((now + $1)); }
lslocks() { echo /run/other.lock; [ $now -ge $locked ] || echo /var/lib/apt/lists/lock; }
stand_in() {
	case $1 in
	update) [ $now -ge $locked ] && [ $now -ge $down ] && lists=new && [ -z "$broken" ] ;;
	install) [ $now -ge $down ] && echo "installed from $lists lists" ;;
	esac
}
alias apt-get=stand_in
`

func TestInstallWaitsForLocksAndRetries(t *testing.T) {
	for settings, want := range map[string]string{
		"":                    "installed from new lists, after 0 s",
		"locked=300":          "installed from new lists, after 300 s",
		"locked=9999":         "failed, after 610 s",
		"broken=yes":          "installed from new lists, after 0 s",
		"locked=20 broken=on": "installed from new lists, after 20 s",
		"down=10":             "installed from new lists, after 10 s",
		"down=9999":           "failed, after 10 s",
		"locked=300 down=310": "installed from new lists, after 310 s",
	} {
		script := fmt.Sprintf("set -eu; locked=0 down=0 broken= %s\n%s%s"+
			`apt_install 3 slipway.deb || echo failed; echo "after $now s"`, settings, machine, Script)
		sh := exec.Command("sh", "-c", script)
		sh.Env = []string{"PATH=" + os.Getenv("PATH")}
		out, err := sh.CombinedOutput()
		if got := strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", ", "); err != nil || got != want {
			t.Errorf("%q: %s (%v), want %s", settings, got, err, want)
		}
	}
}
