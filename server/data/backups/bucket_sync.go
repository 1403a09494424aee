package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	buckets "slipway/server/blobs/bucket"
	"slipway/server/term"
)

// Bucket stores files outside the rack.
type Bucket interface {
	Put(ctx context.Context, name string, r io.Reader, size int64) error
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	// Remove succeeds if there is no such file.
	Remove(ctx context.Context, name string) error
	// Check checks that files can be written and read, and tries to remove one.
	Check(ctx context.Context) error
	// Advise returns what the operator may want to change in the settings of the bucket.
	Advise(ctx context.Context) []string
}

// The intervals of the work on the bucket.
const (
	syncEvery = time.Second // between two checks for work
	// The wait after an error doubles from retryMin to retryMax.
	retryMin, retryMax = 5 * time.Second, 10 * time.Minute
)

// runBucketSync keeps all backups of the rack in its bucket, and removes what the rack has removed, until ctx ends.
func (r *Runner) runBucketSync(ctx context.Context) {
	var tried *state.BackupStore
	var again time.Time     // when to try after an error
	var retry time.Duration // zero if the last attempt succeeded
	var err error
	for v := r.cfg.Store.View(); ; {
		if set, _ := v.BackupStore(); set != tried {
			tried, retry = set, 0
		}
		if retry == 0 || !r.cfg.Now().Before(again) || errors.Is(err, errUnread) && hasFresh(v) {
			if err = r.syncBucket(ctx, v); err == nil {
				retry = 0
			} else if ctx.Err() == nil {
				retry = min(max(2*retry, retryMin), retryMax)
				again = r.cfg.Now().Add(retry)
				r.cfg.Log.Warn("backups not in the bucket yet", "err", err)
			}
		}
		if !term.Sleep(ctx, syncEvery) {
			return
		}
		wait, cancel := context.WithTimeout(ctx, cmp.Or(retry, retryMax))
		if next, err := r.cfg.Store.Next(wait, v.Index()); err == nil {
			v = next
		}
		cancel()
	}
}

// errUnread is in the error about a backup that cannot be read. It must not delay the next one.
var errUnread = errors.New("a backup cannot be read")

// errFormerBucket is in the error about a backup that only a bucket has which the rack has left.
var errFormerBucket = errors.New("set it again: slipway rack bucket set")

// isGone reports whether an error of open says that it is no use to try again.
func isGone(err error) bool {
	_, damaged := errors.AsType[damagedError](err)
	return damaged || api.CodeOf(err) == api.CodeNotFound || errors.Is(err, errFormerBucket)
}

// hasFresh reports whether a backup waits that the bucket was not offered yet.
func hasFresh(v *state.View) bool {
	return slices.ContainsFunc(v.BackupsToStore(),
		func(b *api.Backup) bool { return b.Elsewhere == "" && b.StoreProblem == "" })
}

// syncBucket stores the backups that the bucket lacks, the newest first, and removes leftovers. It stops if the bucket
// fails. If no server has a backup any more, the others are still stored.
func (r *Runner) syncBucket(ctx context.Context, v *state.View) error {
	s, ok := v.BackupStore()
	if !ok {
		return r.dropLeftovers(ctx, v, "", nil)
	}
	if v.Recovery().Drill || v.IsCopy(r.cfg.Epoch) {
		return nil // the folder is that of another rack
	}
	missing := slices.DeleteFunc(v.BackupsToStore(), func(b *api.Backup) bool { return b.Elsewhere == s.URL() })
	slices.SortStableFunc(missing, func(a, b *api.Backup) int { return b.Created.Compare(a.Created) })
	bucket, err := r.cfg.Bucket(s)
	if err != nil {
		return err
	}
	var lost error
	for _, b := range missing {
		f, err := r.open(ctx, b)
		unread, note := err != nil, state.StoreBackup{Name: state.BackupName(b), Elsewhere: s.URL()}
		if !unread {
			err = r.upload(ctx, bucket, v.DumpFolders()[0], b, f)
			f.Close()
		} else if isGone(err) {
			err, note.Reason = fmt.Errorf("%s: %w", api.NoCopyLeft, err), api.ReasonNoCopyLeft
		}
		if ctx.Err() != nil || r.cfg.Store.View().DumpFolders()[0] != v.DumpFolders()[0] {
			return ctx.Err()
		}
		if err != nil {
			note.Elsewhere, note.Problem = "", err.Error()
		}
		if err == nil || note.Problem != b.StoreProblem { // else it is recorded already
			if failed := term.Unrefused(term.Try(ctx, r.cfg.Store, r.cfg.Now, note)); failed != nil {
				return errors.Join(err, failed)
			}
		}
		if err != nil && !unread {
			return err
		}
		if unread {
			lost = errors.Join(lost, fmt.Errorf("%w: %w", errUnread, err))
		}
	}
	return errors.Join(lost, r.dropLeftovers(ctx, v, s.URL(), bucket))
}

// upload stores a file and reads it back. Only then does it count as stored.
func (r *Runner) upload(ctx context.Context, bucket Bucket, folder string, b *api.Backup, f *os.File) error {
	name := folder + state.BackupFile(b)
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := bucket.Put(ctx, name, f, info.Size()); err != nil {
		return err
	}
	whole, err := isWhole(ctx, bucket, name, b.Digest, true)
	if err == nil && !whole {
		return api.Errorf(api.CodeInternal, "what the bucket has is not what was stored there")
	}
	return err
}

// dropLeftovers removes the files that the rack has removed. Those in another bucket stay there. If the key may
// not delete, the files remain on record, and are tried again after deniedWait or with the next key.
func (r *Runner) dropLeftovers(ctx context.Context, v *state.View, url string, bucket Bucket) error {
	var gone []string
	var failed error
	for l := range v.Leftovers() {
		if l.Store == url {
			if failed = r.removeLeftover(ctx, v, bucket, l); failed != nil {
				break
			}
		}
		gone = append(gone, l.Name)
	}
	failed = buckets.IgnoreDenied(failed)
	if len(gone) > 0 {
		err := term.Unrefused(term.Try(ctx, r.cfg.Store, r.cfg.Now, state.DropLeftovers{Names: gone}))
		failed = errors.Join(failed, err)
	}
	return failed
}

// denial records when the key of a bucket was not allowed to delete.
type denial struct {
	store *state.BackupStore
	at    time.Time
}

// deniedWait is how long the rack believes that a key may not delete.
const deniedWait = time.Hour

func (r *Runner) removeLeftover(ctx context.Context, v *state.View, bucket Bucket, l *state.Leftover) error {
	store, _ := v.BackupStore()
	if last := r.denied.Load(); last != nil && last.store == store && r.cfg.Now().Sub(last.at).Abs() < deniedWait {
		return buckets.ErrDeleteDenied
	}
	err := bucket.Remove(ctx, v.DumpFolders()[0]+l.Name)
	if errors.Is(err, buckets.ErrDeleteDenied) {
		r.denied.Store(&denial{store, r.cfg.Now()})
	}
	return err
}

// open returns the file of a backup from this server, from another one, or from the bucket.
func (r *Runner) open(ctx context.Context, b *api.Backup) (*os.File, error) {
	f, err := r.cfg.Objects.Open(b.Digest)
	if api.CodeOf(err) != api.CodeNotFound {
		return f, err
	}
	inherited := len(r.cfg.Store.View().DumpFolders()) > 1
	if err = r.cfg.Objects.Fetch(ctx, b.Digest); api.CodeOf(err) == api.CodeNotFound && (b.Elsewhere != "" || inherited) {
		err = r.download(ctx, b)
	}
	if err != nil {
		return nil, err
	}
	return r.cfg.Objects.Open(b.Digest)
}

// download copies a file that no server has from the bucket to this server. A rack that was restored also looks in
// the folders of the racks before it.
func (r *Runner) download(ctx context.Context, b *api.Backup) error {
	v := r.cfg.Store.View()
	s, ok := v.BackupStore()
	if !ok || b.Elsewhere != "" && s.URL() != b.Elsewhere {
		return api.Errorf(api.CodeUnavailable, "no server has it, but %s, which is not the bucket of the rack now; %w",
			cmp.Or(b.Elsewhere, "perhaps a former bucket"), errFormerBucket)
	}
	bucket, err := r.cfg.Bucket(s)
	if err != nil {
		return err
	}
	var failed error
	for _, folder := range v.DumpFolders() {
		in, err := bucket.Get(ctx, folder+state.BackupFile(b))
		if err != nil {
			return err
		}
		digest, _, err := r.cfg.Objects.Put(ctx, in, 1<<62)
		in.Close()
		if err == nil && digest != b.Digest {
			err = damagedError{fmt.Errorf("what bucket %s has is not what was stored there", s.URL())}
		}
		if err == nil {
			return nil
		}
		if failed == nil || api.CodeOf(failed) == api.CodeNotFound || !isGone(err) {
			failed = err
		}
	}
	return failed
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
