// Package upstream imitates a public image registry: Debian's docker-registry behind a proxy that issues tokens,
// redirects downloads, counts pulls as Docker Hub does, and fails on request.
package upstream

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// The login for the repositories below private/.
const (
	User     = "ann"
	Password = "registry-password"
)

// Registry is a running registry.
type Registry struct {
	// Addr is the host and port in the names of its images, and CA its certificate in PEM.
	Addr string
	CA   []byte
	// Status, unless it is 0, is the answer to all requests for manifests and blobs.
	Status atomic.Int64
	// Stalls is how many of the next large downloads stop halfway, on an open connection. Each one expires all tokens.
	Stalls atomic.Int64
	// NoRanges makes every download start at its first byte.
	NoRanges atomic.Bool

	backend                       string
	proxy                         http.Handler
	epoch                         atomic.Int64 // of valid tokens
	requests, pulls, blobs, bytes atomic.Int64
}

// Counts has the number of all requests, of GET requests for manifests, and of downloads and their bytes.
type Counts struct{ Requests, Pulls, Blobs, Bytes int64 }

// Start serves a registry on l until the test ends.
func Start(t *testing.T, l net.Listener) *Registry {
	t.Helper()
	return serve(t, l, StartPlain(t))
}

// StartMirror serves docker-registry on l as a pull-through cache of r.
func (r *Registry) StartMirror(t *testing.T, l net.Listener) *Registry {
	t.Helper()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, r.CA, 0o600); err != nil {
		t.Fatal(err)
	}
	return serve(t, l, startBackend(t, fmt.Sprintf("proxy: {remoteurl: %q}\n", "https://"+r.Addr), "SSL_CERT_FILE="+ca))
}

func serve(t *testing.T, l net.Listener, backend string) *Registry {
	r := &Registry{Addr: l.Addr().String(), backend: backend}
	r.proxy = httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: r.backend})
	cert, ca := Certificate(t, &x509.Certificate{IPAddresses: []net.IP{l.Addr().(*net.TCPAddr).IP}})
	r.CA = ca
	server := &httptest.Server{Listener: l, TLS: &tls.Config{Certificates: []tls.Certificate{cert}},
		Config: &http.Server{Handler: http.HandlerFunc(r.serve), ErrorLog: log.New(io.Discard, "", 0)}}
	server.StartTLS()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return r
}

// StartPlain runs docker-registry without the proxy and without TLS, and returns its address.
func StartPlain(t *testing.T) (addr string) {
	t.Helper()
	return startBackend(t, "")
}

// startBackend runs docker-registry with more settings and environment variables.
func startBackend(t *testing.T, settings string, env ...string) (addr string) {
	t.Helper()
	need.Program(t, "docker-registry")
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr = free.Addr().String()
	free.Close()
	dir := t.TempDir()
	file := filepath.Join(dir, "config.yml")
	config := fmt.Sprintf(
		"version: 0.1\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {addr: %q, relativeurls: true}\n", dir, addr)
	if err := os.WriteFile(file, []byte(config+settings), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "docker-registry", "serve", file)
	cmd.Env = append(os.Environ(), env...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	await.Until(time.Minute, func() (string, bool) {
		var conn net.Conn
		if conn, err = net.Dial("tcp", addr); err == nil {
			conn.Close()
		}
		return "", err == nil
	})
	if err != nil {
		t.Fatalf("docker-registry does not listen: %v", err)
	}
	return addr
}

// Push stores an image or an index under a name such as team/app:1, and returns its full name.
func (r *Registry) Push(t *testing.T, as string, image remote.Taggable) string {
	t.Helper()
	ref, err := name.ParseReference(r.backend + "/" + as)
	if err == nil {
		err = remote.Push(ref, image, remote.WithContext(t.Context()))
	}
	if err != nil {
		t.Fatal(err)
	}
	return r.Addr + "/" + as
}

// Count returns what was requested since the last call.
func (r *Registry) Count() Counts {
	return Counts{r.requests.Swap(0), r.pulls.Swap(0), r.blobs.Swap(0), r.bytes.Swap(0)}
}

func (r *Registry) serve(w http.ResponseWriter, req *http.Request) {
	r.requests.Add(1)
	path := req.URL.Path
	switch status := int(r.Status.Load()); {
	case path == "/token":
		user, password, _ := req.BasicAuth()
		fmt.Fprintf(w, `{"token": %q}`, r.token(user == User && password == Password))
	case path == "/storage":
		r.download(w, req)
	case !r.allows(req):
		w.Header().Set("WWW-Authenticate", `Bearer realm="https://`+r.Addr+`/token",service="registry"`)
		refuse(w, http.StatusUnauthorized)
	case status != 0:
		refuse(w, status)
	case strings.Contains(path, "/blobs/"):
		http.Redirect(w, req, "/storage?"+path, http.StatusTemporaryRedirect)
	default:
		if req.Method == http.MethodGet && strings.Contains(path, "/manifests/") {
			r.pulls.Add(1)
		}
		r.proxy.ServeHTTP(w, req)
	}
}

func (r *Registry) token(loggedIn bool) string { return fmt.Sprintf("%t-%d", loggedIn, r.epoch.Load()) }

func (r *Registry) allows(req *http.Request) bool {
	token := strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")
	return token == r.token(true) || token == r.token(false) && !strings.HasPrefix(req.URL.Path, "/v2/private/")
}

func refuse(w http.ResponseWriter, status int) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errors": [{"code": "UNKNOWN", "message": "the registry says %s"}]}`, http.StatusText(status))
}

func (r *Registry) download(w http.ResponseWriter, req *http.Request) {
	const large = 10_000 // bytes; more than a configuration has
	r.blobs.Add(1)
	req.URL.Path, req.URL.RawQuery = req.URL.RawQuery, ""
	if r.NoRanges.Load() {
		req.Header.Del("Range")
	}
	answer := httptest.NewRecorder()
	r.proxy.ServeHTTP(answer, req)
	body := answer.Body.Bytes()
	stalls := len(body) > large && r.Stalls.Add(-1) >= 0
	if stalls {
		body = body[:len(body)/2]
		r.epoch.Add(1)
	}
	r.bytes.Add(int64(len(body)))
	maps.Copy(w.Header(), answer.Header())
	w.WriteHeader(answer.Code)
	_, _ = w.Write(body)
	if stalls {
		_ = http.NewResponseController(w).Flush()
		<-req.Context().Done()
	}
}
