package vault

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/s3"
	"slipway/internal/space"
	"slipway/server/blobs/bucket"
)

// rack is some servers with their vaults, and perhaps a bucket.
type rack struct {
	t       *testing.T
	servers []*server
	s3      *s3.Server
	folders atomic.Pointer[[]bucket.Folder]
	// before is called for each request to the bucket.
	before atomic.Pointer[func(*http.Request)]
}

type server struct {
	*Store
	dir, url   string
	term       atomic.Uint64
	leads, cut atomic.Bool
	free       atomic.Int64
	handler    atomic.Pointer[http.Handler]
}

// newRack returns a rack that its first server leads.
func newRack(t *testing.T, servers int) *rack {
	r := &rack{t: t}
	r.folders.Store(new([]bucket.Folder))
	for range servers {
		s := &server{dir: t.TempDir()}
		s.free.Store(int64(100 * api.GiB))
		web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if s.cut.Load() {
				panic(http.ErrAbortHandler)
			}
			(*s.handler.Load()).ServeHTTP(w, req)
		}))
		t.Cleanup(web.Close)
		s.url, r.servers = web.URL, append(r.servers, s)
	}
	for _, s := range r.servers {
		r.start(s)
	}
	r.elect(r.servers[0])
	return r
}

// start opens the vault of a server, as after a restart.
func (r *rack) start(s *server) {
	r.t.Helper()
	var err error
	s.Store, err = New(Config{
		Dir: s.dir, Key: Key{1}, Client: r.client(),
		Term:    func() (uint64, bool) { return s.term.Load(), s.leads.Load() },
		Folders: func() ([]bucket.Folder, error) { return *r.folders.Load(), nil },
		Peers: func() (peers []Peer, _ error) {
			for n, p := range r.servers {
				if p != s {
					peers = append(peers, Peer{Name: fmt.Sprint("s", n), URL: p.url, Voter: true})
				}
			}
			return peers, nil
		},
		Measure: func(string) (space.Disk, error) {
			return space.Disk{Size: 10 * api.GiB, Free: api.Bytes(s.free.Load())}, nil
		},
	})
	must(r.t, err)
	store := s.Store
	r.t.Cleanup(store.end)
	s.handler.Store(new(store.Handler(func(*http.Request) error { return nil })))
}

// elect makes a server the leader of a new term.
func (r *rack) elect(leader *server) {
	term := r.servers[0].term.Load() + 1
	for _, s := range r.servers {
		s.term.Store(term)
		s.leads.Store(s == leader)
	}
}

// withBucket gives the rack a bucket.
func (r *rack) withBucket() bucket.Folder {
	r.s3 = s3.New("backups", "ann", "secret")
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if before := r.before.Load(); before != nil {
			(*before)(req)
		}
		r.s3.ServeHTTP(w, req)
	}))
	r.t.Cleanup(web.Close)
	client, err := bucket.Open(api.BackupStore{Endpoint: web.URL, Bucket: "backups", AccessKey: "ann", Region: "r"}, "secret")
	must(r.t, err)
	f := bucket.Folder{Client: client, Prefix: "rack/"}
	r.folders.Store(&[]bucket.Folder{f})
	return f
}

// mirror runs a Mirror on a server until stop, and waits for its list.
func (r *rack) mirror(s *server) (m *Mirror, stop func()) {
	m = s.NewMirror((*r.folders.Load())[0], func() time.Time { return time.Now().Add(time.Second) })
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	r.t.Cleanup(stop)
	r.await(m, "the list", func(p Progress) bool { return p.Known })
	return m, stop
}

func (r *rack) await(m *Mirror, what string, ok func(Progress) bool) {
	r.t.Helper()
	await.For(r.t, what, time.Minute, func() (string, bool) { p := m.Progress(); return fmt.Sprint(p), ok(p) })
}

func (r *rack) awaitAll(m *Mirror) {
	r.t.Helper()
	r.await(m, "all files in the bucket", func(p Progress) bool { return p.Waiting == 0 && p.Problem == nil })
}

// settle lets every server that can be reached compare its index and fetch what it lacks, as if it were later.
func (r *rack) settle(later time.Duration) {
	r.t.Helper()
	for _, s := range r.servers {
		if !s.cut.Load() {
			must(r.t, s.exchange(r.t.Context(), time.Now().Add(later)))
			must(r.t, s.repair(r.t.Context()))
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// put stores random bytes, and returns them.
func put(t *testing.T, s *server, name string, size int) []byte {
	t.Helper()
	content := make([]byte, size)
	rand.Read(content)
	_, err := s.Put(t.Context(), name, bytes.NewReader(content))
	must(t, err)
	return content
}

func read(t *testing.T, s *server, name string) ([]byte, error) {
	r, err := s.Get(t.Context(), name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

func expect(t *testing.T, s *server, name string, want []byte) {
	t.Helper()
	if got, err := read(t, s, name); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s: %d bytes instead of %d, or others: %v", name, len(got), len(want), err)
	}
}

func expectNames(t *testing.T, s *server, folder string, want ...string) {
	t.Helper()
	files, err := s.List(t.Context(), folder)
	var got []string
	for _, f := range files {
		got = append(got, f.Name)
	}
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s has %q, want %q: %v", folder, got, want, err)
	}
}

// pathOf returns where a server has a file.
func pathOf(s *server, name string) string {
	e, _ := s.lookUp(name)
	return s.at(e)
}

// damage flips a bit of the copy on a server, at a percentage of its length.
func damage(t *testing.T, s *server, name string, percent int) {
	t.Helper()
	b, err := os.ReadFile(pathOf(s, name))
	must(t, err)
	b[len(b)*percent/100] ^= 1
	must(t, os.WriteFile(pathOf(s, name), b, 0o600))
}

// objectOf returns the name of a file in the bucket.
func objectOf(s *server, name string) string {
	e, _ := s.lookUp(name)
	return "rack/" + e.id.String()
}

// client returns a client with connections of its own, which end with the test.
func (r *rack) client() *http.Client {
	c := &http.Client{Transport: &http.Transport{}}
	r.t.Cleanup(c.CloseIdleConnections)
	return c
}
