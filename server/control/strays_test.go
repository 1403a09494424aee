package control_test

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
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

// TestReplicasAskBeforeTheyDiscardTheVolumeOfAnImage has copies that get no volume, because nobody knew that they
// write there.
func TestReplicasAskBeforeTheyDiscardTheVolumeOfAnImage(t *testing.T) {
	r := newVolumeRack(t, inherited)
	r.passes("the first deployment", r.deploy("scale: 2"))
	r.mounts("", false)
	for range 2 {
		r.report(api.Seen{Strays: []api.Stray{{Path: "/var/data/app.db", SQLite: true}}})
	}
	r.passes("a third copy", r.scale(&pb.ScaleRequest{Count: new(int32(3))}))
	r.passes("back to the two that run", r.scale(&pb.ScaleRequest{Reset_: true}))
	r.passes("allow a shared volume", r.scale(&pb.ScaleRequest{ShareVolumes: new(true)}))
	for what, err := range map[string]error{
		"a restart":                    r.s.Restart(t.Context(), &pb.ServiceRequest{App: "shop"}),
		"one copy":                     r.scale(&pb.ScaleRequest{Count: new(int32(1))}),
		"one volume for two databases": r.deploy("scale: 2, command: two"),
	} {
		if api.ReasonOf(err) != api.ReasonNeedsConsent || !strings.Contains(err.Error(), "/var/data/app.db") {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestFilesThatAVolumeRefusesAreStrays(t *testing.T) {
	r := newVolumeRack(t)
	r.passes("the first deployment", r.deploy("command: one"))
	r.report(api.Seen{})
	donor, files := api.ProcessID(fmt.Sprint("web", r.n)), api.Stray{Path: "/data", Files: 2}
	r.report(api.Seen{Refused: []api.RefusedFiles{{Process: donor, Files: files}}})
	p, _ := r.View().Process(donor)
	if got := r.View().Seen(p).AllStrays(); len(got) != 1 || got[0] != files {
		t.Errorf("the old copy has the strays %v", got)
	}
}
