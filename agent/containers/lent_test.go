package containers

import (
	"context"
	"errors"
	"slices"
	"testing"

	"slipway/api"
	"slipway/runtime"
)

// TestOneOffsGetTheVolumesOfTheirService: they get the directories of the first copy, while that runs. They get no path
// of the host, and nothing of a resource.
func TestOneOffsGetTheVolumesOfTheirService(t *testing.T) {
	data, own := api.Volume{Name: "data", Path: "/data"}, api.Volume{Name: "data", Path: "/data", PerCopy: true}
	host, memory := api.Volume{Host: "/sys/fs/cgroup", Path: "/host"}, api.Volume{Memory: true, Path: "/tmp"}
	for name, c := range map[string]struct {
		spec api.ServiceSpec
		gets []string
	}{
		"shared":    {api.ServiceSpec{Volumes: []api.Volume{data, host, memory}}, []string{"/data", "/tmp"}},
		"singleton": {api.ServiceSpec{Volumes: []api.Volume{data}, Singleton: true}, []string{"/data"}},
		"stateful":  {api.ServiceSpec{Volumes: []api.Volume{own}}, []string{"/data"}},
		"resource":  {api.ServiceSpec{Volumes: []api.Volume{data, memory}, Resource: "postgres"}, []string{"/tmp"}},
	} {
		t.Run(name, func(t *testing.T) {
			engine, _ := newEngine(t)
			engine.Privileged = true // for the path of the host
			mounts := func(a *api.Assignment) []runtime.Mount {
				a.Grant, a.Spec = nil, c.spec
				if _, err := engine.Create(t.Context(), a); err != nil {
					t.Fatal(err)
				}
				list, err := engine.mounts(t.Context(), a)
				if err != nil {
					t.Fatal(err)
				}
				return list
			}
			first, run := granted("pcopy", 0), granted("prun", 0)
			first.Slot, run.Run = 1, &api.RunSpec{}
			want := slices.DeleteFunc(mounts(first), func(m runtime.Mount) bool { return !slices.Contains(c.gets, m.Target) })
			if got := mounts(run); len(got) != len(c.gets) || !slices.Equal(got, want) {
				t.Errorf("the one-off has %+v, want %+v", got, want)
			}
		})
	}
}

func TestASuccessorWaitsForAnAdoptedCopy(t *testing.T) {
	engine, _ := newEngine(t)
	old, next := granted("pold", 0), granted("pnext", 0)
	for _, a := range []*api.Assignment{old, next} {
		a.Grant, a.Spec.Volumes = nil, []api.Volume{{Name: "data", Path: "/data"}}
	}
	old.Spec.Singleton, next.Spec.Singleton = true, true
	engine.Adopt(old)
	impatient, giveUp := context.WithCancel(t.Context())
	giveUp()
	if _, err := engine.Create(impatient, next); !errors.Is(err, context.Canceled) {
		t.Errorf("beside the old copy: %v", err)
	}
	if err := engine.Remove(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	if _, err := engine.Create(t.Context(), next); err != nil {
		t.Errorf("after the old copy: %v", err)
	}
}
