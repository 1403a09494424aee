package vault

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/e2e/s3"
	"slipway/server/blobs/bucket"
)

func inBucket(t *testing.T, s *server) (names []string) {
	files, err := s.List(t.Context(), "")
	must(t, err)
	for _, f := range files {
		if f.InBucket {
			names = append(names, f.Name)
		}
	}
	return names
}

// TestSmallFilesPass: small files reach the bucket while the upload of a large one hangs. What the large one replaces
// stays there until it has arrived.
func TestSmallFilesPass(t *testing.T) {
	r := newRack(t, 1)
	r.withBucket()
	s := r.servers[0]
	put(t, s, "old", 10)
	m, _ := r.mirror(s)
	r.awaitAll(m)
	old, hangs := objectOf(s, "old"), make(chan struct{})
	r.before.Store(new(func(req *http.Request) {
		if strings.Contains(req.URL.Path, "large") {
			select {
			case <-hangs:
			case <-t.Context().Done():
			}
		}
	}))
	for _, name := range []string{"large1", "large2", "large3"} {
		put(t, s, name, smallMax+1)
	}
	must(t, s.Remove(t.Context(), "old"))
	put(t, s, "small", 10)
	r.await(m, "the small file", func(p Progress) bool { return p.Files == 1 })
	must(t, m.tidy(t.Context()))
	r.settle(1000 * time.Hour)
	if got := inBucket(t, s); !slices.Equal(got, []string{"small"}) || !slices.Contains(r.s3.Names(), old) {
		t.Errorf("%q are in the bucket, which has %q", got, r.s3.Names())
	}
	close(hangs)
	r.awaitAll(m)
	must(t, m.tidy(t.Context()))
	if names := r.s3.Names(); len(names) != 4 || slices.Contains(names, old) {
		t.Errorf("in the end the bucket has %q", names)
	}
}

// TestFailingBucket: a file that the bucket refuses or spoils does not count, the reason is known, and it gets there
// afterwards. A file that is removed meanwhile does not come back from the bucket under a new leader.
func TestFailingBucket(t *testing.T) {
	for want, fail := range map[string]func(*s3.Server){
		"Maintenance":            func(s *s3.Server) { s.Fail(s3.Away) },
		"it is full":             func(s *s3.Server) { s.Fail(s3.Full) },
		"is not what was stored": func(s *s3.Server) { s.Spoil(true) },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			r := newRack(t, 3)
			r.withBucket()
			a, b := r.servers[0], r.servers[1]
			m, stop := r.mirror(a)
			put(t, a, "removed", 10)
			r.awaitAll(m)
			fail(r.s3)
			put(t, a, "new", 1000)
			must(t, a.Remove(t.Context(), "removed"))
			r.await(m, "the problem", func(p Progress) bool { return p.Problem != nil })
			if p := m.Progress(); !strings.Contains(p.Problem.Error(), want) || p.Waiting != 1 || inBucket(t, a) != nil {
				t.Errorf("%+v, with %q in the bucket", p, inBucket(t, a))
			}
			r.settle(1000 * time.Hour)
			r.settle(1000 * time.Hour)
			r.s3.Fail(s3.None)
			r.s3.Spoil(false)
			r.awaitAll(m)
			stop()
			r.elect(b)
			m, _ = r.mirror(b)
			expectNames(t, b, "", "new")
			must(t, m.tidy(t.Context()))
			if names := r.s3.Names(); len(names) != 1 || len(inBucket(t, b)) != 1 {
				t.Errorf("the bucket has %q", names)
			}
		})
	}
}

// TestCheck: files that are missing or damaged in the bucket are found and stored again. With the bucket alone, a server
// has them all, and so has a rack that inherits them, which leaves that folder alone.
func TestCheck(t *testing.T) {
	r := newRack(t, 1)
	folder := r.withBucket()
	s := r.servers[0]
	m, stop := r.mirror(s)
	contents := map[string][]byte{}
	for _, name := range []string{"damaged", "fine", "missing"} {
		contents[name] = put(t, s, name, 1000)
	}
	r.awaitAll(m)
	r.s3.Damage(objectOf(s, "damaged"))
	r.s3.Lose(objectOf(s, "missing"))
	for _, want := range [][]string{{"missing", "damaged"}, nil} {
		if bad, err := m.Check(t.Context(), func(string) bool { return true }); err != nil || !slices.Equal(bad, want) {
			t.Errorf("the check finds %q, want %q: %v", bad, want, err)
		}
		r.awaitAll(m)
	}
	stop()
	s.dir = t.TempDir()
	r.start(s)
	_, stop = r.mirror(s)
	for name, content := range contents {
		expect(t, s, name, content)
	}
	stop()

	before := r.s3.Names()
	s.dir = t.TempDir()
	r.start(s)
	r.folders.Store(&[]bucket.Folder{{Client: folder.Client, Prefix: "second/"}, folder})
	must(t, s.Inherit(t.Context(), folder))
	expect(t, s, "fine", contents["fine"])
	m, _ = r.mirror(s)
	must(t, s.Remove(t.Context(), "fine"))
	r.settle(0)
	r.awaitAll(m)
	must(t, m.tidy(t.Context()))
	if names := r.s3.Names(); len(names) != 5 || !slices.Equal(names[:3], before) {
		t.Errorf("the bucket has %q", names)
	}
}
