package containers

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/internal/quota"
)

// quotasVariable names directories on file systems with project quotas, with commas between them.
const quotasVariable = "SLIPWAY_TEST_QUOTAS"

// limited is a database with a volume on some file system.
type limited struct {
	*Engine
	t   *testing.T
	a   api.Assignment
	dir string
}

func newLimited(t *testing.T, node string, app api.AppName) *limited {
	l := &limited{Engine: New(Config{Dir: node}), t: t, a: api.Assignment{
		App: app, Service: "resource-db", Kind: api.KindService,
		Spec: api.ServiceSpec{Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}}},
	}}
	l.dir = l.pathOf(&l.a, l.a.Spec.Volumes[0])
	if err := os.MkdirAll(filepath.Join(l.dir, "base"), 0o777); err != nil {
		t.Fatal(err)
	}
	return l
}

// starts starts it with a storage, and checks its limit and its state.
func (l *limited) starts(storage, limit api.Bytes, state string) {
	l.t.Helper()
	l.a.Ask.Disk = storage * api.MiB
	err := l.limitVolumes(l.t.Context(), &l.a)
	use, failed := l.VolumeUsage(l.t.Context(), &l.a)
	if got := quota.Limit(l.dir); err != nil || failed != nil || got != limit*api.MiB || use.State() != state {
		l.t.Fatalf("with a storage of %d MiB: limit %s, %+v, %v, %v; want %d MiB and %q", storage, got, use, err, failed, limit, state)
	}
}

// writes adds a file of some MiB, as a user that is not root, and checks whether it fits.
func (l *limited) writes(name string, size int, fits bool) {
	l.t.Helper()
	f, err := os.Create(filepath.Join(l.dir, "base", name))
	if err != nil {
		l.t.Fatal(err)
	}
	defer f.Close()
	if os.Getenv(quotasVariable) != "" { // root may exceed a limit of ext4
		if err := syscall.Seteuid(999); err != nil {
			l.t.Fatal(err)
		}
		defer func() { _ = syscall.Seteuid(0) }() // it is the real user
	}
	for i := 0; i < size*16 && err == nil; i++ {
		_, err = f.Write(make([]byte, 64<<10))
	}
	err = errors.Join(err, f.Sync())
	if refused := errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.ENOSPC); refused == fits || fits && err != nil {
		l.t.Fatalf("writing %d MiB: %v", size, err)
	}
}

// TestStorageWithoutQuotas: it is only a warning, and nobody is told that it is a limit.
func TestStorageWithoutQuotas(t *testing.T) {
	node := t.TempDir()
	if quota.Enforced(node) {
		need.Missing(t, "a file system without project quotas: set TMPDIR to one")
	}
	l := newLimited(t, node, "shop")
	l.writes("one", 3, true)
	l.starts(4, 0, "")
	l.writes("two", 1, true)
	l.starts(5, 0, "filling")
	l.starts(3, 0, "oversized")
}

// TestStorageIsALimit needs a kernel with quotas: e2e/systems runs it under one.
func TestStorageIsALimit(t *testing.T) {
	dirs := need.Parent(t, quotasVariable)
	for node := range strings.SplitSeq(dirs, ",") {
		t.Run(filepath.Base(node), func(t *testing.T) {
			l, other := newLimited(t, node, "shop"), newLimited(t, node, "blog")
			l.writes("old", 12, true)
			if err := os.Symlink(other.dir, filepath.Join(l.dir, "link")); err != nil {
				t.Fatal(err)
			}
			l.starts(10, 0, "oversized") // it has grown before there were limits
			l.writes("more", 1, true)
			l.starts(20, 20, "")
			other.starts(20, 20, "")
			staged := filepath.Join(node, "staged") // as in the restore of one path
			if err := errors.Join(os.Mkdir(staged, 0o700), quota.Join(staged, l.dir), os.WriteFile(staged+"/a", nil, 0o600),
				os.Rename(staged+"/a", l.dir+"/a")); err != nil {
				t.Fatal(err)
			}
			l.writes("fits", 4, true)
			l.starts(20, 20, "filling")
			l.writes("too much", 4, false)
			l.starts(20, 20, "full")
			other.writes("its own", 15, true)
			l.starts(40, 40, "")
			l.writes("after it was raised", 4, true)
			l.starts(10, 40, "oversized")
			l.starts(0, 0, "")
			l.writes("without a limit", 30, true)

			if err := os.RemoveAll(other.dir); err != nil {
				t.Fatal(err)
			}
			again := newLimited(t, node, "blog")
			again.starts(0, 0, "")
			again.starts(8, 8, "")
			again.writes("too much", 9, false)
		})
	}
}
