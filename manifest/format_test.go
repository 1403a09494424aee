package manifest_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

const withAllFormats = `
services:
  web:
    port: 3000
    scale: {count: 1-5, targets: {cpu: 70}}
    configMounts: [{id: nginx, dir: /etc/nginx, filename: nginx.conf}]
    volumeOptions: [{emptyDir: {id: tmp, mountPath: /scratch}}]
    deployment: {watch: 30}
  rare:
    port: 3000
    scale: {min: 0, max: 2, idle: 10m}
configs:
  - {id: nginx, value: x}
balancers:
  raw: {service: web, ports: {5000: 3000}}
`

// features lists what acts in withAllFormats.
func features(t *testing.T, o manifest.Options) []string {
	t.Helper()
	m, err := manifest.Load(withAllFormats, o)
	if err != nil {
		t.Fatal(err)
	}
	specs := map[api.ServiceName]api.ServiceSpec{}
	for _, s := range m.Services {
		specs[s.Spec.Name] = s.Spec
	}
	web := specs["web"]
	var out []string
	for name, acts := range map[string]bool{
		"autoscaling": !reflect.ValueOf(web.Scale.Targets).IsZero(),
		"balancers":   len(web.Balancers) > 0,
		"files":       len(web.Files) > 0,
		"mounts":      len(web.Mounts) > 0,
		"sleep":       specs["rare"].Scale.Idle > 0,
		"watch":       web.Watch > 0,
	} {
		if acts {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// TestFormat: each feature acts from the format on in which the state has it, and without a format.
func TestFormat(t *testing.T) {
	t.Parallel()
	since := map[string]uint32{
		"autoscaling": state.FormatBackups, "files": state.FormatStores, "mounts": state.FormatStores,
		"balancers": state.FormatBalancers, "sleep": state.FormatPools, "watch": state.FormatVolumes,
	}
	for format := range uint32(state.FormatNewest + 2) {
		var want []string
		for name, first := range since {
			if format == 0 || format >= first {
				want = append(want, name)
			}
		}
		slices.Sort(want)
		if got := features(t, manifest.Options{Format: format}); !slices.Equal(got, want) {
			t.Errorf("format %d: %q, want %q", format, got, want)
		}
	}
}

// An older router would ignore the list, so the rack must not accept it.
func TestADenylistNeedsItsFormat(t *testing.T) {
	t.Parallel()
	const text = "services: {web: {port: 3000, denylist: 192.0.2.7}}"
	for format, refused := range map[uint32]bool{0: false, state.FormatV05: true, state.FormatV06: false} {
		_, err := manifest.Load(text, manifest.Options{Format: format})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "slipway rack upgrade --finish") {
			t.Errorf("format %d: %v", format, err)
		}
	}
}

// TestDeprecatedOptions: each option that Format replaces still leaves out its features, whatever Format says.
func TestDeprecatedOptions(t *testing.T) {
	t.Parallel()
	all := features(t, manifest.Options{})
	for _, c := range []struct {
		options manifest.Options
		without []string
	}{
		{manifest.Options{Steady: true}, []string{"autoscaling", "sleep"}},
		{manifest.Options{Plain: true}, []string{"files", "mounts"}},
		{manifest.Options{Inward: true}, []string{"balancers"}},
		{manifest.Options{Awake: true}, []string{"sleep"}},
	} {
		want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(c.without, name) })
		for _, c.options.Format = range []uint32{0, state.FormatNewest} {
			if got := features(t, c.options); !slices.Equal(got, want) {
				t.Errorf("%+v: %q, want %q", c.options, got, want)
			}
		}
	}
}
