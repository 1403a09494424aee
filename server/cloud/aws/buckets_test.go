package aws

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/e2e/virtual"
	"slipway/raftstore/state"
)

// TestBucketsAreProtected: a new bucket is closed to the public and ends incomplete uploads. With keys that may not set
// this, as those of an older version, the bucket is ready all the same, and an event says what it lacks.
func TestBucketsAreProtected(t *testing.T) {
	for denied, want := range map[string]string{
		"": "", "s3:PutBucketPublicAccessBlock": "the bucket works, but the rack cannot block public access: AWS refuses: AccessDenied",
		"s3:PutLifecycleConfiguration": "the bucket works, but incomplete uploads and old versions stay there and cost money: AWS refuses: AccessDenied",
	} {
		virtual.Test(t, func(t *testing.T) {
			r := newRack(t, 1)
			r.honest = true
			r.Must(state.SetAccount{Account: managed.Account{Region: awsfake.Region, AccessKey: awsfake.AccessKey, Number: awsfake.Number, Endpoint: elsewhere}, Secret: []byte("secret")})
			r.cloud.SetFault(func(action string) awsfake.Fault {
				if action == denied {
					return awsfake.Denied
				}
				return awsfake.None
			})
			r.release("R1", map[api.ResourceName]map[string]string{"files": {"type": "s3"}})
			r.run(10 * time.Minute)
			r.holds(1, "files")
			said := ""
			for _, e := range r.View().Events() {
				if e.Type == "resource.problem" {
					said += e.Message
				}
			}
			closed, days := r.cloud.Protected(r.cloud.Names()[0])
			if closed != (denied != "s3:PutBucketPublicAccessBlock") || (days == uploadDays) != (denied == "") || !strings.HasPrefix(said, want) || want == "" && said != "" {
				t.Errorf("without %s: closed %v, %d days; the events say %q", denied, closed, days, said)
			}
		})
	}
}
