// Package gitserver serves repositories on loopback with real git, over HTTP and SSH. It has no API.
package gitserver

import (
	"crypto"
	"crypto/ed25519"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh"

	"slipway/e2e/need"
)

// Server has a directory of repositories.
type Server struct {
	// HTTP and SSH are the beginnings of URLs. The name of a repository follows after a slash.
	HTTP, SSH string
	// Mux serves HTTP. Tests may add routes, which can pass requests on to Backend.
	Mux     *http.ServeMux
	Backend http.Handler
	// OldProtocol makes SSH ignore GIT_PROTOCOL, as OpenSSH does by default.
	OldProtocol atomic.Bool
	// Connections counts those that it has accepted.
	Connections atomic.Int64

	t        testing.TB
	dir      string
	mu       sync.Mutex
	hostKeys []ssh.Signer
	allowed  string
}

// Start starts a server on a loopback address. It stops with the test.
func Start(t testing.TB) *Server {
	need.Program(t, "git")
	s := &Server{t: t, dir: t.TempDir(), Mux: http.NewServeMux()}
	program, err := exec.LookPath("git")
	s.must(err)
	s.Backend = &cgi.Handler{Path: program, Args: []string{"http-backend"}, Stderr: io.Discard,
		Env: []string{"GIT_PROJECT_ROOT=" + s.dir, "GIT_HTTP_EXPORT_ALL=1"}}
	s.Mux.Handle("/", s.Backend)
	web := &httptest.Server{Listener: s.listen(), Config: &http.Server{Handler: s.Mux}}
	web.Start()
	t.Cleanup(web.Close)
	s.NewHostKey()
	l := s.listen()
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go s.serveSSH(conn)
		}
	}()
	s.HTTP, s.SSH = web.URL, "ssh://git@"+l.Addr().String()
	return s
}

func (s *Server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

type counting struct {
	net.Listener
	count *atomic.Int64
}

// Accept implements net.Listener.
func (l counting) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	l.count.Add(1)
	return conn, err
}

func (s *Server) listen() net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	return counting{l, &s.Connections}
}

// Git runs git in a repository with a standard input, and returns its output.
func (s *Server) Git(repository, input string, args ...string) string {
	s.t.Helper()
	c := exec.Command("git", append([]string{"-c", "user.name=Ann", "-c", "user.email=ann@example.com"}, args...)...)
	c.Dir, c.Stdin = filepath.Join(s.dir, repository), strings.NewReader(input)
	c.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
	out, err := c.CombinedOutput()
	if err != nil {
		s.t.Fatalf("git %s: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// Commit commits one file to the branch trunk, and returns the hash. It creates the repository if needed.
func (s *Server) Commit(repository, message, file, text string) string {
	s.t.Helper()
	s.Git("", "", "init", "--template=", "--initial-branch=trunk", repository)
	s.must(os.WriteFile(filepath.Join(s.dir, repository, file), []byte(text), 0o600))
	s.Git(repository, "", "add", file)
	s.Git(repository, "", "commit", "--allow-empty", "-m", message)
	return s.Git(repository, "", "rev-parse", "HEAD")
}

// Protect makes a repository private over HTTP. accepts checks the user name and the token of each request.
func (s *Server) Protect(repository string, accepts func(user, token string) bool) {
	s.Mux.HandleFunc("/"+repository+"/", func(w http.ResponseWriter, r *http.Request) {
		if user, token, _ := r.BasicAuth(); !accepts(user, token) {
			http.Error(w, "log in", http.StatusUnauthorized)
			return
		}
		s.Backend.ServeHTTP(w, r)
	})
}

// Allow sets the one key that SSH accepts, as a line of authorized_keys.
func (s *Server) Allow(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.allowed = key
}

// NewHostKey replaces the Ed25519 host key, and returns the new fingerprint.
func (s *Server) NewHostKey() string {
	_, key, err := ed25519.GenerateKey(nil)
	s.must(err)
	return s.AddHostKey(key)
}

// AddHostKey adds a host key or replaces the one of its type, and returns its fingerprint.
func (s *Server) AddHostKey(key crypto.Signer) string {
	signer, err := ssh.NewSignerFromSigner(key)
	s.must(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hostKeys = append(s.hostKeys, signer)
	return ssh.FingerprintSHA256(signer.PublicKey())
}

func (s *Server) sshConfig() *ssh.ServerConfig {
	s.mu.Lock()
	defer s.mu.Unlock()
	allowed := s.allowed
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if !strings.HasPrefix(allowed, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))) {
			return nil, errors.New("unknown key")
		}
		return nil, nil
	}}
	for _, key := range s.hostKeys {
		config.AddHostKey(key)
	}
	return config
}

func (s *Server) serveSSH(conn net.Conn) {
	defer conn.Close()
	_, channels, requests, err := ssh.NewServerConn(conn, s.sshConfig())
	if err != nil {
		return
	}
	go ssh.DiscardRequests(requests)
	for opened := range channels {
		if channel, requests, err := opened.Accept(); err == nil {
			s.serveSession(channel, requests)
		}
	}
}

func (s *Server) serveSession(channel ssh.Channel, requests <-chan *ssh.Request) {
	defer channel.Close()
	env := []string{"PATH=" + os.Getenv("PATH")}
	for r := range requests {
		var variable struct{ Name, Value string }
		if r.Type == "env" && ssh.Unmarshal(r.Payload, &variable) == nil && !s.OldProtocol.Load() {
			env = append(env, variable.Name+"="+variable.Value)
		}
		var run struct{ Command string }
		if r.Type != "exec" || ssh.Unmarshal(r.Payload, &run) != nil {
			continue
		}
		_ = r.Reply(true, nil) // the client notices
		name := strings.Trim(strings.TrimPrefix(run.Command, "git-upload-pack "), "'")
		c := exec.Command("git", "upload-pack", filepath.Join(s.dir, name))
		c.Env, c.Stdout, c.Stderr = env, channel, channel.Stderr()
		if in, err := c.StdinPipe(); err == nil {
			go func() {
				defer in.Close()
				_, _ = io.Copy(in, channel) // until either side ends
			}()
			_ = c.Run() // the client gets its message
		}
		return
	}
}
