package troubles_test

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
)

// The services of a Compose app's first deployment keep running after it has failed.
func TestAFailedDeploymentIsOverWhenItsServiceComesUp(t *testing.T) {
	r := newRack(t, "node n1", "release v1 web=1 docker=always behave=(boot=10m)", "promote v1", "run 20s")
	r.skip(6 * time.Minute)
	r.do("run 1s")
	if !slices.ContainsFunc(r.find(), func(t api.Trouble) bool { return t.Kind == api.TroubleDeployment }) {
		t.Fatalf("the deployment has not failed: %+v", r.find())
	}
	r.skip(4 * time.Minute)
	r.do("run 20s")
	r.want()
}
