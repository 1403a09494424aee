package containerd

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/containerd/v2/pkg/archive"
	"github.com/google/go-cmp/cmp"
	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// randomLayer has few names, so that its entries replace each other. Its links try to lead to a directory outside.
func randomLayer(t *testing.T, random *rand.Rand, outside string) (_ []byte, links bool) {
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	name := func() string {
		return pick("", "", "", "/", "./", "../") + pick("", "a/", "a/", "b/", "a/b/", "l/") + pick("a", "b", "f", "g", "h", "l")
	}
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	for range 1 + random.IntN(8) {
		h := &tar.Header{Name: name(), Mode: int64(random.IntN(0o10000)), Uid: random.IntN(2), Gid: random.IntN(2),
			Typeflag: tar.TypeReg}
		// The time goes with the name, because containerd gives a file that of the directory which it has replaced.
		h.ModTime = time.Unix(int64(h.Name[len(h.Name)-1]), 0)
		switch random.IntN(10) {
		case 0, 1:
			h.Typeflag = tar.TypeDir
		case 2, 3:
			h.Typeflag, h.Linkname = tar.TypeSymlink, pick(outside, outside+"/f", "../../outside", "/", "a", "/b")
			links = true
		case 4:
			h.Name = pick("a/.wh.f", "b/.wh..wh..opq", ".wh.b")
		case 5:
			h.PAXRecords = map[string]string{"SCHILY.xattr.user.test": "value"}
		}
		var content []byte
		if h.Typeflag == tar.TypeReg {
			content = bytes.Repeat([]byte(h.Name), random.IntN(600))
		}
		h.Size = int64(len(content))
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		w.Write(content) // into memory
	}
	w.Close()
	return layer.Bytes(), links
}

// filesIn describes all below a directory. Times that are not from a header count as equal.
func filesIn(t *testing.T, root string, times bool) (all []string) {
	err := filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		var s unix.Stat_t
		if err != nil || unix.Lstat(file, &s) != nil {
			return err
		}
		if !times {
			s.Mtim.Sec = 0
		}
		var content []byte
		if d.Type().IsRegular() {
			content, _ = os.ReadFile(file)
		}
		target, _ := os.Readlink(file)
		attributes, _ := unix.Llistxattr(file, nil)
		all = append(all, fmt.Sprintf("%s %o %d:%d %d %s %d %s", strings.TrimPrefix(file, root), s.Mode, s.Uid, s.Gid,
			min(s.Mtim.Sec, 1e9), target, attributes, digest.FromBytes(content)))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// TestLayersAreWrittenAsByContainerd, and never outside of their directory.
func TestLayersAreWrittenAsByContainerd(t *testing.T) {
	need.Containers(t)
	compared, seeds := 0, need.Size(300, 1500)
	for seed := range seeds {
		dir := t.TempDir()
		ours, theirs, lower, outside := dir+"/1/fs", dir+"/2/fs", dir+"/lower", dir+"/outside"
		for _, one := range []string{ours, theirs, lower + "/a", outside} {
			if err := os.MkdirAll(one, 0o750); err != nil {
				t.Fatal(err)
			}
		}
		layer, links := randomLayer(t, rand.New(rand.NewPCG(uint64(seed), 0)), outside)
		w, ok := openLayer([]mount.Mount{{Type: "overlay", Options: []string{"upperdir=" + ours, "lowerdir=" + lower}}})
		if !ok {
			need.Missing(t, "Linux 5.6 or later")
		}
		got, err := w.apply(t.Context(), ocispec.MediaTypeImageLayer, bytes.NewReader(layer))
		w.close()
		if left := filesIn(t, outside, false); len(left) > 1 {
			t.Fatalf("seed %d has written outside: %q", seed, left)
		}
		if _, refused := archive.Apply(t.Context(), theirs, bytes.NewReader(layer), w.options...); refused != nil {
			continue
		}
		if err != nil || got.Digest != digest.FromBytes(layer) {
			t.Fatalf("seed %d: %s, %v", seed, got.Digest, err)
		}
		// containerd follows a link that has replaced a directory, and sets the time of what it leads to.
		if diff := cmp.Diff(filesIn(t, theirs, !links), filesIn(t, ours, !links)); diff != "" {
			t.Errorf("seed %d:\n%s", seed, diff)
		}
		compared++
	}
	if compared < seeds/3 {
		t.Errorf("containerd has taken only %d of %d layers", compared, seeds)
	}
}
