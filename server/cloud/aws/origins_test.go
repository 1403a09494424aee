package aws

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// TestRestoresOutliveLeaders: whenever leaders die and answers are lost, each database is restored or taken over once,
// and is ready only with the password of its record.
func TestRestoresOutliveLeaders(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				r := newRack(t, seed)
				r.cloud.AddDatabase("old", "postgres", "")
				r.cloud.Snapshot("old", "monday")
				r.cloud.Tag("old", managed.TagImport, "shop")
				r.cloud.Tag("monday", managed.TagImport, "shop")
				r.release("R1", map[api.ResourceName]map[string]string{
					"a": {"type": "rds-postgres", "import": "old"}, "b": {"type": "rds-postgres", "snapshot": "monday"},
					"c": {"type": "rds-postgres", "restoreFrom": "old"},
				})
				for range 40 {
					r.run(time.Minute)
					c, _ := r.View().Cloud()
					for _, one := range c.Resources {
						if one.Usable() && r.cloud.Password(one.ID) != string(one.Sealed) {
							t.Fatalf("%s is ready with another password", one.Name)
						}
					}
				}
				r.honest = true
				r.run(20 * time.Minute)
				r.holds(2, "a", "b", "c")
			})
		})
	}
}

// TestOthersDatabasesAreNotDeleted: a record that only names a database does not make it the rack's.
func TestOthersDatabasesAreNotDeleted(t *testing.T) {
	f := newAccount(t)
	f.cloud.AddDatabase("old", "postgres", "")
	r := &state.ManagedResource{Resource: managed.Resource{ID: "old", App: "shop", Name: "db", Type: "rds-postgres",
		Options: map[string]string{managed.Import: "old"}}}
	err := f.services[managed.RDS].Delete(t.Context(), r)
	if f.now = f.now.Add(time.Hour); err != nil || len(f.cloud.Names()) != 1 || len(f.cloud.Changes()) > 0 {
		t.Errorf("AWS has %q: %v", f.cloud.Names(), err)
	}
}

// imported returns an account in which app shop has taken over the database "old", and the record of that.
func imported(t *testing.T) (*fakeAccount, *state.ManagedResource) {
	t.Helper()
	f := newAccount(t)
	f.cloud.AddDatabase("old", "postgres", "")
	f.cloud.Tag("old", managed.TagImport, "shop")
	r := &state.ManagedResource{Born: time.Unix(100, 0), Resource: managed.Resource{ID: "old", App: "shop", Name: "db",
		Type: "rds-postgres", Options: map[string]string{managed.Import: "old"}}}
	if err := f.services[managed.RDS].Create(t.Context(), r, ""); err != nil {
		t.Fatal(err)
	}
	return f, r
}

// TestAnImportThatHangsIsOnlyForgotten: its database stays as it is, and no later resource of that name adopts it.
func TestAnImportThatHangsIsOnlyForgotten(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := newRack(t, 1)
		r.honest = true
		r.cloud.AddDatabase("old", "postgres", "theirs")
		r.cloud.Set("old", map[string]string{"DeletionProtection": "false"})
		r.cloud.SetState("old", "backing-up")
		r.cloud.Tag("old", managed.TagImport, "shop")
		r.release("R1", map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres", "import": "old"}})
		r.run(5 * time.Minute)
		r.release("R2", nil)
		r.Must(state.MoveResource{ID: "old", From: managed.Creating, To: managed.Deleting})
		r.cloud.SetState("old", "")
		r.run(20 * time.Minute)
		if c, _ := r.View().Cloud(); len(c.Resources) > 0 || len(r.cloud.Names()) != 1 {
			t.Fatalf("the rack has %+v, and AWS %q", c.Resources, r.cloud.Names())
		}
		r.release("R3", map[api.ResourceName]map[string]string{"db": {"type": "rds-postgres"}})
		r.run(5 * time.Minute)
		if changes := r.cloud.Changes(); len(changes) > 0 || len(r.cloud.Names()) != 2 {
			t.Errorf("AWS got %q, and has %q", changes, r.cloud.Names())
		}
	})
}

// TestTheOwnersProtectionStays: the rack lifts the protection of an imported database only if the manifest has set it.
func TestTheOwnersProtectionStays(t *testing.T) {
	f, r := imported(t)
	r.Address = "postgres://old.test"
	err := f.services[managed.RDS].Delete(t.Context(), r)
	if !strings.Contains(fmt.Sprint(err), "old --no-deletion-protection") || len(f.cloud.Changes()) > 0 {
		t.Fatalf("the protection of the owner: %v", err)
	}
	r.Options["deletionProtection"] = "true"
	err = f.services[managed.RDS].Delete(t.Context(), r)
	if got := fmt.Sprint(f.cloud.Changes()); err != nil || got != "[DeletionProtection=false]" {
		t.Errorf("the protection of the manifest: %s, %v", got, err)
	}
}

// TestAnotherRacksDatabaseIsNotTakenOver: its tag has to go first.
func TestAnotherRacksDatabaseIsNotTakenOver(t *testing.T) {
	f, r := imported(t)
	f.cloud.Tag("old", tagRack, "another")
	err := f.services[managed.RDS].Create(t.Context(), r, "")
	if !strings.Contains(fmt.Sprint(err), ":old --tag-keys slipway:rack") {
		t.Errorf("with the tag: %v", err)
	}
	f.cloud.Tag("old", tagRack, "")
	if err := f.services[managed.RDS].Create(t.Context(), r, ""); err != nil {
		t.Errorf("without it: %v", err)
	}
}

// TestANameDoesNotInheritData: the tag for a deleted app does not count for a new one with its name.
func TestANameDoesNotInheritData(t *testing.T) {
	f, _ := imported(t)
	r := &state.ManagedResource{Born: time.Unix(200, 0), Resource: managed.Resource{ID: "slipway-shop-copy-a", App: "shop",
		Name: "copy", Type: "rds-postgres", Options: map[string]string{managed.RestoreFrom: "old"}}}
	err := f.services[managed.RDS].Create(t.Context(), r, "")
	if !strings.HasSuffix(fmt.Sprint(err), "Key=slipway:import,Value=shop/200") || f.cloud.Created() != 0 {
		t.Fatalf("with the old tag: %v", err)
	}
	f.cloud.Tag("old", managed.TagImport, "shop/200")
	if err := f.services[managed.RDS].Create(t.Context(), r, ""); f.cloud.Created() != 1 {
		t.Errorf("with the new tag: %v", err)
	}
}
