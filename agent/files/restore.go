package files

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/internal/quota"
	"slipway/internal/space"
)

// How much of the disk must stay free. Only live data may use the reserve.
const spareForProof, spareForData = space.Reserve, space.Full

// stagedName is that of the directory into which stage unpacks.
const stagedName = "files"

// prove restores a backup beside the volumes.
func (j *job) prove(ctx context.Context) error {
	dir, err := j.stage(ctx, spareForProof)
	if err == nil {
		err = os.RemoveAll(dir) // before the next job looks for room
	}
	if err != nil {
		return err
	}
	return j.conn.Say(filetree.Note{})
}

// stage unpacks a stream into a directory that goes with the job.
func (j *job) stage(ctx context.Context, spare space.Threshold) (dir string, err error) {
	if err := j.expectRoom(spare); err != nil {
		return "", err
	}
	dir = filepath.Join(j.work, stagedName)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	if j.Job == filetree.Replace { // nothing can be renamed from one project of a quota into another
		volume, _, _ := strings.Cut(j.Path, "/")
		if err := quota.Join(dir, filepath.Join(j.dir, volume)); err != nil {
			return "", err
		}
	}
	return dir, j.unpack(ctx, dir)
}

// restore fills a new generation from a backup.
func (j *job) restore(ctx context.Context) error {
	return j.fill(ctx, func() error {
		if err := j.unpack(ctx, j.dir); err != nil {
			return err
		}
		if err := syncAll(j.dir); err != nil {
			return err
		}
		return j.conn.Say(filetree.Note{})
	})
}

// fill creates the directory of the job, and removes it again if it could not be filled.
func (j *job) fill(ctx context.Context, write func() error) error {
	if j.Image.Digest != "" {
		if err := j.cfg.Pull(ctx, j.Image); err != nil {
			return fmt.Errorf("pull the image of the service: %v", err)
		}
	}
	if err := j.expectRoom(spareForData); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(j.dir), 0o755); err != nil {
		return err
	}
	if err := os.Mkdir(j.dir, 0o755); err != nil {
		return err
	}
	err := write()
	if err != nil {
		err = errors.Join(err, os.RemoveAll(j.dir))
		_ = os.Remove(filepath.Dir(j.dir)) // fails if it has more
	}
	return err
}

// syncAll waits until all that was written below a directory is on the disk. To sync each file takes far longer.
func syncAll(dir string) error {
	fd, err := openRoot(dir)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	if err := unix.Syncfs(fd); err != nil {
		return fmt.Errorf("write %s to the disk: %w", dir, err)
	}
	return nil
}

// unpack writes the files of a backup into a directory, reads them again, and compares them with its list.
func (j *job) unpack(ctx context.Context, dir string) error {
	l := lists{dir: j.work}
	f, err := os.Create(l.next())
	if err != nil {
		return err
	}
	defer f.Close() // End has written everything
	list := filetree.NewWriter(f)
	if err := build(dir, j.conn, list, nil); err != nil {
		return err
	}
	if err := list.End(); err != nil {
		return err
	}
	if _, err := j.conn.Hear(); err != nil {
		return err
	}
	p := &pass{visitor: &comparer{make([]byte, filetree.ChunkMax)}, frozen: true}
	return p.run(ctx, dir, j.Volumes, f.Name(), os.DevNull)
}

// comparer is a visitor for which every difference is an error.
type comparer struct{ buffer []byte }

func (c *comparer) keeps(*filetree.Entry) bool { return false }

func (c *comparer) gone(old *filetree.Entry) error {
	return filetree.Damaged("%.500q is missing after the restore", old.Path)
}

func (c *comparer) other(e, old *filetree.Entry) error {
	what := ""
	switch {
	case old == nil:
		return filetree.Damaged("%.500q is not in the backup, but there after the restore", e.Path)
	case e.First != old.First || e.Target != old.Target || e.Device != old.Device:
		what = "target"
	case e.First != "":
		return nil
	case e.Mode != old.Mode:
		what = "type or mode"
	case e.UID != old.UID || e.GID != old.GID:
		what = "owner"
	case e.Seconds != old.Seconds: // not every file system has more
		what = "time"
	case e.Size != old.Size:
		what = "length"
	case !slices.Equal(e.Xattrs, old.Xattrs):
		what = "set of extended attributes"
	default:
		return nil
	}
	return filetree.Damaged("%.500q has another %s after the restore", e.Path, what)
}

func (c *comparer) contents(f *source, e, old *filetree.Entry) error {
	if err := c.other(e, old); err != nil {
		return err
	}
	for _, chunk := range old.Chunks {
		b := c.buffer[:chunk.Length]
		err := f.fill(b, chunk.Offset)
		if errors.Is(err, errShrunk) || err == nil && sha256.Sum256(b) != chunk.Hash {
			return filetree.Damaged("%.500q has other contents after the restore", e.Path)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// replace restores one path beside the volumes. When the leader has stopped their processes, it renames it into them.
func (j *job) replace(ctx context.Context) error {
	staged, err := j.stage(ctx, spareForData)
	if err == nil {
		err = syncAll(staged)
	}
	if err == nil {
		err = j.exchange(staged, func(int, int, string) error { return nil }) // so that nothing stops in vain
	}
	if err == nil {
		err = j.conn.Ask(filetree.Note{})
	}
	if err == nil {
		err = j.awaitUnused(ctx)
	}
	if err == nil {
		err = j.exchange(staged, j.put)
	}
	if err != nil {
		return err
	}
	return j.conn.Say(filetree.Note{})
}

// exchange calls swap for the name of the path of the job, or of the first directory above it that the volume lacks.
func (j *job) exchange(staged string, swap func(from, to int, name string) error) error {
	live, err := openRoot(j.dir)
	if err != nil {
		return err
	}
	defer unix.Close(live)
	to, rest, err := descend(live, j.Path)
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return api.Errorf(api.CodeInvalid,
			"a directory above the path is a file or a link now (%v); restore that directory instead", err)
	} else if err != nil {
		return err
	}
	defer unix.Close(to)
	from, err := openRoot(filepath.Join(staged, strings.TrimSuffix(j.Path, rest))) // it has the directories, as such
	if err != nil {
		return err
	}
	defer unix.Close(from)
	name, _, _ := strings.Cut(rest, "/")
	if err := swap(from, to, name); err != nil {
		return failed("replace", j.Path, err)
	}
	return unix.Fsync(to)
}
