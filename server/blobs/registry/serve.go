package registry

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"slipway/api"
	"slipway/internal/space"
)

// ServeHTTP implements http.Handler for every path below /v2/.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	app, err := r.app()
	if err != nil {
		r.config.Logger.Error("registry does not start", "err", err)
		http.Error(w, "the registry does not start; see the log of the server", http.StatusInternalServerError)
		return
	}
	if refuseReferrers(w, req) || r.peers.Any() && r.fromPeers(w, req) {
		return
	}
	head := req.Method == http.MethodHead
	if head {
		w = &touchWriter{ResponseWriter: w, registry: r, path: req.URL.Path}
	}
	if head && manifestPath.MatchString(req.URL.Path) {
		r.names.RLock()
		defer r.names.RUnlock()
	}
	if req.Method == http.MethodGet || head && !blobPath.MatchString(req.URL.Path) {
		app.ServeHTTP(w, req)
		return
	}

	write := !head && req.Method != http.MethodDelete
	if write {
		req.Body = &upload{ReadCloser: req.Body, registry: r, conn: http.NewResponseController(w)}
		if r.refuseUnsupported(w, req) {
			return
		}
	}
	if !head && !write && r.peers.Any() && !r.deleteFromPeers(w, req) {
		return
	}
	if write && r.peers.Any() {
		if !r.gather(w, req) {
			return
		}
		if manifestPath.MatchString(req.URL.Path) { // gather has read its body
			r.tags.Lock()
			defer r.tags.Unlock()
		}
	}

	// Only a push asks whether a blob exists, and the answer must stay true. So GC must not run meanwhile.
	if err := r.gate.Enter(req.Context()); err != nil {
		return // the client has disconnected
	}
	defer r.gate.Leave()
	if !write {
		app.ServeHTTP(w, req)
		if !head {
			r.removals.Add(1)
		}
		return
	}
	full := &fullWriter{ResponseWriter: w, registry: r, req: req}
	app.ServeHTTP(full, req)
	if full.replaced {
		r.dropUpload(req.Context(), req.URL.Path)
	}
	if m := manifestPath.FindStringSubmatch(req.URL.Path); m != nil && full.created && r.config.Shared(m[1]) {
		signal(r.pushed)
	}
}

// signal wakes the loop that reads ch. Several signals before it reads count as one.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// upload is the body of a write. It fails if the client stalls or the disk gets full.
type upload struct {
	io.ReadCloser
	registry *Registry
	conn     *http.ResponseController
	unseen   api.Bytes // read since the last check of the disk
	allowed  time.Time // when the read deadline was last set
}

// checkEvery is how much an upload may write between two checks of the disk.
const checkEvery = 4 * api.MiB

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	if u.unseen >= checkEvery {
		u.unseen = 0
		if u.registry.full() {
			return 0, syscall.ENOSPC
		}
	}
	// Not before each read, because that is expensive with HTTP/2.
	if now, idle := time.Now(), u.registry.config.UploadIdle; now.Sub(u.allowed) > idle/4 {
		_ = u.conn.SetReadDeadline(now.Add(idle))
		u.allowed = now
	}
	n, err := u.ReadCloser.Read(p)
	u.unseen += api.Bytes(n)
	if errors.Is(err, io.EOF) {
		_ = u.conn.SetReadDeadline(time.Time{}) // the response may take longer
	}
	return n, err
}

var uploadPath = regexp.MustCompile(`^/v2/(.+)/blobs/uploads/([0-9a-f-]{36})$`)

// dropUpload deletes the data of a refused upload, which may be what fills the disk.
func (r *Registry) dropUpload(ctx context.Context, path string) {
	m := uploadPath.FindStringSubmatch(path)
	if m == nil {
		return
	}
	dir := repoPath(m[1]) + "/_uploads/" + m[2]
	// With no free byte left, distribution fails before it closes the file, and deleting an open file frees nothing.
	// If the upload has not written anything yet, there is no file to truncate.
	_ = os.Truncate(filepath.Join(r.config.Root, dir, "data"), 0)
	if err := r.driver.Delete(context.WithoutCancel(ctx), dir); err != nil && !isNotFound(err) {
		r.config.Logger.Warn("refused upload not removed", "path", path, "err", err)
	}
}

// full reports whether the disk has no room for more images.
func (r *Registry) full() bool {
	disk, err := r.config.Measure(r.config.Root)
	return err == nil && disk.Free <= disk.At(space.Images) // after an error, the write itself will fail
}

const fullText = "the disk of the rack's registry is nearly full; enlarge it, or run: slipway rack disk --free"

func (r *Registry) fullError() error {
	return &api.Error{Code: api.CodeExhausted, Message: fullText, Err: syscall.ENOSPC}
}

// fullWriter replaces the response to a write by 507 with an explanation if the disk is full: when an upload starts,
// and instead of any 5xx. distribution checks authorisation before it sends 202 or 5xx, so unauthorised clients do not
// see the explanation.
type fullWriter struct {
	http.ResponseWriter
	registry *Registry
	req      *http.Request
	written  bool
	replaced bool
	created  bool // 201 was sent
}

// WriteHeader implements http.ResponseWriter.
func (w *fullWriter) WriteHeader(status int) {
	if w.written {
		return // distribution responds twice if the client has disconnected
	}
	w.written = true
	began := status == http.StatusAccepted || status == http.StatusCreated
	if status >= 500 {
		w.registry.config.Logger.Error("image write failed", "status", status, "method", w.req.Method, "path", w.req.URL.Path)
	}
	if (status < 500 && !began) || !w.registry.full() {
		w.created = status == http.StatusCreated
		w.ResponseWriter.WriteHeader(status)
		return
	}
	w.replaced = true
	h := w.Header()
	for _, name := range []string{"Location", "Docker-Upload-Uuid", "Docker-Content-Digest", "Range", "Content-Length"} {
		h.Del(name)
	}
	writeError(w.ResponseWriter, http.StatusInsufficientStorage, fullText)
}

// Write implements http.ResponseWriter.
func (w *fullWriter) Write(p []byte) (int, error) {
	if w.replaced {
		return len(p), nil
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap gives http.ResponseController access to the connection.
func (w *fullWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

var (
	blobPath     = regexp.MustCompile(`^/v2/(.+)/blobs/sha256:([0-9a-f]{64})$`)
	manifestPath = regexp.MustCompile(`^/v2/(.+)/manifests/([^/]+)$`)
)

// touchWriter resets the age of a blob or manifest when a client is told that it exists.
type touchWriter struct {
	http.ResponseWriter
	registry *Registry
	path     string
}

// WriteHeader implements http.ResponseWriter.
func (w *touchWriter) WriteHeader(status int) {
	if status == http.StatusOK {
		w.touch()
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *touchWriter) touch() {
	var paths []string
	if m := blobPath.FindStringSubmatch(w.path); m != nil {
		paths = []string{blobData(m[2]), layerLink(m[1], m[2])}
	}
	hex, ok := strings.CutPrefix(w.Header().Get("Docker-Content-Digest"), "sha256:")
	if m := manifestPath.FindStringSubmatch(w.path); m != nil && ok && len(hex) == 64 {
		paths = []string{manifestLink(m[1], hex)}
	}
	w.registry.touch(paths...)
}

// touch resets the age of files in the store.
func (r *Registry) touch(paths ...string) {
	now := time.Now()
	for _, p := range paths {
		// If this fails, the file keeps its age, and the push may have to send it again.
		_ = os.Chtimes(filepath.Join(r.config.Root, p), now, now)
	}
}

// Unwrap gives http.ResponseController access to the connection.
func (w *touchWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// The layout below the root is distribution's on-disk format, which is stable (paths.go in its package storage).

// layoutDirs are created at the start, because listing a missing directory is an error.
var layoutDirs = []string{"docker/registry/v2/repositories", "docker/registry/v2/blobs/sha256"}

func blobData(hex string) string {
	return "/docker/registry/v2/blobs/sha256/" + hex[:2] + "/" + hex + "/data"
}

func repoPath(repo string) string { return "/docker/registry/v2/repositories/" + repo }

func layerLink(repo, hex string) string {
	return repoPath(repo) + "/_layers/sha256/" + hex + "/link"
}

func manifestLink(repo, hex string) string {
	return repoPath(repo) + "/_manifests/revisions/sha256/" + hex + "/link"
}

func tagLink(repo, tag string) string {
	return repoPath(repo) + "/_manifests/tags/" + tag + "/current/link"
}
