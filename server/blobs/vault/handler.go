package vault

import (
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	"slipway/api"
)

// PeerPath is the path for Handler.
const PeerPath = "/vault/"

// codeHeader has the code of an error.
const codeHeader = "Slipway-Code"

// Handler serves the other servers of the rack. It never asks another server, so requests cannot go in circles.
// authorize returns an error if a request does not come from a server of the rack.
//
//	GET, PUT /vault/file?file=ID    the encrypted content
//	POST     /vault/removals        record them
//	POST     /vault/index           the entries of the shards whose sums differ
func (s *Store) Handler(authorize func(*http.Request) error) http.Handler {
	mux := http.NewServeMux()
	handle := func(method, path string, serve func(http.ResponseWriter, *http.Request, uint64) error) {
		mux.HandleFunc(method+" "+PeerPath+path, func(w http.ResponseWriter, r *http.Request) {
			if err := authorize(r); err != nil {
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
			term, err := strconv.ParseUint(r.URL.Query().Get("term"), 10, 63)
			if err == nil {
				err = serve(w, r, term)
			}
			if err != nil {
				w.Header().Set(codeHeader, string(api.CodeOf(err)))
				http.Error(w, err.Error(), api.HTTPStatus(err))
			}
		})
	}
	handle(http.MethodGet, "file", s.serveFile)
	handle(http.MethodPut, "file", s.takeFile)
	handle(http.MethodPost, "removals", s.takeRemovals)
	handle(http.MethodPost, "index", s.serveIndex)
	return mux
}

func fileOf(r *http.Request) (id, error) {
	text := r.URL.Query().Get("file")
	i, ok := parseID(text)
	if !ok {
		return id{}, api.Errorf(api.CodeInvalid, "%.200q is no file of a vault", text)
	}
	return i, nil
}

func (s *Store) serveFile(w http.ResponseWriter, r *http.Request, _ uint64) error {
	i, err := fileOf(r)
	if err != nil {
		return err
	}
	f, err := s.openCopy(i)
	if err != nil {
		return err
	}
	defer f.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.Copy(w, f) // the other server notices that the file is cut off
	return nil
}

func (s *Store) takeFile(w http.ResponseWriter, r *http.Request, term uint64) error {
	i, err := fileOf(r)
	if err != nil {
		return err
	}
	conn := http.NewResponseController(w)
	defer conn.SetReadDeadline(time.Time{}) //nolint:errcheck // without deadlines, the end of the connection ends it
	return s.receive(r.Context(), term, i, readerFunc(func(p []byte) (int, error) {
		_ = conn.SetReadDeadline(time.Now().Add(stallMax)) // as above
		return r.Body.Read(p)
	}))
}

func (s *Store) takeRemovals(_ http.ResponseWriter, r *http.Request, term uint64) error {
	var paths []string
	if err := json.NewDecoder(r.Body).Decode(&paths); err != nil {
		return err
	}
	removals, err := entriesOf(paths)
	if err != nil {
		return err
	}
	return s.record(term, changesOf(removals)...)
}

func (s *Store) serveIndex(w http.ResponseWriter, r *http.Request, term uint64) error {
	var sums [shards]uint64
	if err := json.NewDecoder(r.Body).Decode(&sums); err != nil {
		return err
	}
	var d difference
	var differs [shards]bool
	s.mu.Lock()
	s.fence = max(s.fence, term)
	for n := range sums {
		if differs[n] = sums[n] != s.sums[n]; differs[n] {
			d.Shards = append(d.Shards, n)
		}
	}
	s.mu.Unlock()
	if len(d.Shards) > 0 {
		d.Entries = pathsOf(s.entries(func(e entry) bool { return differs[shardOf(e.Name)] }))
	}
	_ = json.NewEncoder(w).Encode(d) // an error means that the other server is gone
	return nil
}
