package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/raftstore/state"
)

// TestSourcesAreOnEveryServer: a source that one server receives is copied to all others, even to one that was down at
// the time. A source that no server has is counted as missing.
func TestSourcesAreOnEveryServer(t *testing.T) {
	need.Time(t)
	all := startThree(t)
	away := all[(awaitLeader(t, all)+1)%3]
	away.end()
	rest := without(all, away)
	one := rest[awaitLeader(t, rest)]
	source, _, err := one.sources.Put(t.Context(), strings.NewReader("a source"), api.MiB)
	if err != nil {
		t.Fatal(err)
	}
	lost := "sha256:" + strings.Repeat("a", 64)
	for _, cmd := range []state.Command{
		state.CreateApp{App: api.App{Name: "shop"}}, state.CreateBuild{Build: api.Build{ID: "B1", App: "shop", Source: source}},
		state.CreateApp{App: api.App{Name: "blog"}}, state.CreateBuild{Build: api.Build{ID: "B2", App: "blog", Source: lost}},
	} {
		if res, err := one.store.Propose(t.Context(), one.entry(cmd)); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}
	}
	cfg := away.cfg
	cfg.Bootstrap, cfg.Join, cfg.Token = false, nil, ""
	for _, m := range append(rest, start(t, cfg)) {
		await.For(t, "source on "+m.cfg.Version, time.Minute, func() (string, bool) {
			missing := gauge(t, m, "slipway_content_missing", "source")
			return fmt.Sprint("held ", m.sources.Holds(source), ", missing ", missing), m.sources.Holds(source) && missing == 1
		})
	}
}

// TestTheKeptReleaseReachesANewServer: or the loss of the first server takes the package for its successor along.
func TestTheKeptReleaseReachesANewServer(t *testing.T) {
	need.Time(t)
	all := startThree(t)
	away := all[(awaitLeader(t, all)+1)%3]
	away.end()
	rest := without(all, away)
	one := rest[awaitLeader(t, rest)]
	digest, size, err := one.sources.Put(t.Context(), strings.NewReader("a package"), api.MiB)
	if err != nil {
		t.Fatal(err)
	}
	file := api.ReleaseFile{Name: "slipway_1_amd64.deb", Digest: digest, Size: api.Bytes(size)}
	keep := state.KeepRelease{Release: api.KeptRelease{Version: "v1", Files: []api.ReleaseFile{file}}}
	if res, err := one.store.Propose(t.Context(), one.entry(keep)); err != nil || res.Err != nil {
		t.Fatal(err, res.Err)
	}
	cfg := away.cfg
	cfg.Bootstrap, cfg.Join, cfg.Token = false, nil, ""
	late := start(t, cfg)
	await.Eventually(t, "the package", func() (string, bool) { return "", late.sources.Holds(digest) })
}

func without(all []*member, one *member) (out []*member) {
	for _, m := range all {
		if m != one {
			out = append(out, m)
		}
	}
	return out
}

// gauge returns the value of the gauge with a name and a label value, or -1 if there is none.
func gauge(t *testing.T, m *member, name, label string) float64 {
	t.Helper()
	families, err := m.Server.cfg.Metrics.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, one := range f.GetMetric() {
			if f.GetName() == name && one.GetLabel()[0].GetValue() == label {
				return one.GetGauge().GetValue()
			}
		}
	}
	return -1
}
