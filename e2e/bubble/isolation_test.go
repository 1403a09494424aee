package bubble

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/isolation"
	"slipway/server"
)

// firewall stands for that of a node. A test says what it has counted.
type firewall struct {
	mu        sync.Mutex
	policy    isolation.Policy
	addresses map[string][]netip.AddrPort
	calls     []api.Call
	open      []isolation.Connection
	broken    error
}

func (f *firewall) Set(_ context.Context, p isolation.Policy, addresses map[string][]netip.AddrPort) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.broken == nil {
		f.policy, f.addresses = p, addresses
	}
	return f.broken
}

func (f *firewall) Report(context.Context) (isolation.Report, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return isolation.Report{Policy: f.policy.Digest(), Calls: f.calls}, nil
}

func (f *firewall) Connections() ([]isolation.Connection, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open, nil
}

func (f *firewall) with(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *firewall) refuses(from, app api.AppName, service api.ServiceName) (why isolation.Reason) {
	f.with(func() { why = f.policy.Refuses(from, api.ServiceKey{App: app, Service: service}) })
	return why
}

func (f *firewall) knows(name string) (n int) {
	f.with(func() { n = len(f.addresses[name]) })
	return n
}

func allowing(list string) string {
	return strings.Replace(bare(1, ""), "    port:", "    allow: "+list+"\n    port:", 1)
}

func TestNodesLearnWhoMayCallWhom(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := &r.machines["n1"].firewall
		succeeded(r, r.deploy("shop", bare(2, "")))
		succeeded(r, r.deploy("bank", allowing("[shop]")))
		if f.refuses("blog", "bank", "web") != isolation.ByManifest || f.refuses("shop", "bank", "web") != isolation.None ||
			f.knows("shop/web") != 2 || f.knows("bank/web") != 1 || f.knows(isolation.NodesName) != 1 {
			t.Errorf("the node has %+v", f)
		}
		r.stopServer()
		r.startServer()
		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		r.await("the end of its addresses", time.Minute, func() bool { return f.knows("shop/web") == 0 && f.knows("bank/web") == 1 })
		succeeded(r, r.deploy("bank", bare(1, "")))
		r.await("the end of the list", time.Minute, func() bool { return f.refuses("blog", "bank", "web") == isolation.None })

		// A node that cannot enforce a rule starts nothing, and is named.
		f.with(func() { f.broken = errors.New("nft fails") })
		r.must(nil, r.CloseApp(r.ctx, "bank", true))
		r.must(r.Scale(r.ctx, "bank", "web", client.Scale{Count: new(2)}))
		time.Sleep(5 * time.Second) // virtual time
		if n, err := r.Network(r.ctx, ""); err != nil || n.Behind["n1"] == "" {
			t.Errorf("%+v, %v", n, err)
		}
		if all := r.processes("bank"); len(slices.DeleteFunc(slices.Clone(all), func(p api.ProcessInfo) bool { return p.Status != "running" })) != 1 {
			t.Errorf("a copy runs without its rules: %+v", all)
		}
		f.with(func() { f.broken = nil })
		r.await("the rule", time.Minute, func() bool {
			n, err := r.Network(r.ctx, "")
			return err == nil && len(n.Behind) == 0 && f.refuses("blog", "bank", "web") == isolation.ByApp
		})
	})
}

func TestLinksAndCallsFollowTokens(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := &r.machines["n1"].firewall
		succeeded(r, r.deploy("cache", "resources:\n  cache:\n    type: memcached\n"))
		for _, app := range []api.AppName{"shop", "blog", "bank"} {
			succeeded(r, r.deploy(app, bare(1, "")))
		}
		link, err := r.Link(r.ctx, "cache", "shop", "")
		r.must(nil, err)
		succeeded(r, r.set("shop", link.Set))
		r.must(nil, r.CloseRack(r.ctx, true))
		r.await("the link", time.Minute, func() bool {
			return f.refuses("shop", "cache", "resource-cache") == isolation.None && f.refuses("blog", "cache", "resource-cache") == isolation.ByRack
		})

		team := r.as("team", "blog")
		defer team.Close()
		if _, err := team.SetEnv(r.ctx, "blog", link); api.CodeOf(err) != api.CodeDenied {
			t.Errorf("a deployer links its app to a closed resource of others: %v", err)
		}
		if err := team.CloseApp(r.ctx, "blog", false); api.CodeOf(err) != api.CodeDenied {
			t.Errorf("a deployer opens an app: %v", err)
		}

		for _, app := range []api.AppName{"bank", "blog"} {
			r.must(nil, r.SetAllowance(r.ctx, app, api.Allowance{From: "shop", Service: "web"}, true))
		}
		now := time.Now()
		call := func(from, to api.AppName, passed, refused uint64, at time.Time) api.Call {
			return api.Call{FromApp: from, FromService: "web", App: to, Service: "web", Passed: passed, Refused: refused, LastPassed: at, LastRefused: at}
		}
		f.with(func() {
			f.calls = []api.Call{call("shop", "bank", 5, 0, now), call("blog", "bank", 0, 2, now), call("shop", "blog", 1, 0, now),
				call("bank", "shop", 9, 0, now.Add(-time.Hour))} // between earlier apps of these names
		})
		all, err := r.Network(r.ctx, "")
		if got, want := fmt.Sprint(len(all.Calls), all.Needed, err), "3 [{bank web [shop] [] 0 } {blog web [shop] [] 0 }] <nil>"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		own, err := team.Network(r.ctx, "")
		if got := fmt.Sprint(own, err); len(own.Calls) != 2 || len(own.Needed) != 1 || own.Needed[0].Hidden != 1 ||
			strings.Contains(got, "shop") || strings.Contains(got, "bank") || strings.Contains(got, "cache") {
			t.Errorf("the token for blog sees %s", got)
		}
		for who, want := range map[*client.Client]string{r.Client: "refused 2 times by web of app bank", team: "refused 2 times by another app"} {
			if w, err := who.Why(r.ctx, "blog", "web"); !strings.Contains(fmt.Sprint(w.Causes), want) {
				t.Errorf("why lacks %q: %v, %v", want, w.Causes, err)
			}
		}
	})
}

// as returns the client of a deployer of some apps.
func (r *rack) as(name string, apps ...api.AppName) *client.Client {
	_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: name, Role: api.RoleDeployer, Apps: apps})
	r.must(nil, err)
	c, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
	r.must(nil, err)
	return c
}

func TestADeployerClonesAnAppThatLinksASharedResource(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("cache", "resources:\n  cache:\n    type: memcached\n"))
		deployer := r.team("red", api.Quota{})
		defer deployer.Close()
		succeeded(r, deployer.deploy("shop", sized(1, "")))
		link, err := r.Link(r.ctx, "cache", "shop", "")
		r.must(nil, err)
		succeeded(r, r.set("shop", link.Set))
		r.must(deployer.BeginClone(r.ctx, api.CloneRequest{Origin: "shop", Name: "shop-test"}, nil))
	})
}
