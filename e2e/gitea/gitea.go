// Package gitea runs a real Gitea for tests, on the loopback interface.
package gitea

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/e2e/await"
	"slipway/e2e/ports"
)

// Password is that of every user. Admin is the user who administers the server.
const Password, Admin = "a-horse-and-a-battery", "keeper"

// nobody is who Gitea runs as if the test is root, which it refuses.
const nobody = 65534

// Server is a Gitea that ends with its test.
type Server struct {
	URL string // without a slash at its end
	t   *testing.T
	dir string
}

const settings = `WORK_PATH = %[1]s
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[2]d
ROOT_URL = http://127.0.0.1:%[2]d/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[webhook]
ALLOWED_HOST_LIST = loopback
[log]
LEVEL = Warn
`

// Start starts the program of Gitea, with some more lines in its settings.
func Start(t *testing.T, program string, more ...string) *Server {
	t.Helper()
	dir, err := os.MkdirTemp("", "gitea")
	port := ports.For(t, 1)[0]
	s := &Server{URL: fmt.Sprint("http://127.0.0.1:", port), t: t, dir: dir}
	s.must(err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s.must(exec.Command("cp", program, filepath.Join(dir, "gitea")).Run()) // its own directory may be closed to others
	ini := fmt.Sprintf(settings, dir, port) + strings.Join(more, "\n") + "\n"
	s.must(os.WriteFile(filepath.Join(dir, "app.ini"), []byte(ini), 0o600))
	if os.Geteuid() == 0 {
		s.must(os.Chown(dir, nobody, nobody))
		s.must(os.Chown(filepath.Join(dir, "app.ini"), nobody, nobody))
	}
	for _, args := range []string{"migrate", "admin user create --admin --must-change-password=false --username " + Admin +
		" --email keeper@example.test --password " + Password} {
		if out, err := s.command(strings.Fields(args)...).CombinedOutput(); err != nil {
			t.Fatalf("gitea %s: %v\n%s", args, err, out)
		}
	}
	runtime.LockOSThread() // a Pdeathsig is tied to this thread, and work in a namespace ends the thread that it gets
	t.Cleanup(runtime.UnlockOSThread)
	web := s.command("web")
	s.must(web.Start())
	t.Cleanup(func() { _, _ = syscall.Kill(-web.Process.Pid, syscall.SIGKILL), web.Wait() })
	await.For(t, "Gitea", 2*time.Minute, func() (string, bool) {
		answer, err := http.Get(s.URL + "/api/v1/version")
		return fmt.Sprint(err), err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
	})
	return s
}

func (s *Server) command(args ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(s.dir, "gitea"), append(args, "--config", filepath.Join(s.dir, "app.ini"))...)
	c.Dir, c.Env = s.dir, []string{"HOME=" + s.dir, "USER=nobody", "PATH=/usr/local/bin:/usr/bin:/bin"}
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if os.Geteuid() == 0 {
		c.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return c
}

// AddUser creates a user with the address NAME@example.test, and returns a token with all of their rights.
func (s *Server) AddUser(name string) (token string) {
	s.t.Helper()
	s.Call(Admin, "POST /admin/users", fmt.Sprintf(
		`{"username": %q, "email": "%[1]s@example.test", "password": %q, "must_change_password": false}`, name, Password), nil)
	var made struct{ SHA1 string }
	s.Call(name, "POST /users/"+name+"/tokens", `{"name": "test", "scopes": ["all"]}`, &made)
	return made.SHA1
}

// Call makes a call such as "GET /user" below /api/v1, which has to succeed. It decodes the answer, unless into is nil.
func (s *Server) Call(user, call, body string, into any) {
	s.t.Helper()
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequest(method, s.URL+"/api/v1"+path, strings.NewReader(body))
	s.must(err)
	r.SetBasicAuth(user, Password)
	r.Header.Set("Content-Type", "application/json")
	answer, err := http.DefaultClient.Do(r)
	s.must(err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	s.must(err)
	if answer.StatusCode >= 300 {
		s.t.Fatalf("%s: %s %s", call, answer.Status, bytes.TrimSpace(text))
	}
	if into != nil {
		s.must(json.Unmarshal(text, into))
	}
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
