package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// Bucket stores archives outside the rack.
type Bucket interface {
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// Remove succeeds if there is no such file.
	Remove(ctx context.Context, name string) error
	// Check checks that files can be written, read and removed.
	Check(ctx context.Context) error
	// Advise returns what the operator may want to change in the settings of the bucket.
	Advise(ctx context.Context) []string
}

// The intervals of the work on the bucket.
const (
	syncPause = 5 * time.Second  // between two checks for work
	syncRetry = 10 * time.Minute // after an error
)

// runBucketSync keeps all backups of the rack in its bucket, and removes what the rack has removed, until ctx ends.
func (r *Runner) runBucketSync(ctx context.Context) {
	var tried *state.BackupStore
	var failed time.Time // when the last attempt failed; zero if it succeeded
	for v := r.cfg.Store.View(); ; {
		set, _ := v.BackupStore()
		if set != tried || r.cfg.Now().Sub(failed) >= syncRetry {
			err := r.syncBucket(ctx, v)
			if tried, failed = set, (time.Time{}); err != nil && ctx.Err() == nil {
				failed = r.cfg.Now()
				r.cfg.Log.Warn("backups not in the bucket yet", "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(syncPause):
		}
		wait, cancel := context.WithTimeout(ctx, syncRetry)
		if next, err := r.cfg.Store.Next(wait, v.Index()); err == nil {
			v = next
		}
		cancel()
	}
}

// syncBucket stores the backups that the bucket lacks, the newest first, and removes leftovers. It stops if the bucket
// fails. If no server has a backup any more, the others are still stored.
func (r *Runner) syncBucket(ctx context.Context, v *state.View) error {
	s, ok := v.BackupStore()
	if !ok {
		return r.dropLeftovers(ctx, v, "", nil)
	}
	var missing []*api.Backup
	for b := range v.AllBackups() {
		if b.Status.Kept() && b.Digest != "" && b.Elsewhere != s.URL() {
			missing = append(missing, b)
		}
	}
	slices.SortStableFunc(missing, func(a, b *api.Backup) int { return b.Created.Compare(a.Created) })
	bucket, err := r.cfg.Bucket(s)
	if err != nil {
		return err
	}
	var lost error
	for _, b := range missing {
		f, err := r.open(ctx, b)
		gone := err != nil
		if !gone {
			err = r.upload(ctx, bucket, b, f)
			f.Close()
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		note := state.StoreBackup{Name: state.BackupName(b), Elsewhere: s.URL()}
		if err != nil {
			note.Elsewhere, note.Problem = "", err.Error()
		}
		if err == nil || note.Problem != b.StoreProblem { // else it is recorded already
			if _, failed := r.propose(ctx, note); failed != nil {
				return errors.Join(err, failed)
			}
		}
		if err != nil && !gone {
			return err
		}
		lost = errors.Join(lost, err)
	}
	return errors.Join(lost, r.dropLeftovers(ctx, v, s.URL(), bucket))
}

// upload stores an archive and reads it back. Only then does it count as stored.
func (r *Runner) upload(ctx context.Context, bucket Bucket, b *api.Backup, f *os.File) error {
	name := r.objectName(state.BackupName(b))
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := bucket.Put(ctx, name, f, info.Size()); err != nil {
		return err
	}
	back, err := bucket.Get(ctx, name)
	if err != nil {
		return err
	}
	defer back.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, back); err != nil {
		return err
	}
	if "sha256:"+hex.EncodeToString(sum.Sum(nil)) != b.Digest {
		return api.Errorf(api.CodeInternal, "what the bucket has is not what was stored there")
	}
	return nil
}

// objectName returns the name of an archive in the bucket. Several racks may share a bucket.
func (r *Runner) objectName(name string) string {
	return r.cfg.Store.View().Rack().ClusterID + "/" + name
}

// dropLeftovers removes the archives that the rack has removed. Those in another bucket stay there.
func (r *Runner) dropLeftovers(ctx context.Context, v *state.View, url string, bucket Bucket) error {
	var gone []string
	var failed error
	for l := range v.Leftovers() {
		if l.Store == url {
			if failed = bucket.Remove(ctx, r.objectName(l.Name)); failed != nil {
				break
			}
		}
		gone = append(gone, l.Name)
	}
	if len(gone) > 0 {
		_, err := r.propose(ctx, state.DropLeftovers{Names: gone})
		failed = errors.Join(failed, err)
	}
	return failed
}

// open returns the archive of a backup from this server, from another one, or from the bucket.
func (r *Runner) open(ctx context.Context, b *api.Backup) (*os.File, error) {
	f, err := r.cfg.Objects.Open(b.Digest)
	if api.CodeOf(err) != api.CodeNotFound {
		return f, err
	}
	if err = r.cfg.Objects.Fetch(ctx, b.Digest); api.CodeOf(err) == api.CodeNotFound && b.Elsewhere != "" {
		err = r.download(ctx, b)
	}
	if err != nil {
		return nil, err
	}
	return r.cfg.Objects.Open(b.Digest)
}

// download copies an archive that no server has from the bucket to this server.
func (r *Runner) download(ctx context.Context, b *api.Backup) error {
	s, ok := r.cfg.Store.View().BackupStore()
	if !ok || s.URL() != b.Elsewhere {
		return api.Errorf(api.CodeUnavailable,
			"no server has it, but %s, which is not the bucket of the rack now; set it again: slipway rack bucket set",
			b.Elsewhere)
	}
	bucket, err := r.cfg.Bucket(s)
	if err != nil {
		return err
	}
	in, err := bucket.Get(ctx, r.objectName(state.BackupName(b)))
	if err != nil {
		return err
	}
	defer in.Close()
	digest, _, err := r.cfg.Objects.Put(ctx, in, 1<<62)
	if err == nil && digest != b.Digest {
		err = damagedError{fmt.Errorf("what bucket %s has is not what was stored there", b.Elsewhere)}
	}
	return err
}

// CheckStore checks that a bucket can store backups. It returns what the operator may want to change there.
func (r *Runner) CheckStore(ctx context.Context, s *state.BackupStore) (notes []string, err error) {
	bucket, err := r.cfg.Bucket(s)
	if err == nil {
		err = bucket.Check(ctx)
	}
	if err != nil {
		return nil, err
	}
	return bucket.Advise(ctx), nil
}
