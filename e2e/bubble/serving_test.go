package bubble

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// servingOf returns the copies of a service of the shop that the router of n1 sends requests to.
func (r *rack) servingOf(service api.ServiceName) (ids []api.ProcessID) {
	for _, p := range r.processes("shop") {
		if p.Service == service && r.machines["n1"].leadsTo(p.ID) {
			ids = append(ids, p.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// downAre checks that the shop has no troubles, except that some services are down.
func (r *rack) downAre(want ...string) {
	r.t.Helper()
	list, err := r.Troubles(r.ctx, "shop")
	r.must(nil, err)
	for _, name := range want {
		if !slices.ContainsFunc(list, func(t api.Trouble) bool { return t.Object == name && t.State == api.TroubleDown }) {
			r.t.Errorf("%s is not reported as down", name)
		}
	}
	if len(list) != len(want) {
		r.t.Errorf("the troubles are %+v, want %q", list, want)
	}
}

func TestTheOldReleaseServesWhileADeploymentIsStuck(t *testing.T) {
	const text = `environment: [BOOT=15s]
services:
  web: {image: app, port: 3000, scale: 2, health: {grace: 200}}
  blip: {image: app, port: 3000, scale: 2, health: {grace: 200}}
  busy: {image: app, port: 3000, scale: {count: 2, cpu: 20, memory: 64}, health: {grace: 200}}
`
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", text))
		wait(4 * time.Minute)
		release, err := r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"BOOT": "9999s"}})
		r.must(nil, err)
		d, err := r.Promote(r.ctx, "shop", string(release.ID))
		r.must(nil, err)
		wait(10 * time.Second)

		m, blips := r.machines["n1"], r.servingOf("blip")
		for _, id := range blips {
			m.sick.Store(id, true)
		}
		wait(20 * time.Second)
		for _, id := range r.servingOf("web") {
			m.engine.OOM(id)
		}
		r.must(r.Scale(r.ctx, "shop", "busy", client.Scale{Count: new(5)}))
		wait(5 * time.Second)
		r.downAre("blip", "web")

		m.sick.Delete(blips[0])
		r.await("a trouble for one sick copy of two", 30*time.Second, func() bool {
			list, _ := r.Troubles(r.ctx, "shop")
			return slices.ContainsFunc(list, func(t api.Trouble) bool { return t.Object == "blip" && t.State == api.TroubleDegraded })
		})
		m.sick.Clear()
		r.await("old release at full strength", 30*time.Second, func() bool {
			return len(r.servingOf("web")) == 2 && slices.Equal(r.servingOf("blip"), blips) && len(r.servingOf("busy")) == 5
		})
		wait(5 * time.Second)
		r.downAre()
		before := m.serving()
		if d := r.end("shop", d.ID); d.Status != api.DeployFailed || !slices.Equal(m.serving(), before) {
			t.Errorf("the deployment is %s; %q served before the rollback, %q after", d.Status, before, m.serving())
		}
	})
}
