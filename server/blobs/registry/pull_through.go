package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"slipway/api"
	"slipway/server/blobs/registry/peers"
)

// manifestRef matches a tag or a digest.
var manifestRef = regexp.MustCompile(`^(\w[\w.-]{0,127}|sha256:[0-9a-f]{64})$`)

// fromPeers serves content that is not on this server but may be on another one. It returns false for all other
// requests, and for content that no server has: distribution responds to those.
func (r *Registry) fromPeers(w http.ResponseWriter, req *http.Request) bool {
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		return false
	}
	blob, manifest := blobPath.FindStringSubmatch(req.URL.Path), manifestPath.FindStringSubmatch(req.URL.Path)
	switch {
	case blob != nil:
		return !r.hasBlob(blob[1], blob[2]) && r.may(req, blob[1], ActionPull) && r.blobFromPeers(w, req, blob[1], blob[2])
	case manifest != nil && manifestRef.MatchString(manifest[2]):
		return !r.hasManifest(manifest[1], manifest[2]) && r.may(req, manifest[1], ActionPull) &&
			r.manifestFromPeers(w, req, manifest[1], manifest[2])
	}
	return false
}

// may reports whether the user of a request may perform an action in a repository. If not, distribution sends the
// error.
func (r *Registry) may(req *http.Request, repo, action string) bool {
	if _, err := reference.WithName(repo); err != nil {
		return false
	}
	user, password, _ := req.BasicAuth()
	return r.config.Authorize(user, password, repo, action) == nil
}

// blobFromPeers sends a blob to the client while it is being fetched from a peer.
func (r *Registry) blobFromPeers(w http.ResponseWriter, req *http.Request, repo, hex string) bool {
	h := w.Header()
	if req.Method == http.MethodHead {
		found := r.peers.Have(req.Context(), peerBlob(repo, hex))
		if len(found) == 0 {
			return false
		}
		setBlobHeader(h, hex)
		if found[0].Size >= 0 {
			h.Set("Content-Length", strconv.FormatInt(found[0].Size, 10))
		}
		w.WriteHeader(http.StatusOK)
		return true
	}

	f := r.join(req.Context(), repo, hex)
	defer f.leave()
	content, err := f.reader(req.Context())
	if err != nil {
		return r.refuseMissing(w, req, err)
	}
	if content == nil {
		return false
	}
	setBlobHeader(h, hex)
	http.ServeContent(w, req, "", time.Time{}, content)
	if content.err != nil {
		r.config.Logger.Warn("blob sent in part", "path", req.URL.Path, "err", content.err)
		panic(http.ErrAbortHandler) // so that the client notices that the blob is incomplete
	}
	return true
}

func setBlobHeader(h http.Header, hex string) {
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Docker-Content-Digest", "sha256:"+hex)
	h.Set("ETag", `"sha256:`+hex+`"`)
}

// manifestFromPeers sends a manifest from a peer. It does not store it here, because everything that it refers to has
// to be stored first: Follow does that.
func (r *Registry) manifestFromPeers(w http.ResponseWriter, req *http.Request, repo, ref string) bool {
	head := req.Method == http.MethodHead
	if head && len(r.peers.Have(req.Context(), peerManifest(repo, ref))) == 0 {
		return false
	}
	doc, err := r.peerManifest(req.Context(), repo, ref)
	if tagged := !strings.Contains(ref, ":"); err != nil && (head || tagged) {
		return false // a push may ask for something new, and must work while a server is down
	}
	if err != nil {
		return r.refuseMissing(w, req, err)
	}
	h := w.Header()
	h.Set("Content-Type", doc.MediaType)
	h.Set("Content-Length", strconv.Itoa(len(doc.Body)))
	h.Set("Docker-Content-Digest", doc.Digest)
	h.Set("ETag", `"`+doc.Digest+`"`)
	w.WriteHeader(http.StatusOK)
	if !head {
		_, _ = w.Write(doc.Body) // the client may have disconnected
	}
	r.hints.add(Image{Repository: repo, Digest: doc.Digest})
	if r.config.Shared(repo) {
		signal(r.nudged) // its tags are missing here too
	}
	return true
}

// peerManifest gets a manifest by digest or tag from a peer.
func (r *Registry) peerManifest(ctx context.Context, repo, ref string) (peers.Document, error) {
	return r.peers.Document(ctx, peerManifest(repo, ref), func(d peers.Document) error {
		got := digest.FromBytes(d.Body).String()
		if want, err := digest.Parse(ref); err == nil && want.String() != got || d.Digest != got {
			return fmt.Errorf("it sent a manifest of digest %s for %s and said %q", got, ref, d.Digest)
		}
		return nil
	})
}

// refuseMissing sends the error if content could not be fetched from the peers. For not_found it returns false, and
// distribution responds.
func (r *Registry) refuseMissing(w http.ResponseWriter, req *http.Request, err error) bool {
	status := http.StatusServiceUnavailable
	switch {
	case req.Context().Err() != nil:
		return true // the client has disconnected
	case api.CodeOf(err) == api.CodeNotFound:
		return false
	case api.CodeOf(err) == api.CodeExhausted:
		status = http.StatusInsufficientStorage
	}
	r.config.Logger.Warn("content not got from another server", "path", req.URL.Path, "err", err)
	writeError(w, status, err.Error())
	return true
}

// writeError sends an error in the format of the distribution protocol.
func writeError(w http.ResponseWriter, status int, message string) {
	writeCode(w, status, "UNAVAILABLE", message)
}

func writeCode(w http.ResponseWriter, status int, code, message string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	type item struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	}
	// the client may have disconnected
	_ = json.NewEncoder(w).Encode(map[string][]item{"errors": {{code, message}}})
}

// gather fetches the content of a pushed manifest that only other servers have, because the client learned from HEAD
// that it need not send it again. It returns false if it has sent an error.
func (r *Registry) gather(w http.ResponseWriter, req *http.Request) bool {
	m := manifestPath.FindStringSubmatch(req.URL.Path)
	if m == nil || req.Method != http.MethodPut || !r.may(req, m[1], ActionPush) {
		return true
	}
	body, ok := peekManifest(req)
	if !ok {
		return true
	}
	var doc struct {
		Config            descriptor
		Layers, Manifests []descriptor
	}
	if json.Unmarshal(body, &doc) != nil || len(doc.Layers)+len(doc.Manifests) > gatherMax {
		return true
	}
	for _, d := range doc.Manifests {
		if err := r.Replicate(req.Context(), m[1], d.Digest); isTemporary(err) {
			return !r.refuseMissing(w, req, err)
		}
	}
	for _, d := range append(doc.Layers, doc.Config) {
		hex, ok := strings.CutPrefix(d.Digest, "sha256:")
		if !ok || !manifestRef.MatchString(d.Digest) {
			continue
		}
		if err := r.fetchBlob(req.Context(), m[1], hex); isTemporary(err) {
			return !r.refuseMissing(w, req, err)
		}
	}
	return true
}

// gatherMax limits how many blobs this server asks its peers for because of one manifest. No real image has more.
const gatherMax = 1000

func isTemporary(err error) bool {
	return api.CodeOf(err) == api.CodeUnavailable || api.CodeOf(err) == api.CodeExhausted
}

// descriptor is the part of an OCI descriptor that is read before distribution gets a manifest.
type descriptor struct {
	Digest string
	URLs   []string
}
