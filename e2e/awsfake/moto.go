package awsfake

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// Moto starts that emulator of AWS on loopback, until the test ends, and returns its URL. From then on, this program
// and those that it starts have only made-up keys.
func Moto(t *testing.T) string {
	t.Helper()
	program := need.Conda(t, "moto=5.1.22", "flask", "flask-cors") + "/bin/moto_server"
	SetEnvironment(t.Setenv)
	free, err := ports.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(t.TempDir(), "moto.log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "-H", "127.0.0.1", "-p", fmt.Sprint(free[0]))
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasSuffix(v, "=") }) // boto minds them
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _, _ = cmd.Process.Kill(), cmd.Wait(), log.Close() // it has nothing to keep
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("moto ends with:\n%s", text[max(0, len(text)-3000):])
		}
	})
	addr := fmt.Sprint("127.0.0.1:", free[0])
	for end := time.Now().Add(5 * time.Minute); time.Now().Before(end); time.Sleep(200 * time.Millisecond) { // it loads
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			return "http://" + addr
		}
	}
	t.Fatal("moto does not listen")
	return ""
}
