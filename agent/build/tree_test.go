package build

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tonistiigi/fsutil"
	"github.com/tonistiigi/fsutil/types"
	"golang.org/x/sync/errgroup"
	"pgregory.net/rapid"
)

// treeOf unpacks an archive.
func treeOf(t testing.TB, archive []byte) *tree {
	t.Helper()
	source, err := unpack(t.Context(), bytes.NewReader(archive), os.TempDir(), unpackLimits{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.close)
	return source
}

func whole(source *tree) buildContext { return buildContext{source, source.root} }

// packets is one end of a connection between a sender and a receiver of files.
type packets struct {
	ctx     context.Context //nolint:containedctx // as a stream of gRPC has one
	in, out chan *types.Packet
}

func (p packets) Context() context.Context { return p.ctx }

func (p packets) SendMsg(m any) error {
	select {
	case p.out <- m.(*types.Packet).CloneVT():
		return nil
	case <-p.ctx.Done():
		return p.ctx.Err()
	}
}

func (p packets) RecvMsg(m any) error {
	select {
	case got, ok := <-p.in:
		if !ok {
			return io.EOF
		}
		to := m.(*types.Packet)
		to.Type, to.Stat, to.ID, to.Data = got.Type, got.Stat, got.ID, got.Data
		return nil
	case <-p.ctx.Done():
		return p.ctx.Err()
	}
}

// transfer updates a directory from a context, with the code that the engine uses for that.
func transfer(t testing.TB, from fsutil.FS, dir string) {
	t.Helper()
	group, ctx := errgroup.WithContext(t.Context())
	there, back := make(chan *types.Packet, 64), make(chan *types.Packet, 64)
	group.Go(func() error {
		defer close(there)
		return fsutil.Send(ctx, packets{ctx, back, there}, from, nil)
	})
	group.Go(func() error {
		mine := func(_ string, s *types.Stat) bool {
			s.Uid, s.Gid = uint32(os.Getuid()), uint32(os.Getgid())
			return true
		}
		return fsutil.Receive(ctx, packets{ctx, there, back}, dir, fsutil.ReceiveOpt{Filter: mine})
	})
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}

// listing describes each file of a context.
func listing(t *testing.T, from fsutil.FS) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := from.Walk(t.Context(), "/", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		content := []byte(info.Sys().(*types.Stat).Linkname)
		if info.Mode().IsRegular() {
			f, err := from.Open(name)
			if err != nil {
				return err
			}
			defer f.Close()
			if content, err = io.ReadAll(f); err != nil {
				return err
			}
		}
		all[name] = fmt.Sprintf("%s %s", info.Mode(), content)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func onDisk(t *testing.T, dir string) fsutil.FS {
	t.Helper()
	files, err := fsutil.NewFS(dir)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// model is a source by the names of its entries. All have the same time, and all files the same size.
type model map[string]entry

var somePath = rapid.Custom(func(t *rapid.T) string {
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "a.b", "b"}), 1, 3).Draw(t, "parts"), "/")
})

// change removes what has a name, and may put something else there.
func (m model) change(t *rapid.T) {
	name := somePath.Draw(t, "name")
	maps.DeleteFunc(m, func(other string, _ entry) bool { return strings.HasPrefix(other+"/", name+"/") })
	e := entry{Header: tar.Header{Name: name, ModTime: time.Unix(1e9, 0),
		Mode: rapid.SampledFrom([]int64{0o700, 0o755}).Draw(t, "mode")}}
	switch e.Typeflag = rapid.SampledFrom([]byte{0, tar.TypeReg, tar.TypeReg, tar.TypeDir, tar.TypeSymlink}).Draw(t, "kind"); e.Typeflag {
	case 0:
		return
	case tar.TypeReg:
		e.content = rapid.SampledFrom([]string{"one", "two"}).Draw(t, "content")
	case tar.TypeSymlink:
		e.Mode, e.Linkname = 0o777, rapid.SampledFrom([]string{"", "../", "/"}).Draw(t, "from")+somePath.Draw(t, "target")
	}
	m[name] = e
	for dir := filepath.Dir(name); dir != "."; dir = filepath.Dir(dir) {
		if m[dir].Typeflag != tar.TypeDir {
			m[dir] = entry{Header: tar.Header{Typeflag: tar.TypeDir, Name: dir, Mode: 0o755}}
		}
	}
}

// entries returns an archive's entries. With hardLinks, equal files are one.
func (m model) entries(hardLinks bool) (all []entry) {
	first := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(m)) {
		e := m[name]
		if key := fmt.Sprint(e.Mode, e.content); hardLinks && e.Typeflag == tar.TypeReg && first[key] != "" {
			e = link(tar.TypeLink, name, first[key])
		} else if e.Typeflag == tar.TypeReg {
			first[key] = name
		}
		all = append(all, e)
	}
	return all
}

func (m model) listing() map[string]string {
	all := map[string]string{}
	for name, e := range m {
		all[name] = fmt.Sprintf("%s %s", e.FileInfo().Mode(), e.content+e.Linkname)
	}
	return all
}

// TestUpdatedContextIsTheWholeSource: whatever changes between builds, the engine's copy has exactly the files of the
// last source. And what a Dockerfile selects of a tree is what it would select on a disk.
func TestUpdatedContextIsTheWholeSource(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(rt *rapid.T) {
		dir, m := t.TempDir(), model{}
		for range rapid.IntRange(2, 4).Draw(rt, "builds") {
			for range rapid.IntRange(1, 6).Draw(rt, "changes") {
				m.change(rt)
			}
			source := treeOf(t, tarball(t, m.entries(rapid.Bool().Draw(rt, "hard links"))...))
			transfer(t, whole(source), dir)
			if diff := cmp.Diff(m.listing(), listing(t, onDisk(t, dir))); diff != "" {
				rt.Fatal(diff)
			}
			filter := &fsutil.FilterOpt{
				FollowPaths:     []string{somePath.Draw(rt, "copied") + rapid.SampledFrom([]string{"", "*", "/*"}).Draw(rt, "pattern")},
				ExcludePatterns: rapid.SliceOfN(somePath, 0, 1).Draw(rt, "ignored"),
			}
			ours, err := fsutil.NewFilterFS(whole(source), filter)
			theirs, theirErr := fsutil.NewFilterFS(onDisk(t, dir), filter)
			if err != nil && theirErr == nil {
				rt.Fatal(err)
			}
			if err == nil && theirErr == nil {
				if diff := cmp.Diff(listing(t, theirs), listing(t, ours)); diff != "" {
					rt.Fatal(diff)
				}
			}
			source.close()
		}
	})
}

func TestKeyOfAContextHasOneUser(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	take := func(name string) string {
		key, err := (&contextKeys{dir: dir}).take(name) // as after a restart
		if err != nil {
			t.Fatal(err)
		}
		return key
	}
	keys, first := &contextKeys{dir: dir}, take("web")
	keys.giveBack("web", first)
	if take("job") == first || take("web") != first || take("web") == first {
		t.Error("a key is not for the next build of its context alone")
	}
	keys.giveBack("web", first)
	long := time.Now().Add(-sourceCacheKeep - time.Hour)
	if err := os.Chtimes(filepath.Join(dir, "web"), long, long); err != nil {
		t.Fatal(err)
	}
	keys.giveBack("job", "")
	if take("web") == first || take("job") == "" {
		t.Error("an old key or an empty one is used")
	}
}
