package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// exposed has all that a loss can do: a database, a volume, and a service that fits only once on each node.
const exposed = numberedRows + files + `  spread:
    image: postgres:15
    command: sleep 100000
    constraints: [distinct_hosts]
    scale: {count: 2, cpu: 20, memory: 32}
    deployment: {watch: 1}
`

// TestRisksComeTrue takes the power of the node with a volume, and compares what happens with what was predicted.
func TestRisksComeTrue(t *testing.T) {
	need.Long(t)
	r := start(t, "", 1, 2)
	r.BaseImages("postgres")
	r.Must("deploy", r.source(exposed), "-a", ledgerApp)
	touch := func(name string) { r.Must("exec", "files", "-a", ledgerApp, "--", "touch", "/data/"+name) }
	ctx := context.Background()
	records, err := r.VolumeRecords(ctx, ledgerApp)
	r.check(err)
	node := records[slices.IndexFunc(records, func(v api.VolumeStatus) bool { return v.Service == "files" })].Current.NodeName
	predict := func() (api.Risk, api.DataRisk) {
		all, err := r.Risks(ctx)
		r.check(err)
		risk := all[slices.IndexFunc(all, func(one api.Risk) bool { return one.Name == node })]
		return risk, risk.Data[slices.IndexFunc(risk.Data, func(d api.DataRisk) bool { return d.Name == "files" })]
	}
	if _, d := predict(); d.Loses != api.LosesAll {
		t.Errorf("without a backup: %+v", d)
	}
	touch("before")
	r.Must("apps", "backup", ledgerApp)
	changed := time.Now()
	touch("after")
	risk, d := predict()
	t.Log("\n", r.Must("risks"), r.Must("risks", node))
	if d.Loses != api.LosesSince || d.Since.After(changed) || risk.Rack != api.RackGoesOn {
		t.Errorf("with a backup: %+v", risk)
	}

	r.check(r.Nodes()[slices.IndexFunc(r.Nodes(), func(p *rig.Part) bool { return p.Name() == node })].PowerOff())
	r.Await("outcome that was predicted", time.Minute, func() (string, bool) {
		services, err := r.Services(ctx, ledgerApp)
		r.check(err)
		return r.Must("services", "-a", ledgerApp), asPredicted(services, &risk)
	})
	r.Must("apps", "restore", ledgerApp, "--yes")
	if got := strings.Fields(r.Must("exec", "files", "-a", ledgerApp, "--", "ls", "/data")); !slices.Equal(got, []string{"before"}) {
		t.Errorf("the volume is back with %q", got)
	}
	r.check(r.Nodes()[slices.IndexFunc(r.Nodes(), func(p *rig.Part) bool { return p.Name() == node })].PowerOn())
}

// asPredicted reports whether each service has as many ready copies as a risk leaves it.
func asPredicted(services []api.ServiceInfo, risk *api.Risk) bool {
	return !slices.ContainsFunc(services, func(s api.ServiceInfo) bool {
		want := s.Count
		for _, u := range risk.Unplaced {
			if u.Service == s.Name {
				want -= u.Copies
			}
		}
		for _, o := range risk.Down {
			if o.Service == s.Name && o.Until == "you restore its data" {
				want = 0
			}
		}
		return s.Ready != want
	})
}
