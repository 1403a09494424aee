package agent

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"slipway/api"
)

// oldStore returns a directory whose store has some records, and no migration yet.
func oldStore(t *testing.T, records map[string][]byte) (dir string) {
	dir = t.TempDir()
	db, err := bbolt.Open(filepath.Join(dir, storeFile), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bbolt.Tx) error {
		bucket, err := tx.CreateBucket(bucketProcesses)
		for id, doc := range records {
			if err == nil {
				err = bucket.Put([]byte(id), doc)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func serviceRecord(t *testing.T, spec api.ServiceSpec) []byte {
	doc, err := json.Marshal(record{Assignment: api.Assignment{Kind: api.KindService, Spec: spec},
		Local: Local{Task: true}, Sealed: []byte("secrets")})
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// reopened opens the store in a directory, lets a test use it, and returns its processes.
func reopened(t *testing.T, dir string, use func(*store) error) map[api.ProcessID]record {
	t.Helper()
	s, err := openStore(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	if err := use(s); err != nil {
		t.Fatal(err)
	}
	records, err := s.processes()
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func TestOldAssignmentsAreConvertedOnce(t *testing.T) {
	writer := api.ServiceSpec{Volumes: []api.Volume{{Name: "data", Path: "/data"}}}
	dir := oldStore(t, map[string][]byte{
		"web":       serviceRecord(t, api.ServiceSpec{}),
		"singleton": serviceRecord(t, api.ServiceSpec{Singleton: true}),
		"no lease":  serviceRecord(t, api.ServiceSpec{Singleton: true, NoLease: true}),
		"writer":    serviceRecord(t, writer),
	})
	reopened(t, dir, func(s *store) error {
		return s.save("new writer", &api.Assignment{Kind: api.KindService, Spec: writer}, Local{Task: true})
	})
	records := reopened(t, dir, func(*store) error { return nil })
	for id, want := range map[api.ProcessID]struct{ exclusive, singleton bool }{
		"web": {}, "singleton": {true, true}, "no lease": {false, true}, "writer": {false, true}, "new writer": {},
	} {
		r := records[id]
		if a := r.Assignment; a.Exclusive != want.exclusive || a.Spec.Singleton != want.singleton || !r.Local.Task {
			t.Errorf("%s is stored as %+v", id, r)
		}
	}
	if sealed := records["singleton"].Sealed; string(sealed) != "secrets" {
		t.Errorf("the secrets have become %q", sealed)
	}
}

func TestAnInterruptedMigrationChangesNothing(t *testing.T) {
	before := serviceRecord(t, api.ServiceSpec{Singleton: true})
	dir := oldStore(t, map[string][]byte{"singleton": before})
	all := migrations
	defer func() { migrations = all }()
	migrations = []migration{all[0], {"fails", func(*bbolt.Tx) error { return api.Errorf(api.CodeInternal, "no disk") }}}
	if _, err := openStore(dir); err == nil {
		t.Fatal("the store opens")
	}
	migrations = nil
	if r := reopened(t, dir, func(*store) error { return nil })["singleton"]; r.Assignment.Exclusive {
		t.Error("the first migration has had an effect")
	}
	migrations = all
	if r := reopened(t, dir, func(*store) error { return nil })["singleton"]; !r.Assignment.Exclusive {
		t.Error("the next start does not migrate")
	}
}
