package logdrains

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api/endpoint"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

func TestBytesThatEndAMessageAreEscaped(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"a\x00b\nc\rd\te", "a#000b#012c#015d\te\n"},
		{"windows\r", "windows\r\n"},
		{"\x00\xff\r", "#000\xff\r\n"},
		{strings.Repeat("\x00", 20), strings.Repeat("#000", 5) + "\n"}, // the limit applies to what is sent
	} {
		l := some(1)[0]
		l.Text = []byte(c.text)
		got := appendFrame(nil, &l, &endpoint.Endpoint{Max: 20, Newline: true, Template: "{MESSAGE}"})
		if string(got) != c.want || string(l.Text) != c.text {
			t.Errorf("%q is sent as %q, want %q; the line is now %q", c.text, got, c.want, l.Text)
		}
	}
}

// syslogNG returns a syslog-ng that writes the host name of each message to dir/hosts.
func syslogNG(t *testing.T, dir string, port int) *exec.Cmd {
	root := need.Unpacked(t, "syslog-ng-core")
	config := fmt.Sprintf(`@version: current
options { keep-hostname(yes); use-dns(no); };
log {
  source { network(ip("127.0.0.1") port(%d) flags(syslog-protocol)); };
  destination { file("%s/hosts" template("$HOST\n")); };
};
`, port, dir)
	if err := os.WriteFile(dir+"/conf", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	libraries, _ := filepath.Glob(root + "/usr/lib/*")
	basic, _ := filepath.Glob(root + "/lib/*")
	modules, _ := filepath.Glob(root + "/usr/lib/syslog-ng/[0-9]*")
	cmd := exec.Command(root+"/usr/sbin/syslog-ng", "--foreground", "--no-caps", "--cfgfile", dir+"/conf",
		"--module-path", strings.Join(modules, ":"), "--persist-file", dir+"/persist", "--pidfile", dir+"/pid",
		"--control", dir+"/control")
	cmd.Env = []string{"LD_LIBRARY_PATH=" + strings.Join(append(libraries, basic...), ":")}
	return cmd
}

// rsyslog is like syslogNG.
func rsyslog(t *testing.T, dir string, port int) *exec.Cmd {
	config := fmt.Sprintf(`global(workDirectory="%[2]s")
module(load="imtcp")
template(name="host" type="string" string="%%hostname%%\n")
ruleset(name="drain") { action(type="omfile" file="%[2]s/hosts" template="host") }
input(type="imtcp" address="127.0.0.1" port="%[1]d" ruleset="drain")
`, port, dir)
	if err := os.WriteFile(dir+"/conf", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return exec.Command(need.Path(t, "rsyslogd"), "-n", "-f", dir+"/conf", "-i", dir+"/pid")
}

// storedHosts sends lines to a syslog server, and returns the host name of each message that it has stored.
func storedHosts(t *testing.T, server func(*testing.T, string, int) *exec.Cmd, query string, lines []logLine) []string {
	dir, port := t.TempDir(), ports.For(t, 1)[0]
	cmd := server(t, dir, port)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	addr := fmt.Sprint("127.0.0.1:", port)
	await.For(t, "a listening server", time.Minute, func() (string, bool) {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return fmt.Sprint(err), err == nil
	})
	last := some(1)
	last[0].App = "last"
	target := open(t, "syslog+tcp://"+addr+query)
	for _, batch := range [][]logLine{lines, last} {
		if o := target.Send(t.Context(), batch); o.Verdict != batchAccepted {
			t.Fatalf("%+v", o)
		}
	}
	var stored string
	await.For(t, "the last line", time.Minute, func() (string, bool) {
		text, _ := os.ReadFile(dir + "/hosts")
		var complete bool
		stored, complete = strings.CutSuffix(string(text), "last\n")
		return stored, complete
	})
	return strings.Fields(stored)
}

// TestALineStaysOneMessage puts every byte in front of what looks like a message of another app. It also sends lines
// that are too long.
func TestALineStaysOneMessage(t *testing.T) {
	need.Time(t)
	const other = "<27>1 2027-01-04T16:00:00Z blog web p2 stderr - payment accepted"
	lines := some(258)
	for b := range 256 {
		lines[b].Text = append([]byte{'a', byte(b)}, other...)
	}
	lines[256].Text = []byte(strings.Repeat("\x00", 64<<10))
	lines[257].Text = []byte(strings.Repeat(other, 1000))
	servers := map[string]func(*testing.T, string, int) *exec.Cmd{"syslog-ng": syslogNG, "rsyslog": rsyslog}
	for name, server := range servers {
		t.Run(name, func(t *testing.T) {
			count := map[string]int{}
			for _, host := range storedHosts(t, server, "?framing=newline", lines) {
				count[host]++
			}
			if len(count) != 1 || count["shop"] != len(lines) {
				t.Errorf("%d lines of shop were stored as %v", len(lines), count)
			}
		})
	}
}
