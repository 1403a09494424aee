package edge

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// syslog is an rsyslogd of the test, with its own configuration, port and files.
type syslog struct {
	t    *testing.T
	dir  string
	port int
	cmd  *exec.Cmd

	read int64                  // how much of the file of lines was read
	got  map[string]map[int]int // how often each line of a process arrived
}

func newSyslog(t *testing.T) *syslog {
	t.Helper()
	s := &syslog{t: t, dir: t.TempDir(), port: ports.For(t, 1)[0], got: map[string]map[int]int{}}
	config := fmt.Sprintf(`global(workDirectory="%[1]s")
main_queue(queue.type="Direct")
module(load="imtcp")
input(type="imtcp" address="127.0.0.1" port="%[2]d")
template(name="line" type="string" string="%%procid%% %%structured-data%% %%msg%%\n")
action(type="omfile" file="%[1]s/lines" template="line")
`, s.dir, s.port)
	if err := os.WriteFile(filepath.Join(s.dir, "conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	s.start()
	t.Cleanup(s.kill)
	return s
}

func (s *syslog) start() {
	s.t.Helper()
	path := need.Path(s.t, "rsyslogd")
	s.cmd = exec.Command(path, "-n", "-f", filepath.Join(s.dir, "conf"), "-i", filepath.Join(s.dir, "pid"))
	s.cmd.Stderr = os.Stderr
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	await.For(s.t, "listening rsyslogd", time.Minute, func() (string, bool) {
		c, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", s.port))
		if err == nil {
			c.Close()
		}
		return fmt.Sprint(err), err == nil
	})
}

func (s *syslog) kill() {
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
	_ = os.Remove(filepath.Join(s.dir, "pid"))
}

var counted = regexp.MustCompile(`^(\S+) \[meta sequenceId="(\d+)"\] ?count (\d+)$`)

// lines returns how often each line of a process arrived. Each has only one number.
func (s *syslog) lines(t *testing.T, process string) map[int]int {
	t.Helper()
	f, err := os.Open(filepath.Join(s.dir, "lines"))
	if os.IsNotExist(err) { // it comes with the first line
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.NewSectionReader(f, s.read, math.MaxInt64-s.read))
	if err != nil {
		t.Fatal(err)
	}
	text = text[:bytes.LastIndexByte(text, '\n')+1]
	s.read += int64(len(text))
	for line := range bytes.Lines(text) {
		m := counted.FindStringSubmatch(strings.TrimSpace(string(line)))
		if m == nil {
			continue
		}
		n, _ := strconv.Atoi(m[3])
		if m[2] != strconv.Itoa(n+1) {
			t.Fatalf("line %d has the number %s", n, m[2])
		}
		if s.got[m[1]] == nil {
			s.got[m[1]] = map[int]int{}
		}
		s.got[m[1]][n]++
	}
	return s.got[process]
}
