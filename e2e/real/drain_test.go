package real

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// movingManifest has a service that forgets its volume, and one that will look names up only once.
const movingManifest = `resources: {database: {type: postgres, image: "postgres:15"}}
services:
  front: {image: "postgres:15", command: sleep 99999, resources: [database], volumes: ["front:/front"], init: true}
  api:
    image: notes:1
    command: mkdir -p /www && hostname >/www/index.html && exec httpd -f -p 3000 -h /www
    port: 3000
    internal: true
    init: true
    hooks: {before-promote: "true"}
`

// TestADrainKeepsAddressesStraysAndTrials: all three outlast the move to another node, and a new leader.
func TestADrainKeepsAddressesStraysAndTrials(t *testing.T) {
	need.Long(t)
	r := rig.Start(t, rig.Config{Place: rig.OnHosts, Servers: 3, Nodes: 3})
	r.BaseImages("postgres")
	r.Retag("library/postgres:15", "notes:1")
	deployText(r, "shop", movingManifest)
	in := func(service, script string) string {
		out, _ := r.Slipway("exec", service, "-a", "shop", "--", "sh", "-c", script)
		return strings.TrimSpace(out)
	}
	shows := func(service, script, want string) {
		t.Helper()
		r.Await(want, 30*time.Second, func() (string, bool) {
			out := in(service, script)
			return out, out == want
		})
	}
	copyOf := func(service api.ServiceName) api.ProcessInfo {
		all, err := r.Processes(t.Context(), client.ProcessFilter{App: "shop", Service: service})
		must(t, err)
		return all[0]
	}
	drain := func(service api.ServiceName) {
		node := string(copyOf(service).Node)
		r.Must("nodes", "drain", node, "--yes")
		r.Must("nodes", "uncordon", node)
	}
	const lookUp = `nslookup -type=a %s | sed -n "s/^Address: //p" | head -1`
	page := "timeout 3 wget -qO- " + in("front", fmt.Sprintf(lookUp, "api")) + ":3000"
	query := "PGHOSTADDR=" + in("front", fmt.Sprintf(lookUp, "resource-database")) + ` psql "$DATABASE_URL" -Atc "SELECT 7"`
	if !strings.Contains(page, " 172.17.") || !strings.Contains(query, "=172.17.") {
		t.Fatalf("these are no steady addresses: %s; %s", page, query)
	}
	first := copyOf("api")
	in("api", "mkdir /uploads && echo mine >/uploads/boat.png")

	drain("api")
	(&forge{Test: r, follower: new(atomic.Pointer[string])}).findLeader().Kill()
	r.Launch()
	if moved := copyOf("api"); moved.Node == first.Node {
		t.Fatalf("api is still on %s", moved.Node)
	}
	shows("front", page, in("api", "hostname"))
	drain("resource-database")
	shows("front", query, "7")

	r.Must("nodes", "cordon", string(first.Node)) // so that the files must travel
	deployText(r, "shop", movingManifest+`    volumes: ["uploads:/uploads"]`)
	r.Must("volumes", "restore", "api", string(first.ID), "-a", "shop", "--yes")
	shows("api", "cat /uploads/boat.png", "mine")
	r.Must("nodes", "uncordon", string(first.Node))

	r.Retag("library/postgres:15", "notes:1", map[string][]byte{"version": []byte("2")})
	p, err := r.Propose(t.Context(), "shop", api.ProposedChange{Kind: api.ProposeUpdate})
	must(t, err)
	drain("api")
	r.Await("the end of the trial", 3*time.Minute, func() (string, bool) {
		p, err = r.Proposal(t.Context(), "shop", p.ID, false)
		must(t, err)
		return fmt.Sprintf("%+v", p.Trial), p.Status != api.ProposalWaiting || p.Trial.Stage == api.TrialPassed
	})
	r.Must("proposals", "approve", string(p.ID), "-a", "shop")
	shows("api", "cat /version /uploads/boat.png", "2mine")
	shows("front", page, in("api", "hostname"))
}
