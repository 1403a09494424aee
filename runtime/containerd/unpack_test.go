package containerd

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/opencontainers/go-digest"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/runtime/runtimetest"
)

// newLayer returns the files of a layer that no image has yet, the digest of its blob, and the blob.
func newLayer(t *testing.T) (files []runtimetest.File, name string, blob []byte) {
	t.Helper()
	var text strings.Builder
	for range 10_000 {
		text.WriteString(rand.Text())
	}
	files = []runtimetest.File{{Name: "implied/" + rand.Text(), Text: text.String()}}
	r, err := layer(t, files).Compressed()
	if err == nil {
		defer r.Close()
		blob, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return files, digest.FromBytes(blob).String(), blob
}

// unpacked returns the copies of a file of a layer that the snapshots have.
func (m *machine) unpacked(t *testing.T, name string) []string {
	t.Helper()
	dir, err := m.engine.LayersDir(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found, err := filepath.Glob(filepath.Join(dir, "snapshots/*/fs", name))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func TestPullUnpacksLayersWhileTheyArrive(t *testing.T) {
	need.Rack(t)
	m := newMachine(t)
	t.Run("only the files are kept, with their modes", func(t *testing.T) {
		defer syscall.Umask(syscall.Umask(0o077))
		files, name, _ := newLayer(t)
		if _, err := m.engine.Pull(t.Context(), m.push(t, runtimetest.Image{Files: files}), nil); err != nil {
			t.Fatal(err)
		}
		if _, err := m.engine.client.ContentStore().Info(t.Context(), digest.Digest(name)); !errdefs.IsNotFound(err) {
			t.Errorf("the layer in the content store: %v", err)
		}
		found := m.unpacked(t, files[0].Name)
		if len(found) != 1 {
			t.Fatalf("copies of the file: %q", found)
		}
		if dir, err := os.Stat(filepath.Dir(found[0])); err != nil || dir.Mode().Perm() != 0o755 {
			t.Errorf("its directory: %v, %v", dir, err)
		}
	})
	t.Run("images that share a layer fetch it once", func(t *testing.T) {
		files, name, _ := newLayer(t)
		var refs []string
		for i := range 4 {
			refs = append(refs, m.push(t, runtimetest.Image{Files: files, Labels: map[string]string{"n": fmt.Sprint(i)}}))
		}
		var fetches atomic.Int32
		m.intercept(t, func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, name) {
				fetches.Add(1)
			}
			return false
		})
		var pulls sync.WaitGroup
		for _, ref := range refs {
			pulls.Go(func() {
				if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
					t.Error(err)
				}
			})
		}
		if pulls.Wait(); fetches.Load() != 1 {
			t.Errorf("%d fetches", fetches.Load())
		}
	})
	t.Run("an error of the disk is not one of the registry", func(t *testing.T) {
		ref := m.push(t, runtimetest.Image{Files: []runtimetest.File{{Name: strings.Repeat("x", 300)}}})
		_, err := m.engine.Pull(t.Context(), ref, nil)
		if err == nil || api.CodeOf(err) == api.CodeUnavailable || !strings.Contains(err.Error(), "file name too long") {
			t.Errorf("got %v (code %q)", err, api.CodeOf(err))
		}
	})
	for name, c := range map[string]struct {
		spoilt, cut bool
		times       int32 // for how many requests
		want        api.Code
	}{
		"cut once":              {cut: true, times: 1},
		"wrong bytes once":      {spoilt: true, times: 1},
		"wrong bytes, then cut": {spoilt: true, cut: true, times: 1},
		"always cut":            {cut: true, times: 100, want: api.CodeUnavailable},
		"always wrong and cut":  {spoilt: true, cut: true, times: 100, want: api.CodeUnavailable},
		"always wrong":          {spoilt: true, times: 100, want: api.CodeInvalid},
	} {
		t.Run(name, func(t *testing.T) {
			files, name, blob := newLayer(t)
			ref, wrong := m.push(t, runtimetest.Image{Files: files}), slices.Clone(blob)
			if c.spoilt {
				clear(wrong[100:2000])
			}
			if c.cut {
				wrong = wrong[:len(wrong)/2]
			}
			var asked atomic.Int32
			m.intercept(t, func(w http.ResponseWriter, r *http.Request) bool {
				if !strings.HasSuffix(r.URL.Path, name) {
					return false
				}
				w.Header().Set("Content-Length", fmt.Sprint(len(blob))) // it ignores ranges
				if asked.Add(1) <= c.times {
					w.Write(wrong)
				} else {
					w.Write(blob)
				}
				return true
			})
			_, err := m.engine.Pull(t.Context(), ref, nil)
			if (err == nil) != (c.want == "") || err != nil && api.CodeOf(err) != c.want {
				t.Fatalf("got %v (code %q), want code %q", err, api.CodeOf(err), c.want)
			}
			if _, found := m.engine.Image(t.Context(), ref); err != nil && api.CodeOf(found) != api.CodeNotFound {
				t.Errorf("the image after the failure: %v", found)
			}
			asked.Store(c.times)
			if _, err := m.engine.Pull(t.Context(), ref, nil); err != nil {
				t.Fatalf("once it is over: %v", err)
			}
			if !slices.ContainsFunc(m.unpacked(t, files[0].Name), func(file string) bool {
				text, _ := os.ReadFile(file)
				return string(text) == files[0].Text
			}) {
				t.Error("no snapshot has the file")
			}
		})
	}
}
