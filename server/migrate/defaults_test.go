package migrate

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/releases"
	"slipway/server/secrets"
)

// After an upgrade, the default sizes of old releases count by measured use, and no process is replaced for that.
func TestOldReleasesLearnTheirDefaults(t *testing.T) {
	r := statetest.NewWith(t, statetest.Options{PreviousFormat: true})
	keys, err := keyring.Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cfg, box := configOf(r), secrets.New(keys)
	cfg.Releases = releases.New(releases.Config{Store: r, Secrets: box, Now: cfg.Now, Log: cfg.Log})
	r.Must(state.CreateApp{App: api.App{Name: "shop"}})
	add := func(id api.ReleaseID, digest, scale string) {
		release := api.Release{
			ID: id, App: "shop", Manifest: "services:\n  web:\n    image: app\n" + scale,
			Services:       []api.ServiceSpec{{Name: "web", Scale: api.Scale{Count: 1}}},
			ServiceDigests: map[api.ServiceName]string{"web": digest},
		}
		if err := box.SealRelease(&release, api.ReleaseSecrets{}); err != nil {
			t.Fatal(err)
		}
		r.Must(state.CreateRelease{Release: release})
	}
	add("sized", "300 MB", "    scale: {memory: 300}\n")
	add("unreadable", "other", "    scale: [\n")
	add("kept", "512 MB", "    scale: {memory: 512}\n")
	add("active", "512 MB", "")
	r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "active"}})

	if err := Run(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[api.ReleaseID]api.Defaults{
		"active": api.DefaultsBoth, "sized": api.DefaultsCPU, "unreadable": api.DefaultsNone,
	} {
		if spec, _ := r.View().Spec(id, "web"); spec.Scale.Defaults != want {
			t.Errorf("release %s has the defaults %q, want %q", id, spec.Scale.Defaults, want)
		}
	}
	if !r.View().SameProcesses("kept", "active", "web") {
		t.Error("a process that the active release has kept would be replaced")
	}
	if again := markDefaults(cfg, r.View()); len(again) > 0 {
		t.Errorf("a second run would propose %+v", again)
	}
}
