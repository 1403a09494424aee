package backups

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	buckets "slipway/server/blobs/bucket"
)

// disk keeps objects in a directory.
type disk string

func (d disk) Put(_ context.Context, r io.Reader, _ api.Bytes) (string, api.Bytes, error) {
	b, err := io.ReadAll(r)
	if err != nil {
		return "", 0, err
	}
	sum := sha256.Sum256(b)
	digest := "sha256:" + hex.EncodeToString(sum[:])
	return digest, api.Bytes(len(b)), os.WriteFile(filepath.Join(string(d), digest), b, 0o600)
}

func (d disk) Open(digest string) (*os.File, error) {
	f, err := os.Open(filepath.Join(string(d), digest))
	if err != nil {
		return nil, api.Errorf(api.CodeNotFound, "object %s is not in the store", digest)
	}
	return f, nil
}

func (disk) Fetch(context.Context, string) error {
	return api.Errorf(api.CodeNotFound, "there is no other server")
}
func (disk) Free() (api.Bytes, error) { return api.GiB, nil }

// fakeBucket is a bucket in memory. Its methods return fault. If spoil is set, it changes what it stores.
type fakeBucket struct {
	files map[string][]byte
	fault error
	spoil bool
}

func (p *fakeBucket) Put(_ context.Context, name string, f io.Reader, _ int64) error {
	b, err := io.ReadAll(f)
	if p.spoil {
		b[0] ^= 1
	}
	p.files[name] = b
	return errors.Join(p.fault, err)
}

func (p *fakeBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	return io.NopCloser(bytes.NewReader(p.files[name])), p.fault
}

func (p *fakeBucket) Remove(_ context.Context, name string) error {
	delete(p.files, name)
	return p.fault
}
func (p *fakeBucket) Check(context.Context) error     { return p.fault }
func (p *fakeBucket) Advise(context.Context) []string { return nil }

// TestLeftoversWithAKeyThatMayNotDelete: a refused deletion is no error that would delay uploads, and is tried again later.
func TestLeftoversWithAKeyThatMayNotDelete(t *testing.T) {
	store := statetest.NewWith(t, statetest.Options{Now: time.Now()})
	bucket := &fakeBucket{fault: buckets.ErrDeleteDenied}
	r := New(Config{Store: store, Now: func() time.Time { return store.Now },
		Bucket: func(*state.BackupStore) (Bucket, error) { return bucket, nil }})
	at := state.BackupStore{Endpoint: "https://s3.test", Bucket: "backups", AccessKey: "ann", Sealed: []byte("s")}
	store.Must(state.PutBackupStore{Store: at}, state.StoreBackup{Name: "shop/db/K1", Elsewhere: at.URL()})
	for round, want := range []int{1, 1, 0} {
		err := r.syncBucket(t.Context(), store.View())
		if left := slices.Collect(store.View().Leftovers()); err != nil || len(left) != want {
			t.Errorf("round %d leaves %d files, want %d: %v", round, len(left), want, err)
		}
		bucket.fault, store.Now = nil, store.Now.Add(deniedWait*2/3)
	}
}

// TestStore: a backup counts as stored in the bucket only when it was read back unchanged. If the servers have lost it,
// it is read from the bucket. When the rack removes it, it is removed there too.
func TestStore(t *testing.T) {
	ctx := t.Context()
	store, objects, bucket := statetest.NewWith(t, statetest.Options{Clock: time.Now}), disk(t.TempDir()), &fakeBucket{files: map[string][]byte{}}
	r := New(Config{
		Store: store, Objects: objects, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Bucket: func(*state.BackupStore) (Bucket, error) { return bucket, nil },
	})
	digest, _, err := objects.Put(ctx, strings.NewReader("an archive"), 0)
	if err != nil {
		t.Fatal(err)
	}
	b := api.Backup{ID: "K1", App: "shop", Resource: "db", Status: api.BackupRunning}
	store.Must(state.CreateApp{App: api.App{Name: "shop"}})
	store.Must(state.PutBackup{Backup: b})
	b.Status, b.Digest = api.BackupProved, digest
	store.Must(state.PutBackup{Backup: b})
	store.Must(state.PutBackupStore{Store: state.BackupStore{Endpoint: "https://s3.test", Bucket: "backups", AccessKey: "ann", Sealed: []byte("s")}})
	now := func() *api.Backup { return store.View().Backups("shop", "")[0] }

	bucket.fault = errors.New("the bucket does not answer")
	if err := r.syncBucket(ctx, store.View()); err == nil || now().Elsewhere != "" || now().StoreProblem != bucket.fault.Error() {
		t.Errorf("a bucket that does not answer: %v, %+v", err, now())
	}
	bucket.fault, bucket.spoil = nil, true
	if err := r.syncBucket(ctx, store.View()); err == nil || now().Elsewhere != "" || !strings.Contains(now().StoreProblem, "is not what was stored") {
		t.Errorf("a bucket that changes what it has: %v, %+v", err, now())
	}
	bucket.spoil = false
	if err := r.syncBucket(ctx, store.View()); err != nil || now().Elsewhere != "https://s3.test/backups" || now().StoreProblem != "" {
		t.Errorf("a bucket that does: %v, %+v", err, now())
	}
	if names := slices.Collect(maps.Keys(bucket.files)); !slices.Equal(names, []string{"c1/shop/resource-db/K1"}) {
		t.Errorf("the bucket has %q", names)
	}

	if err := os.Remove(filepath.Join(string(objects), digest)); err != nil {
		t.Fatal(err)
	}
	f, err := r.open(ctx, now())
	if err != nil {
		t.Fatalf("what only the bucket has: %v", err)
	}
	f.Close()

	// A newer backup that no server has any more does not keep the others out of the bucket.
	for _, one := range []api.Backup{{ID: "K2", Digest: digest}, {ID: "K3", Digest: "sha256:gone", Created: time.Now()}} {
		store.Must(state.PutBackup{Backup: api.Backup{ID: one.ID, App: "shop", Resource: "db", Status: api.BackupRunning, Created: one.Created}})
		one.App, one.Resource, one.Status = "shop", "db", api.BackupProved
		store.Must(state.PutBackup{Backup: one})
	}
	err = r.syncBucket(ctx, store.View())
	for _, b := range store.View().Backups("shop", "") {
		if stored := b.Elsewhere != ""; stored == (b.ID == "K3") || stored != (b.StoreProblem == "") || err == nil {
			t.Errorf("with a backup that is lost, %s is %+v: %v", b.ID, b, err)
		}
	}
	store.Must(state.DropBackup{App: "shop", Backup: "K2"})
	store.Must(state.DropBackup{App: "shop", Backup: "K3"})

	store.Must(state.DropBackup{App: "shop", Backup: "K1"})
	if err := r.syncBucket(ctx, store.View()); err != nil || len(bucket.files) > 0 || len(slices.Collect(store.View().Leftovers())) > 0 {
		t.Errorf("after the rack forgot it the bucket has %d files: %v", len(bucket.files), err)
	}
}

// TestACopyTakesAllDumpsAlong: a rack that was restored from before its first life leaves the folder of the original
// alone. It copies the backups of deleted apps too, and tells an error that may pass from a backup that is gone.
func TestACopyTakesAllDumpsAlong(t *testing.T) {
	const old, url = "c1/shop/resource-db/K1", "https://s3.test/backups"
	ctx, store := t.Context(), statetest.NewWith(t, statetest.Options{Clock: time.Now})
	bucket := &fakeBucket{files: map[string][]byte{old: []byte("dump"), "c1/shop/resource-db/K0": []byte("older")}}
	r := New(Config{
		Store: store, Objects: disk(t.TempDir()), Epoch: "2-b", Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Bucket: func(*state.BackupStore) (Bucket, error) { return bucket, nil },
	})
	sum := sha256.Sum256([]byte("dump"))
	b := api.Backup{ID: "K1", App: "shop", Resource: "db", Status: api.BackupRunning}
	store.Must(
		state.PutBackupStore{Store: state.BackupStore{Endpoint: "https://s3.test", Bucket: "backups", AccessKey: "ann", Sealed: []byte("s")}},
		state.CreateApp{App: api.App{Name: "shop"}}, state.CreateRelease{Release: api.Release{ID: "R1", App: "shop"}},
		state.PutBackup{Backup: b}, state.StoreBackup{Name: "shop/resource-db/K0", Elsewhere: url}) // a leftover
	b.Status, b.Digest, b.Elsewhere = api.BackupProved, "sha256:"+hex.EncodeToString(sum[:]), url
	store.Must(state.PutBackup{Backup: b}, state.DeleteApp{App: "shop"}, state.Reap{Apps: []api.AppName{"shop"}})
	deleted := func() *state.DeletedApp { return slices.Collect(store.View().DeletedApps())[0] }
	if err := r.syncBucket(ctx, store.View()); err != nil || len(bucket.files) != 2 {
		t.Fatalf("before its life, %d files are left: %v", len(bucket.files), err)
	}
	store.Must(state.BeginLife{ID: "copy", Epoch: "2-b"})
	for _, c := range []struct {
		fault error
		gone  bool
	}{{errors.New("no answer"), false}, {api.Errorf(api.CodeNotFound, "no such file"), true}} {
		bucket.fault = c.fault
		err := r.syncBucket(ctx, store.View())
		if problem := deleted().Backups[0].StoreProblem; err == nil || problem == "" || strings.HasPrefix(problem, api.NoCopyLeft) != c.gone {
			t.Errorf("after %v, the problem is %q", err, problem)
		}
	}
	bucket.fault = nil
	if err := r.syncBucket(ctx, store.View()); err != nil || string(bucket.files["c1/_copy/dumps/shop/resource-db/K1"]) != "dump" ||
		deleted().Backups[0].Elsewhere != url {
		t.Fatalf("the bucket has %q: %v", bucket.files, err)
	}
	store.Must(state.PurgeApp{ID: deleted().ID})
	if err := r.syncBucket(ctx, store.View()); err != nil || len(bucket.files) != 2 || bucket.files[old] == nil {
		t.Errorf("after the purge, the bucket has %q: %v", bucket.files, err)
	}
}
