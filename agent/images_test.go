package agent

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// TestImagesGoSomeTimeAfterTheirLastUse: an image is removed when it was not used for unusedMax. Of the four images,
// one is assigned to a process, one has a container, one is assigned only at first, and one is never used.
func TestImagesGoSomeTimeAfterTheirLastUse(t *testing.T) {
	engine := fake.New()
	defer engine.Close()
	now := time.Unix(1000, 0)
	a, err := New(Config{Dir: t.TempDir(), Node: api.Node{ID: "n1"}, Runtime: engine, Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer a.store.close()
	image := func(name string) api.Image { return api.Image{Repository: name, Digest: "sha256:" + name} }
	for _, name := range []string{"assigned", "running", "late", "never"} {
		engine.AddImage(image(name).Ref(), fake.Image{Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
		if _, err := engine.Pull(t.Context(), image(name).Ref(), nil); err != nil {
			t.Fatal(err)
		}
	}
	assign := func(names ...string) {
		clear(a.assigned)
		for _, n := range names {
			a.assigned[api.ProcessID("p"+n)] = api.Assignment{Process: api.ProcessID("p" + n), Image: image(n)}
		}
	}
	if err := engine.Create(t.Context(), runtime.Spec{ID: "prunning", Image: image("running").Ref()}); err != nil {
		t.Fatal(err)
	}
	have := func(want ...string) {
		t.Helper()
		a.collectImages(t.Context())
		list, err := engine.ListImages(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, i := range list {
			got = append(got, i.Ref)
		}
		var refs []string
		for _, name := range want {
			refs = append(refs, image(name).Ref())
		}
		slices.Sort(refs)
		if !slices.Equal(got, refs) {
			t.Errorf("at %s there are %q, want %q", now, got, refs)
		}
	}
	assign("assigned", "late")
	have("assigned", "running", "late", "never")
	now = now.Add(time.Hour)
	assign("assigned")
	have("assigned", "running", "late", "never")
	now = now.Add(unusedMax - time.Hour)
	have("assigned", "running", "late")
	engine.SetDown(api.Errorf(api.CodeUnavailable, "away"))
	now = now.Add(time.Hour)
	a.collectImages(t.Context())
	engine.SetDown(nil)
	have("assigned", "running")
	if err := engine.Remove(t.Context(), "prunning"); err != nil {
		t.Fatal(err)
	}
	now = now.Add(unusedMax)
	have("assigned", "running") // its unused time begins now
	now = now.Add(unusedMax)
	have("assigned")
}

// TestNewImagesArePulledAhead: a node pulls the new image of a service that it runs before a process needs it, but not
// the images of others.
func TestNewImagesArePulledAhead(t *testing.T) {
	engine := fake.New()
	defer engine.Close()
	a, err := New(Config{Dir: t.TempDir(), Node: api.Node{ID: "n1"}, Runtime: engine, Now: time.Now, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer a.store.close()
	a.assigned["pweb"] = *web()
	a.assigned["prun"] = api.Assignment{Process: "prun", App: "shop", Service: "worker", Kind: api.KindRun}
	for _, n := range []newImage{
		{"shop", []api.ServiceName{"api", "web"}, api.Image{Repository: "shop", Digest: "sha256:web"}},
		{"shop", []api.ServiceName{"worker"}, api.Image{Repository: "shop", Digest: "sha256:worker"}},
		{"other", []api.ServiceName{"web"}, api.Image{Repository: "other", Digest: "sha256:other"}},
		{"shop", []api.ServiceName{"web"}, api.Image{Repository: "shop", Digest: "sha256:gone"}}, // fails
	} {
		if n.image.Digest != "sha256:gone" {
			engine.AddImage(n.image.Ref(), fake.Image{Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
		}
		a.pullAhead(t.Context(), n)
	}
	large := newImage{"shop", []api.ServiceName{"web"}, api.Image{Repository: "shop", Digest: "sha256:large"}}
	engine.AddImage(large.image.Ref(), fake.Image{})
	a.disk = &api.Disk{Level: api.DiskFilling}
	a.pullAhead(t.Context(), large)
	a.spawned.Wait()
	list, err := engine.ListImages(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(list) != 1 || !strings.HasSuffix(list[0].Ref, "sha256:web") {
		t.Errorf("the node has %+v, want only the new image of web", list)
	}
}
