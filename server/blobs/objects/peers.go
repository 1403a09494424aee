package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/durable"
)

// PeerPath is the path for Handler.
const PeerPath = "/objects/"

// Sink receives the bytes of a download. Reset is called with the size before the first byte, and again if the bytes
// so far must be discarded.
type Sink = interface {
	io.Writer
	Reset(size int64) error
}

// Peers are the other servers of the rack. Each serves a Handler.
type Peers interface {
	// Download writes the object at path from the first server that has it, and verifies the digest.
	Download(ctx context.Context, path, digest string, sink Sink) error
	// Holders returns the IDs of the servers that have the object at path.
	Holders(ctx context.Context, path string) []string
	// Spread makes every server fetch the object at path and returns the IDs of those that have it.
	Spread(ctx context.Context, path string) []string
}

// SetPeers sets the other servers. It must be called before the store is used.
func (s *Store) SetPeers(peers Peers) { s.peers = peers }

// Fetch copies an object from a peer to this server, unless it is here already. Concurrent callers share one transfer.
// The error has the code not_found if no server has the object, and unavailable if not every server could be asked.
func (s *Store) Fetch(ctx context.Context, digest string) error {
	path, err := s.path(digest)
	if err != nil {
		return err
	}
	unlock, err := s.lock(ctx, digest)
	if err != nil {
		return fmt.Errorf("fetch object %s: %w", digest, err)
	}
	defer unlock()
	if s.Has(digest) {
		return nil
	}
	if s.peers == nil {
		return api.Errorf(api.CodeNotFound, "object %s is not in the store, and there is no other server", digest)
	}
	if err := s.download(ctx, digest, path); err != nil {
		return fmt.Errorf("fetch object %s: %w", digest, err)
	}
	return nil
}

func (s *Store) download(ctx context.Context, digest, path string) error {
	f, err := os.CreateTemp(s.tmp, "fetch-")
	if err != nil {
		return s.failed("store it", err)
	}
	defer os.Remove(f.Name())
	defer f.Close()
	if err := s.peers.Download(ctx, PeerPath+digest, digest, &fileSink{s, f}); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return s.failed("store it", err)
	}
	now := time.Now()
	s.ages.Lock()
	defer s.ages.Unlock()
	err = errors.Join(os.Chtimes(f.Name(), now, now), os.Rename(f.Name(), path), durable.SyncDir(s.blobs))
	if err != nil {
		return s.failed("store it", err)
	}
	return nil
}

// fileSink is the Sink of a download to a file.
type fileSink struct {
	store *Store
	file  *os.File
}

// Reset implements Sink.
func (f *fileSink) Reset(int64) error {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return f.store.failed("store it", err)
	}
	if err := f.file.Truncate(0); err != nil {
		return f.store.failed("store it", err)
	}
	return nil
}

// Write implements Sink.
func (f *fileSink) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	if err != nil {
		return n, f.store.failed("store it", err)
	}
	return n, nil
}

// lock locks a digest, so that only one caller fetches it.
func (s *Store) lock(ctx context.Context, digest string) (unlock func(), err error) {
	for {
		s.mu.Lock()
		busy, ok := s.fetching[digest]
		if !ok {
			done := make(chan struct{})
			s.fetching[digest] = done
			s.mu.Unlock()
			return func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.fetching, digest)
				close(done)
			}, nil
		}
		s.mu.Unlock()
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// Holds reports whether an object exists. Unlike Has, it does not change the object's age.
func (s *Store) Holds(digest string) bool {
	path, err := s.path(digest)
	if err != nil {
		return false
	}
	_, err = os.Stat(path)
	return err == nil
}

// Missing returns the wanted objects that do not exist here, in the same order.
func (s *Store) Missing(wanted []string) (out []string) {
	for _, digest := range wanted {
		if !s.Holds(digest) {
			out = append(out, digest)
		}
	}
	return out
}

// Holders returns the IDs of the other servers that have an object.
func (s *Store) Holders(ctx context.Context, digest string) []string {
	if s.peers == nil {
		return nil
	}
	return s.peers.Holders(ctx, PeerPath+digest)
}

// Spread makes every other server fetch an object and returns the IDs of those that have it in the end. It waits for
// all servers that answer, until ctx ends.
func (s *Store) Spread(ctx context.Context, digest string) []string {
	if s.peers == nil {
		return nil
	}
	return s.peers.Spread(ctx, PeerPath+digest)
}

// Handler serves the objects of this server to the other servers of the rack. A read never asks other servers, so
// requests cannot go in circles. authorize returns an error if a request does not come from a server of the rack.
//
//	GET, HEAD /objects/DIGEST    also ranges
//	POST      /objects/DIGEST    fetch it, then 204
func (s *Store) Handler(authorize func(*http.Request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if err := authorize(req); err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		digest := strings.TrimPrefix(req.URL.Path, PeerPath)
		switch req.Method {
		case http.MethodGet, http.MethodHead:
			s.serve(w, req, digest)
		case http.MethodPost:
			if err := s.Fetch(req.Context(), digest); err != nil {
				http.Error(w, err.Error(), api.HTTPStatus(err))
				return
			}
			w.WriteHeader(http.StatusNoContent)
		default:
			http.Error(w, "peers only read", http.StatusMethodNotAllowed)
		}
	})
}

func (s *Store) serve(w http.ResponseWriter, req *http.Request, digest string) {
	f, err := s.Open(digest)
	if err != nil {
		http.Error(w, err.Error(), api.HTTPStatus(err))
		return
	}
	defer f.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("ETag", `"`+filepath.Base(f.Name())+`"`)
	http.ServeContent(w, req, "", time.Time{}, f)
}
