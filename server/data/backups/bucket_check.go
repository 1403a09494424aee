package backups

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// CheckBucket looks for every backup that the bucket should have, and reads those for which due returns true. It
// returns the ones that are missing or damaged there, and has them stored again.
func (r *Runner) CheckBucket(ctx context.Context, due func(name string) bool) (bad []string, err error) {
	v := r.cfg.Store.View()
	s, ok := v.BackupStore()
	if !ok {
		return nil, nil
	}
	bucket, err := r.cfg.Bucket(s)
	if err != nil {
		return nil, err
	}
	for _, b := range v.BackupsToStore() {
		name := state.BackupName(b)
		if b.Elsewhere != s.URL() {
			continue
		}
		whole, err := isWhole(ctx, bucket, v.DumpFolders()[0]+state.BackupFile(b), b.Digest, due(name))
		if err != nil {
			return bad, err
		}
		same := func(other *api.Backup) bool { return state.BackupName(other) == name }
		if whole || !slices.ContainsFunc(r.cfg.Store.View().BackupsToStore(), same) {
			continue
		}
		bad = append(bad, fmt.Sprintf("backup %s of %s of app %s", b.ID, b.Resource, b.App))
		if err := term.Unrefused(term.Try(ctx, r.cfg.Store, r.cfg.Now, state.StoreBackup{Name: name})); err != nil {
			return bad, err
		}
	}
	return bad, nil
}

// isWhole reports whether the bucket has a file. With all, it also has to have the digest.
func isWhole(ctx context.Context, bucket Bucket, name, digest string, all bool) (bool, error) {
	r, err := bucket.Get(ctx, name)
	if err != nil {
		return false, err
	}
	defer r.Close()
	sum, limit := sha256.New(), int64(1)
	if all {
		limit = 1 << 62
	}
	n, err := io.Copy(sum, io.LimitReader(r, limit))
	if api.CodeOf(err) == api.CodeNotFound {
		return false, nil
	}
	return n > 0 && (!all || "sha256:"+hex.EncodeToString(sum.Sum(nil)) == digest), err
}
