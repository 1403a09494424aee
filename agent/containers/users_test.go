package containers

import (
	"fmt"
	"testing"

	"slipway/api"
	"slipway/internal/userns"
)

func TestOwnersShareNoID(t *testing.T) {
	u, owners := &Users{Dir: t.TempDir()}, map[userns.Range]api.Assignment{}
	for i := range 200 { // enough for some with the same hash
		a := api.Assignment{Users: &api.Users{Owner: fmt.Sprint("team/", i)}}
		ids, err := u.RangeOf(&a)
		if _, taken := owners[ids]; err != nil || taken || userns.Of(uint32(ids)+userns.Size-1) != ids || ids == 0 {
			t.Fatalf("%s gets %d: %v", a.Users.Owner, ids, err)
		}
		owners[ids] = a
	}
	var kept []api.Assignment
	for ids, a := range owners {
		if ids/userns.Size%2 == 0 {
			delete(owners, ids)
		} else {
			kept = append(kept, a)
		}
	}
	restarted := &Users{Dir: u.Dir}
	if err := restarted.Collect(kept); err != nil {
		t.Fatal(err)
	}
	for want, a := range owners {
		if got, err := restarted.RangeOf(&a); got != want {
			t.Errorf("%s has %d, and had %d: %v", a.Users.Owner, got, want, err)
		}
	}
	if left, _ := restarted.owners(); len(left) != len(kept) {
		t.Errorf("%d ranges for %d owners", len(left), len(kept))
	}
}

func TestNoProcessLosesARequiredNamespace(t *testing.T) {
	var none *Users
	if ids, err := none.RangeOf(&api.Assignment{Users: &api.Users{Owner: "app/a"}}); ids != 0 || err != nil {
		t.Errorf("the default, on a node that has none: %d, %v", ids, err)
	}
	if _, err := none.RangeOf(&api.Assignment{Users: &api.Users{Owner: "app/a", Required: true}}); err == nil {
		t.Error("a node that has none runs what requires one")
	}
	fork := api.Assignment{Users: &api.Users{Owner: "app/a"}}
	fork.Spec.Security.DisableHostUsers = new(false)
	if _, err := (&Users{Dir: t.TempDir()}).RangeOf(&fork); err == nil {
		t.Error("a manifest gets around the namespace that the rack has given it")
	}
}
