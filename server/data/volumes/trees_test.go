package volumes

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

func noise(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b) // never fails
	return b
}

// picture describes all that a copy of a tree must keep, without any code of the product.
func picture(t *testing.T, dir string) (lines []string) {
	t.Helper()
	firsts := map[uint64]string{}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		var st unix.Stat_t
		if err := errors.Join(err, unix.Lstat(path, &st)); err != nil || st.Mode&unix.S_IFMT == unix.S_IFSOCK {
			return err
		}
		name := strings.TrimPrefix(path, dir)
		if firsts[st.Ino] == "" {
			firsts[st.Ino] = name
		}
		target, _ := os.Readlink(path)
		line := fmt.Sprintf("%q %o %d:%d %v %d %q %q", name, st.Mode, st.Uid, st.Gid, st.Mtim, st.Rdev, target, firsts[st.Ino])
		if st.Mode&unix.S_IFMT == unix.S_IFREG {
			contents, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			line += fmt.Sprintf(" %d %x", st.Size, sha256.Sum256(contents))
		}
		buf := make([]byte, 4096)
		n, _ := unix.Llistxattr(path, buf)
		for _, key := range slices.Sorted(strings.SplitSeq(string(buf[:max(0, n)]), "\x00")) {
			if n, err := unix.Lgetxattr(path, key, buf); err == nil {
				line += fmt.Sprintf(" %s=%x", key, buf[:n])
			}
		}
		lines = append(lines, line)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

func (r *rack) equals(want []string) {
	r.t.Helper()
	if diff := cmp.Diff(want, picture(r.t, r.data())); diff != "" {
		r.t.Fatalf("the copy differs:\n%s", diff)
	}
}

// oddities fills the volume with everything that a file system has.
func (r *rack) oddities() {
	need.Root(r.t)
	at := func(name string) string { return filepath.Join(r.data(), name) }
	for i, name := range []string{"a/b", "a.b", "a b\n\\*", "-", "\xff\xfe", "ü", strings.Repeat("x", 255), "locked/secret", "suid"} {
		r.write(name, noise(uint64(i), i*1000))
	}
	r.write("large", noise(1, 3<<20))
	r.write("holes", nil)
	holes, err := os.OpenFile(at("holes"), os.O_WRONLY, 0)
	r.check(err)
	_, err = holes.WriteAt(noise(2, 5000), 9<<20)
	acl := []byte{2, 0, 0, 0, 1, 0, 7, 0, 255, 255, 255, 255, 2, 0, 5, 0, 7, 0, 0, 0, 4, 0, 5, 0, 255, 255, 255, 255,
		16, 0, 5, 0, 255, 255, 255, 255, 32, 0, 0, 0, 255, 255, 255, 255}
	r.check(errors.Join(err, holes.Truncate(20<<20), holes.Close(),
		os.Link(at("a/b"), at("z")), os.Link(at("large"), at("a/large")), os.Mkdir(at("empty"), 0o700),
		os.Symlink(r.dir, at("out")), os.Symlink("../../..", at("a/up")), os.Symlink("nothing", at("broken")),
		os.Lchown(at("broken"), 5, 6), os.Link(at("broken"), at("broken2")), unix.Mkfifo(at("pipe"), 0o640),
		unix.Mknod(at("socket"), unix.S_IFSOCK|0o600, 0),
		os.Chown(at("suid"), 1000, 70000), unix.Chmod(at("suid"), 0o6755), os.Chown(r.data(), 999, 999),
		unix.Chmod(at("empty"), 0o1777), os.Chmod(at("locked"), 0),
		unix.Setxattr(at("large"), "user.b", []byte{0, 255}, 0), unix.Setxattr(at("large"), "user.a", nil, 0),
		unix.Setxattr(at("a"), "system.posix_acl_default", acl, 0),
		os.Chtimes(at("a.b"), time.Time{}, time.Unix(-1e8, 123456789))))
}

func (r *rack) keepsHoles() {
	r.t.Helper()
	var st unix.Stat_t
	if r.check(unix.Stat(r.data()+"/holes", &st)); st.Blocks*512 > 1<<20 {
		r.t.Errorf("a file of holes takes %d bytes", st.Blocks*512)
	}
}

func TestRestoresAndMovesKeepEverything(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.lead()
	r.oddities()
	want := picture(t, r.data())
	if b := r.backUp(api.BackupProved); b.Files != int64(len(want)) || b.Size > 4*api.MiB {
		t.Errorf("a backup of %d files, which follows no link: %+v", len(want), b)
	}
	r.write("later", nil)
	r.restore()
	r.equals(want)
	r.keepsHoles()
	if m := r.move(); m.Status != api.MoveDone || r.record().Current.Node != "n2" {
		t.Fatalf("the move: %+v", m)
	}
	r.equals(want)
	r.keepsHoles()
}

// scramble changes the volume at random: few names, so that each has all types in turn. Errors are part of the game.
func (r *rack) scramble(random *rand.Rand, changes int) {
	root, err := os.OpenRoot(r.data())
	r.check(err)
	defer root.Close()
	name := func() string {
		return filepath.Join([]string{"", "", "a", "b", "a/b"}[random.IntN(5)], []string{"a", "b", "a.b", "c"}[random.IntN(4)])
	}
	for range changes {
		switch random.IntN(12) {
		case 0:
			_ = root.RemoveAll(name())
		case 1, 2:
			_ = root.MkdirAll(filepath.Dir(name()), 0o755)
		case 3:
			_ = root.Rename(name(), name())
		case 4:
			_ = root.Link(name(), name())
		case 5:
			_ = root.Symlink([]string{r.dir, "a"}[random.IntN(2)], name())
		case 6:
			_ = root.Chmod(name(), 0o700|os.FileMode(random.IntN(0o100)))
		default:
			f, err := root.OpenFile(name(), os.O_CREATE|os.O_WRONLY, 0o644)
			if err != nil {
				continue
			}
			switch at := random.Int64N(1 << 20); random.IntN(4) {
			case 0:
				_ = f.Truncate(at)
			case 1:
				_ = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, at, 300<<10)
			default:
				_, _ = f.WriteAt(noise(random.Uint64(), random.IntN(400<<10)), at)
			}
			f.Close()
		}
	}
}

// TestChangesOfAnyKindArrive: files change at random while a move copies, and between its passes and between backups.
func TestChangesOfAnyKindArrive(t *testing.T) {
	t.Parallel()
	r, random := newRack(t), rand.New(rand.NewPCG(1, 1))
	var want []string
	var during chan struct{}
	r.before = func(cmd state.Command) {
		switch cmd.(type) {
		case state.StartMove:
			during = make(chan struct{})
			go func() { defer close(during); r.scramble(random, 40) }()
		case state.PauseMove:
			<-during
			r.scramble(random, 15)
			want = picture(t, r.data())
		}
	}
	r.lead()
	for round := range 8 {
		if m := r.move(); m.Status != api.MoveDone {
			t.Fatalf("move %d: %+v", round, m)
		}
		r.equals(want)
		if r.backUp(api.BackupProved); round%4 == 3 {
			r.restore()
			r.equals(want)
		}
	}
}

// TestOldFilesStayThroughThePasses: the last pass leaves out what has not changed, also in the directories that it enters.
func TestOldFilesStayThroughThePasses(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.oddities()
	r.write("still/a", noise(1, 1<<20))
	time.Sleep(1200 * time.Millisecond) // until their times count
	var want []string
	r.before = func(cmd state.Command) {
		if _, ok := cmd.(state.PauseMove); ok {
			r.write("still/a", append(noise(1, 1<<19), noise(2, 1<<18)...))
			r.check(errors.Join(os.Remove(r.data()+"/a/b"), os.Chmod(r.data()+"/empty", 0o700)))
			want = picture(t, r.data())
		}
	}
	r.lead()
	if m := r.move(); m.Status != api.MoveDone {
		t.Fatalf("the move: %+v", m)
	}
	r.equals(want)
}

// TestAWriteThroughAMappingArrives: it does not change the time of its file, if the page was written before.
func TestAWriteThroughAMappingArrives(t *testing.T) {
	t.Parallel()
	r := newRack(t)
	r.write("mapped", make([]byte, 4096))
	f, err := os.OpenFile(r.data()+"/mapped", os.O_RDWR, 0)
	r.check(err)
	defer f.Close()
	page, err := unix.Mmap(int(f.Fd()), 0, 4096, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	r.check(err)
	defer unix.Munmap(page)
	r.lead()
	page[0] = 1
	time.Sleep(1200 * time.Millisecond) // until its time counts
	r.backUp(api.BackupProved)
	page[1] = 2
	want := picture(t, r.data())
	r.backUp(api.BackupProved)
	r.restore()
	r.equals(want)
}
