package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestPowerFailure: the power of all machines goes at once and comes back in any order. The apps
// answer again, and nobody gave a command.
func TestPowerFailure(t *testing.T) {
	need.Rack(t)
	r := start(t, "", 3, 3)
	r.deploy("shop", copies)
	r.complete("shop", copies)
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	chance := rand.New(rand.NewPCG(seed, 0))
	parts := r.Parts()
	for i := range need.Size(2, 6) { // the power returns in another order each time
		for _, p := range parts {
			if err := p.PowerOff(); err != nil {
				t.Fatal(err)
			}
		}
		order := chance.Perm(len(parts))
		switch i {
		case 0: // nodes first
			order = []int{3, 4, 5, 0, 1, 2}
		case 1: // servers first
			order = []int{0, 1, 2, 3, 4, 5}
		}
		began := time.Now()
		for _, n := range order {
			if err := parts[n].PowerOn(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Duration(chance.IntN(1000)) * time.Millisecond) // machines are not equally fast
		}
		r.whole("shop", copies)
		r.answers("shop")
		t.Logf("order %v: whole again after %s", order, time.Since(began).Round(100*time.Millisecond))
	}
}

// answers waits until an app answers by every router.
func (r *rack) answers(app string) {
	r.T.Helper()
	for _, node := range r.Nodes() {
		c := rig.HTTP(node.Host.Addr().String())
		r.Await(fmt.Sprintf("answer by %s", node.Name()), 30*time.Second, func() (string, bool) {
			ctx, cancel := context.WithTimeout(r.T.Context(), 5*time.Second)
			defer cancel()
			err := get(ctx, c, "https://"+app+"."+rig.Domain+"/")
			return fmt.Sprint(err), err == nil
		})
		c.CloseIdleConnections()
	}
}

// TestADatabaseOutlivesAReboot: what a database has confirmed is there again when its node has lost its power.
func TestADatabaseOutlivesAReboot(t *testing.T) {
	need.Rack(t)
	r := start(t, "", 1, 2)
	r.BaseImages("postgres")
	r.Must("rack", "resources", "create", "postgres", "--name", "store", "version=15", "cpu=50", "mem=128")
	sql := func(query string) string {
		return strings.TrimSpace(r.Must("exec", "resource-store", "-a", "store", "--", "psql", "-U", "app", "-qAtc", query, "app"))
	}
	sql("CREATE TABLE visits AS SELECT n, 'page ' || n AS page FROM generate_series(1, 1000) n")
	list, err := r.Processes(t.Context(), client.ProcessFilter{App: "store"})
	if err != nil || len(list) != 1 {
		t.Fatalf("processes are %+v, %v", list, err)
	}
	before := list[0]
	for _, node := range r.Nodes() {
		if node.Name() != before.Node {
			continue
		}
		if err := node.PowerOff(); err != nil {
			t.Fatal(err)
		}
		if err := node.PowerOn(); err != nil {
			t.Fatal(err)
		}
	}
	r.Await("another process of the database", time.Minute, func() (string, bool) {
		list, err := r.Processes(t.Context(), client.ProcessFilter{App: "store"})
		return fmt.Sprintf("%+v, %v", list, err), err == nil && len(list) == 1 && list[0].ID != before.ID && list[0].Ready
	})
	if out := sql("SELECT count(*), count(*) FILTER (WHERE page = 'page ' || n) FROM visits"); out != "1000|1000" {
		t.Errorf("of 1000 rows there are %s", out)
	}
}
