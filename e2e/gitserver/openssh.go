package gitserver

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"slipway/e2e/need"
	"slipway/e2e/ports"
)

// OpenSSH is a real SSH server for the repositories of a Server. It has the default penalties for failed logins.
type OpenSSH struct {
	// URL is the beginning of URLs. The name of a repository follows after a slash.
	URL string

	server *Server
	dir    string
}

// sshdScript starts sshd in a mount namespace that has the accounts and the empty directory that it needs.
const sshdScript = `mount --bind "$1/passwd" /etc/passwd && mount -t tmpfs -o mode=755 none /var &&
mkdir /var/empty && exec "$2" -D -f "$1/config" -E "$1/log"`

// StartOpenSSH starts the server on loopback, with more lines for its configuration. It stops with the test.
func (s *Server) StartOpenSSH(settings ...string) *OpenSSH {
	need.Root(s.t)
	program, port := need.Conda(s.t, "openssh=10.5p1")+"/bin/sshd", ports.For(s.t, 1)[0]
	o := &OpenSSH{URL: fmt.Sprintf("ssh://git@127.0.0.1:%d%s", port, s.dir), server: s, dir: s.t.TempDir()}
	_, key, err := ed25519.GenerateKey(rand.Reader)
	s.must(err)
	block, err := ssh.MarshalPrivateKey(key, "")
	s.must(err)
	o.write("key", string(pem.EncodeToMemory(block)))
	o.write("passwd", "git:*:0:0::"+o.dir+":/bin/sh\nsshd:*:65534:65534::/var/empty:/bin/false\n")
	o.write("config", fmt.Sprintf("ListenAddress 127.0.0.1:%d\nHostKey %s/key\nAuthorizedKeysFile %[2]s/allowed\n"+
		"StrictModes no\nPidFile none\nLogLevel VERBOSE\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n%s\n",
		port, o.dir, strings.Join(settings, "\n")))
	o.write("log", "")
	c := exec.Command("unshare", "--mount", "sh", "-c", sshdScript, "sh", o.dir, program)
	c.Stderr = s.t.Output()
	s.must(c.Start())
	s.t.Cleanup(func() {
		_ = c.Process.Kill() // it may have ended
		_ = c.Wait()         // it was killed
	})
	for began := time.Now(); o.Count("Server listening") == 0; time.Sleep(50 * time.Millisecond) { // it only logs that
		if time.Since(began) > time.Minute {
			s.t.Fatalf("sshd does not listen: %s", o.Log())
		}
	}
	return o
}

func (o *OpenSSH) write(name, text string) {
	o.server.must(os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o600))
}

// Allow sets the keys that the server accepts, as lines of authorized_keys.
func (o *OpenSSH) Allow(keys ...string) { o.write("allowed", strings.Join(keys, "\n")+"\n") }

// Log returns what the server has logged.
func (o *OpenSSH) Log() string {
	text, err := os.ReadFile(filepath.Join(o.dir, "log"))
	o.server.must(err)
	return string(text)
}

// Count returns how often the log has a text.
func (o *OpenSSH) Count(text string) int { return strings.Count(o.Log(), text) }
