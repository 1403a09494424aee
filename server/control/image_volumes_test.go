package control_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/volumename"
	"slipway/raftstore/state"
	"slipway/raftstore/state/processes"
	"slipway/server/control"
	"slipway/server/releases"
	"slipway/server/steps/stops"
)

// volumeRack has an app with one service, web, whose image declares volumes.
type volumeRack struct {
	*racingStore
	s *control.Server
	n int // builds and processes so far
}

var (
	webKey    = api.ServiceKey{App: "shop", Service: "web"}
	inherited = api.Volume{Path: "/var/data", FromImage: true, Inherited: true}
)

func newVolumeRack(t *testing.T, declared ...api.Volume) *volumeRack {
	r, s := newRacingStore(t, func(c *control.Config) {
		c.ImageVolumes = func(context.Context, api.Image) ([]api.Volume, error) { return declared, nil }
	})
	return &volumeRack{racingStore: r, s: s}
}

// deploy builds and deploys web with these attributes.
func (r *volumeRack) deploy(attributes string) error {
	r.t.Helper()
	r.n++
	id := api.BuildID(fmt.Sprint("B", r.n))
	r.addFinishedBuild("shop", id, "services:\n  web: {image: x, port: 80, "+attributes+"}\n", "web")
	b := r.runFinisher(r.s, id)
	if b.Status != api.BuildComplete {
		r.t.Fatalf("build with %s: %s", attributes, b.Failure)
	}
	return r.finish(r.s.Promote(r.t.Context(), &pb.ObjectRequest{App: "shop", Id: string(b.Release)}))
}

func (r *volumeRack) finish(d *api.Deployment, err error) error {
	if err == nil {
		r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: d.ID, Status: api.DeploySucceeded}})
	}
	return err
}

func (r *volumeRack) scale(request *pb.ScaleRequest) error {
	request.App, request.Service = "shop", "web"
	_, err := r.s.Scale(r.t.Context(), request)
	return err
}

func (r *volumeRack) active() (api.ReleaseID, *api.ServiceSpec) {
	a, _ := r.View().App("shop")
	spec, _ := r.View().Spec(a.Release, "web")
	return a.Release, spec
}

// report starts a copy, whose node notices something.
func (r *volumeRack) report(seen api.Seen) {
	r.n++
	id := api.ProcessID(fmt.Sprint("web", r.n))
	release, spec := r.active()
	r.Must(state.SetWant{Key: webKey, Want: []api.Want{{Release: release, Count: r.n}}})
	r.Must(state.ApplyPlan{Place: []api.Group{{Key: webKey, Release: release, Ask: spec.Scale.Ask,
		Copies: []api.Copy{{ID: id, Node: "n1", Slot: r.n}}}}})
	r.Must(state.UpdateProcesses{Node: "n1", Statuses: processes.Reports{processes.ReportOf(id,
		api.ProcessReport{ProcessStatus: api.ProcessStatus{State: api.StateRunning}, Seen: &seen})}})
}

func (r *volumeRack) passes(what string, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
}

func (r *volumeRack) refuses(what string, err error) {
	r.t.Helper()
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "slipway scale web --share-volumes -a shop") {
		r.t.Fatalf("%s: %v", what, err)
	}
}

// mounts checks the names of the volumes of web, and whether its old copy stops before the new one starts.
func (r *volumeRack) mounts(want string, stopsFirst bool) {
	r.t.Helper()
	_, spec := r.active()
	var names []string
	for _, v := range spec.Volumes {
		names = append(names, v.Name)
	}
	if alone := stops.AllowanceOf(r.View().AsUsed("shop", spec), 1).Alone; strings.Join(names, " ") != want || alone != stopsFirst {
		r.t.Fatalf("volumes %q, stops first: %t; want %q, %t", names, alone, want, stopsFirst)
	}
}

func TestTheVolumeOfAnImageIsKept(t *testing.T) {
	r := newVolumeRack(t, inherited)
	r.passes("first deployment", r.deploy(""))
	r.mounts("var-data", true)
	r.refuses("before a node has looked", r.scale(&pb.ScaleRequest{Count: new(int32(2))}))
	r.report(api.Seen{Inherited: api.VolumesUsed})
	r.report(api.Seen{Inherited: api.VolumesUnused})
	r.refuses("two copies", r.deploy("scale: 2"))
	r.passes("listed under another name", r.deploy(`volumes: ["files:/var/data"]`))
	r.mounts("var-data", true)
	r.passes("the same again", r.deploy(`volumes: ["files:/var/data"]`))
	r.mounts("var-data", true)
}

func TestTheManifestDecidesOverTheImage(t *testing.T) {
	for attributes, want := range map[string]string{
		"volumeOptions: [{emptyDir: {id: a, mountPath: /var/data}}]": "",
		"volumes: [/var]":              "var",
		"volumes: [/var/data/x]":       "var-data-x var-data",
		`volumes: ["var-data:/other"]`: "var-data " + volumename.OfPath("/from-image/var/data"),
	} {
		r := newVolumeRack(t, inherited)
		r.passes(attributes, r.deploy(attributes))
		r.mounts(want, want != "")
	}
}

func TestAnUnusedVolumeCostsNoReplicas(t *testing.T) {
	r := newVolumeRack(t, inherited)
	r.passes("first deployment", r.deploy(""))
	first, _ := r.active()
	r.report(api.Seen{Inherited: api.VolumesUnused})
	r.mounts("var-data", false)
	r.passes("scale", r.scale(&pb.ScaleRequest{Count: new(int32(2))}))
	r.passes("second deployment", r.deploy(""))
	r.mounts("", false)
	second, _ := r.active()
	r.passes("rollback", r.finish(r.s.Rollback(t.Context(), &pb.ObjectRequest{App: "shop", Id: string(first)})))
	if s, _ := r.View().Service(webKey); *s.Override.Count != 2 {
		t.Errorf("%d copies after the rollback", *s.Override.Count)
	}
	next, _ := r.View().Release(second)
	if plan := releases.Plan(r.View(), releases.Candidate{Release: next}); len(plan.Data) > 0 {
		t.Errorf("leaving the unused volume changes data: %+v", plan.Data)
	}
}

func TestReplicasThatNeedTheVolumeOfTheImageMustChoose(t *testing.T) {
	r := newVolumeRack(t, inherited)
	r.passes("inherited", r.deploy("scale: 2"))
	r.report(api.Seen{Strays: []api.Stray{{Path: "/var/data"}}})
	r.mounts("", false)
	r.refuses("once they have written there", r.deploy("scale: 2"))

	r = newVolumeRack(t, api.Volume{Path: "/data", FromImage: true})
	r.refuses("in the app's own Dockerfile", r.deploy("scale: 2"))
	r.passes("allow it", r.scale(&pb.ScaleRequest{ShareVolumes: new(true)}))
	r.passes("allowed", r.deploy("scale: 2"))
	r.mounts("data", true)
}
