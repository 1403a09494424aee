package releases

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/secrets"
)

// fillAll gives every field below v a value, and each list one element.
func fillAll(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fillAll(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillAll(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillAll(v.Index(0))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(7)
	}
}

// compareFields notes for each field below two values whether it is the same in both. It does not look into what was
// removed.
func compareFields(path string, before, after reflect.Value, same map[string]bool) {
	switch kind := before.Kind(); {
	case kind == reflect.Pointer && !after.IsNil():
		compareFields(path, before.Elem(), after.Elem(), same)
	case kind == reflect.Slice && after.Len() > 0:
		compareFields(path, before.Index(0), after.Index(0), same)
	case kind == reflect.Struct && before.Type().PkgPath() != "time":
		for i := range before.NumField() {
			if f := before.Type().Field(i); f.IsExported() {
				compareFields(path+"."+f.Name, before.Field(i), after.Field(i), same)
			}
		}
	default:
		same[path] = reflect.DeepEqual(before.Interface(), after.Interface())
	}
}

// TestEachFieldOfAPreviewIsClassified: a pull request writes the manifest of its preview. So whoever adds a field to a
// release must decide whether it can lead to another app, and say so in testdata/preview_fields.txt.
func TestEachFieldOfAPreviewIsClassified(t *testing.T) {
	s := statetest.New(t)
	s.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateApp{App: api.App{Name: "x", Preview: &api.PreviewOf{App: "shop", Pull: 1}}})
	var before, after api.Release
	for _, r := range []*api.Release{&before, &after} {
		fillAll(reflect.ValueOf(r).Elem())
		r.Services[0].Resource = ""
	}
	LeaveToOthers(s.View(), "x", after.Services)
	if err := confineRelease(s.View(), &after, &api.ReleaseSecrets{}); api.CodeOf(err) != api.CodeDenied {
		t.Errorf("privileges: %v", err)
	}
	same := map[string]bool{}
	compareFields("Release", reflect.ValueOf(before), reflect.ValueOf(after), same)

	text, err := os.ReadFile("testdata/preview_fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) < 2 || words[0] == "#" {
			continue
		}
		for _, field := range words[2:] {
			path := words[1] + "." + field
			if kept, ok := same[path]; !ok || kept == (words[0] == "changed") {
				t.Errorf("%s is listed as %s; it exists: %t, it stays: %t", path, words[0], ok, kept)
			}
			delete(same, path)
		}
	}
	for path, kept := range same {
		t.Errorf("%s (it stays: %t) is not in testdata/preview_fields.txt; if it can reach beyond a preview, remove it in confine",
			path, kept)
	}
}

func TestWhatReplacesTheSharesOfAPreview(t *testing.T) {
	files, cache := api.Mount{ID: "a", Path: "/data", Share: "nfs.test:/shop"}, api.Mount{ID: "a", Path: "/cache"}
	other := api.Mount{ID: "a", Path: "/other", Share: "nfs.test:/other", ReadOnly: true}
	all := []api.ServiceSpec{
		{Name: "web", Mounts: []api.Mount{files, cache, other}},
		{Name: "worker", Mounts: []api.Mount{{ID: "b", Path: "/files", Share: files.Share}}},
		{Name: "prepared", Mounts: []api.Mount{files}, InitContainer: &api.InitContainer{Mounts: []api.Mount{files}}},
		{Name: "stateful", Mounts: []api.Mount{files}, Volumes: []api.Volume{{Name: "own", PerCopy: true}}},
	}
	confine(&api.PreviewOf{}, all)
	for _, s := range all {
		if slices.ContainsFunc(s.Mounts, func(m api.Mount) bool { return m.Share != "" }) {
			t.Errorf("%s mounts %+v", s.Name, s.Mounts)
		}
	}
	web, worker, prepared, stateful := all[0], all[1], all[2], all[3]
	name, second := withoutShare(files).ID, withoutShare(other).ID
	if name == second || !slices.Equal(web.Mounts, []api.Mount{cache}) || !slices.Equal(web.Volumes,
		[]api.Volume{{Name: name, Path: "/data", Shared: true}, {Name: second, Path: "/other", ReadOnly: true, Shared: true}}) {
		t.Errorf("web has %+v and %+v", web.Mounts, web.Volumes)
	}
	if !slices.Equal(worker.Volumes, []api.Volume{{Name: name, Path: "/files", Shared: true}}) {
		t.Errorf("worker has %+v", worker.Volumes)
	}
	for _, mounts := range [][]api.Mount{prepared.Mounts, prepared.InitContainer.Mounts, stateful.Mounts} {
		if !slices.Equal(mounts, []api.Mount{{ID: name, Path: "/data"}}) {
			t.Errorf("want an empty directory: %+v", mounts)
		}
	}
}

func TestACloneWarnsOfTheSharesOfItsOrigin(t *testing.T) {
	release := func(app api.AppName, m api.Mount) api.Release {
		return api.Release{ID: "R1", App: app, Services: []api.ServiceSpec{{Name: "web", Mounts: []api.Mount{m, m}}}}
	}
	files := api.Mount{Share: "nfs.test:/shop"}
	s := statetest.New(t)
	s.Must(
		state.CreateApp{App: api.App{Name: "shop"}}, state.CreateApp{App: api.App{Name: "copy", Origin: "shop"}},
		state.CreateRelease{Release: release("shop", files)},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
		state.UpdateDeployment{Deployment: api.Deployment{ID: "D1", Status: api.DeploySucceeded}},
	)
	for _, c := range []struct {
		app   api.AppName
		mount api.Mount
		notes int
	}{
		{"copy", files, 1}, {"shop", files, 0}, {"copy", api.Mount{Share: "nfs.test:/copy"}, 0},
		{"copy", api.Mount{Share: files.Share, ReadOnly: true}, 0},
	} {
		server := New(Config{Secrets: secrets.New(nil)})
		if got, err := server.copyNotes(s.View(), new(release(c.app, c.mount))); err != nil || len(got) != c.notes {
			t.Errorf("%s with %+v: %q, %v", c.app, c.mount, got, err)
		}
	}
}
