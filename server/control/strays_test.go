package control_test

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// TestADeploymentAsksBeforeItDiscardsUploads also checks the ways on: a volume, an emptyDir, a rollback, and consent,
// which is needed only once.
func TestADeploymentAsksBeforeItDiscardsUploads(t *testing.T) {
	r := newVolumeRack(t)
	r.passes("the first deployment", r.deploy("command: one"))
	r.report(api.Seen{Strays: []api.Stray{{Path: "/app/uploads", Files: 1}}})
	review := func(attributes string, back bool, consent api.Consent) (*api.Release, *api.DeploymentPlan, error) {
		r.n++
		id := api.BuildID(fmt.Sprint("B", r.n))
		r.addFinishedBuild("shop", id, "services:\n  web: {image: x, port: 80, "+attributes+"}\n", "web")
		b := r.runFinisher(r.s, id)
		next, ok := r.View().Release(b.Release)
		if !ok {
			t.Fatalf("build with %s: %s", attributes, b.Failure)
		}
		plan, _, err := releases.Review(r.View(), releases.Candidate{Release: next, Back: back}, consent)
		return next, plan, err
	}

	err := r.deploy("command: two")
	if api.ReasonOf(err) != api.ReasonNeedsConsent || !strings.Contains(err.Error(), `["app-uploads:/app/uploads"]`) {
		t.Fatalf("without a volume: %v", err)
	}
	for _, attributes := range []string{"volumes: [/app/uploads]", "volumes: [/app]",
		"volumeOptions: [{emptyDir: {id: scratch, mountPath: /app/uploads}}]"} {
		_, _, err := review(attributes, false, "")
		r.passes(attributes, err)
	}
	_, _, err = review("command: two", true, "")
	r.passes("a rollback", err)

	next, plan, err := review("command: two", false, api.ConsentAll)
	r.passes("with consent", err)
	agreed := api.Deployment{ID: "agreed", App: "shop", Release: next.ID, Plan: plan}
	r.Must(state.CreateDeployment{Deployment: agreed})
	agreed.Status = api.DeploySucceeded
	r.Must(state.UpdateDeployment{Deployment: agreed})
	r.passes("the same path again", r.deploy("command: three"))

	r.report(api.Seen{Strays: []api.Stray{{Path: "/app/app.db", SQLite: true}}})
	if err := r.deploy("command: four"); api.ReasonOf(err) != api.ReasonNeedsConsent {
		t.Fatalf("another path: %v", err)
	}
}
