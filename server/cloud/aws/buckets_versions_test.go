package aws

import (
	"strings"
	"testing"
	"time"

	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/raftstore/state"
)

func (o *one) versions(status string, days int) {
	o.t.Helper()
	if got, after := o.cloud.Versioning(o.record().ID); got != status || after != days {
		o.t.Errorf("versioning is %q, and old versions go after %d days; want %q and %d", got, after, status, days)
	}
}

func TestANewBucketHasVersions(t *testing.T) {
	withOne(t, "s3", "", func(o *one) { o.versions("Enabled", versionDays) })
	withOne(t, "s3", "versioning=false", func(o *one) { o.versions("", versionDays) })
}

// TestAnExistingBucketGetsVersions: its record says false, as older versions wrote it, and the manifest says nothing.
func TestAnExistingBucketGetsVersions(t *testing.T) {
	for name, c := range map[string]struct {
		versioning, denied string
		days               int
	}{
		"the rules of an operator stay":    {days: versionDays},
		"the versions of an operator stay": {versioning: "Enabled"},
		"with the policy of 0.6.0":         {denied: "s3:GetBucketVersioning"},
	} {
		t.Run(name, func(t *testing.T) {
			withOne(t, "s3", "versioning=false", func(o *one) {
				o.cloud.SetBucket(o.record().ID, c.versioning, 3)
				o.cloud.SetFault(func(action string) awsfake.Fault {
					if action == c.denied {
						return awsfake.Denied
					}
					return awsfake.None
				})
				o.deploy("")
				o.versions("Enabled", c.days)
				if _, days := o.cloud.Protected(o.record().ID); days != 3 {
					t.Errorf("the operator's rule now has %d days", days)
				}
				if r := o.record(); r.Phase != managed.Ready || r.Problem != "" {
					t.Errorf("it is %s: %s", r.Phase, r.Problem)
				}
			})
		})
	}
}

// TestABucketWithOldVersionsCanBeDeleted: but not as long as it has an object.
func TestABucketWithOldVersionsCanBeDeleted(t *testing.T) {
	withOne(t, "s3", "", func(o *one) {
		o.cloud.PutObjects()
		o.cloud.Empty()
		o.cloud.PutObjects()
		o.release("R9", nil)
		remove := state.MoveResource{ID: o.record().ID, From: managed.Ready, To: managed.Deleting}
		o.Must(remove)
		o.run(time.Minute)
		if r := o.record(); r.Phase != managed.Ready || !strings.Contains(r.Kept, "BucketNotEmpty") {
			t.Fatalf("with an object: %+v", r)
		}
		o.cloud.Empty()
		o.Must(remove)
		o.run(10 * time.Minute)
		if left := append(o.cloud.Names(), o.cloud.Users()...); len(left) > 0 {
			t.Errorf("AWS still has %q", left)
		}
	})
}
