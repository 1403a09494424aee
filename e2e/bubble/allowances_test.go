package bubble

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/agent"
	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/oldrack"
	"slipway/internal/isolation"
	"slipway/server"
)

// withWorker is an app with a public service, a worker and a cache.
func withWorker(keys string) string {
	return bare(1, "  worker:\n    image: app\n"+keys+"resources:\n  cache: {type: memcached}\n")
}

func (f *firewall) lets(from, app api.AppName, service api.ServiceName) (ok bool) {
	f.with(func() {
		to := api.ServiceKey{App: app, Service: service}
		ok = f.policy.RefusesConnection(api.ServiceKey{App: from}, to, isolation.Port{Number: 9000}) == isolation.None
	})
	return ok
}

func (f *firewall) counts(from, app api.AppName, service api.ServiceName, refused bool) {
	c := api.Call{FromApp: from, FromService: "web", App: app, Service: service, Passed: 1, LastPassed: time.Now()}
	if refused {
		c.Passed, c.LastPassed, c.Refused, c.LastRefused = 0, time.Time{}, 1, time.Now()
	}
	f.with(func() { f.calls = append(f.calls, c) })
}

func (r *rack) addressOf(app api.AppName, service api.ServiceName) netip.Addr {
	for _, p := range r.processes(app) {
		if p.Service == service && p.Ready {
			return netip.MustParseAddr(p.Addr)
		}
	}
	r.t.Fatalf("%s/%s has no copy", app, service)
	return netip.Addr{}
}

func (r *rack) wantAllowances(app api.AppName, want string) {
	r.t.Helper()
	n, err := r.Network(r.ctx, app)
	var got []string
	for _, rule := range n.Allowances {
		got = append(got, fmt.Sprint(rule.Service, " ", rule.Allow))
	}
	if strings.Join(got, ", ") != want || err != nil {
		r.t.Errorf("the allowances of %s are %q, %v; want %s", app, got, err, want)
	}
}

// lateCaller is a firewall that counts one more call just before it takes the rules that would refuse it.
type lateCaller struct {
	*firewall
	call func()
}

func (l lateCaller) Set(ctx context.Context, p isolation.Policy, addresses map[string][]netip.AddrPort) error {
	if p.ByDefault {
		l.call()
	}
	return l.firewall.Set(ctx, p, addresses)
}

// TestAnUpgradeKeepsTheCallsThatItKnows starts from the stored rack of the last release. One node is down when the
// upgrade is finished, and the leader changes while the rack waits for it.
func TestAnUpgradeKeepsTheCallsThatItKnows(t *testing.T) {
	need.Root(t)
	withStoredMachine(t, "0.6.0", func(s *storedRack) {
		r, f := s.rack, &s.node.firewall
		s.node.awaitCopies(oldrack.App)
		succeeded(r, r.deploy("bank", withWorker("")))
		for _, app := range []api.AppName{"counted", "connected", "declared", "naming", "away", "late", "confined", "third"} {
			succeeded(r, r.deploy(app, bare(1, "")))
		}
		succeeded(r, r.set("naming", map[string]string{"SERVERS": "other:1,resource-cache.bank.dev.local:11211"}))
		r.must(nil, r.ConfineApp(r.ctx, "confined", true))
		f.counts("counted", "bank", "worker", false)
		f.counts("confined", "bank", "worker", false)
		f.counts("third", "bank", "worker", true)
		open := []isolation.Connection{
			{From: r.addressOf("connected", "web"), To: r.addressOf("bank", "web"), Port: isolation.Port{Number: 9000}},
			{From: r.addressOf("declared", "web"), To: r.addressOf("bank", "web"), Port: isolation.Port{Number: 3000}},
		}
		f.with(func() { f.open = open })

		other := newMachine(r, "n2")
		other.version = s.node.version
		other.configure = func(c *agent.Config) {
			c.Isolation = lateCaller{&other.firewall, sync.OnceFunc(func() { f.counts("late", "bank", "worker", false) })}
		}
		other.startAgent()
		defer other.shutDown()
		r.awaitNodes(2)
		other.firewall.counts("away", "bank", "worker", false)
		other.powerOff()
		r.must(r.FinishUpgrade(r.ctx))
		r.restartServer()
		r.awaitStatus("", "apps are still open to each other", "these nodes: n2")
		if !f.lets("third", "bank", "worker") {
			t.Error("the rack is closed without the calls of n2")
		}

		other.powerOn()
		r.await("the closing", time.Minute, func() bool {
			return !f.lets("third", "bank", "worker") && f.lets("late", "bank", "worker")
		})
		const all = "web [connected], worker [away counted late], resource-cache [naming]"
		r.wantAllowances("bank", all)
		r.types("slipway apps network -a bank", "ALLOWANCE FOR", "  worker:\n    allow: [away, counted, late]\n")
		if out, _ := r.tries("slipway status"); strings.Contains(out, "still open") {
			t.Error("the trouble stays")
		}

		succeeded(r, r.deploy("bank", withWorker("    allow: [third]\n")))
		r.await("the list in place of the allowances", time.Minute, func() bool {
			return !f.lets("counted", "bank", "worker") && f.lets("third", "bank", "worker")
		})
		r.wantAllowances("bank", "web [connected], resource-cache [naming]")
		r.types("slipway rollback -a bank")
		r.wantAllowances("bank", all)
		r.types("slipway apps network close bank")
		r.wantAllowances("bank", "")
	})
}

// awaitStatus waits until the status of an app, or of the rack for "", has some texts, and returns it.
func (r *rack) awaitStatus(app api.AppName, texts ...string) (status string) {
	r.t.Helper()
	r.await(fmt.Sprintf("%q in the status", texts), 2*time.Minute, func() bool {
		all, _ := r.Troubles(r.ctx, app)
		status = fmt.Sprint(all)
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(status, text) })
	})
	return status
}

func TestARefusedCallIsATroubleOfTheCaller(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		f := &r.machines["n1"].firewall
		succeeded(r, r.deploy("bank", withWorker("")))
		for _, app := range []api.AppName{"shop", "blog"} {
			succeeded(r, r.deploy(app, bare(1, "")))
		}
		ended := func() {
			time.Sleep(11 * time.Second) // virtual time, in which the leader asks the nodes
			r.types("slipway status -a shop", "Nothing is wrong")
		}
		f.counts("shop", "bank", "worker", true)
		r.awaitStatus("shop", "calls from web to bank/worker are refused", "declares no port",
			"`allow: [shop]` under services.worker in the manifest of bank")
		r.types("slipway status -a bank", "Nothing is wrong")
		own := r.as("own", "shop")
		defer own.Close()
		if all, err := own.Troubles(r.ctx, "shop"); len(all) != 1 || strings.Contains(fmt.Sprint(all), "bank") ||
			!strings.Contains(fmt.Sprint(all), "allow: [shop]") {
			t.Errorf("a token for shop sees %+v, %v", all, err)
		}
		if err := own.SetAllowance(r.ctx, "bank", api.Allowance{From: "shop", Service: "worker"}, true); err == nil {
			t.Error("a deployer gives its app an allowance")
		}
		r.types("slipway apps network open bank/worker --from shop")
		r.wantAllowances("bank", "worker [shop]")
		ended()
		r.types("slipway apps network close bank/worker --from shop")
		if f.lets("shop", "bank", "worker") || f.refuses("shop", "bank", "web") != isolation.None {
			t.Error("close must remove the allowance, and nothing else")
		}

		// A scan is one trouble. The list for web must keep blog, which uses its declared port.
		f.counts("blog", "bank", "web", false)
		f.counts("shop", "bank", "web", true)
		f.counts("shop", "bank", "resource-cache", true)
		r.awaitStatus("shop", "calls from web to other apps are refused", "`allow: [blog, shop]` under services.web",
			"under resources.cache")
		if all, err := r.Troubles(r.ctx, "shop"); len(all) != 1 {
			t.Errorf("%+v, %v", all, err)
		}
		time.Sleep(15 * time.Minute) // virtual time
		ended()
	})
}

func TestANodeThatStaysDownDoesNotKeepAnUpgradedRackOpen(t *testing.T) {
	need.Root(t)
	withStoredMachine(t, "0.6.0", func(s *storedRack) {
		r, f := s.rack, &s.node.firewall
		s.node.awaitCopies(oldrack.App)
		succeeded(r, r.deploy("bank", withWorker("")))
		f.counts("shop", "bank", "worker", false)
		other := newMachine(r, "n2")
		other.version = s.node.version
		other.startAgent()
		defer other.shutDown()
		r.awaitNodes(2)
		other.powerOff()
		r.must(r.FinishUpgrade(r.ctx))
		r.await("the closing", 11*time.Minute, func() bool { return !f.lets("blog", "bank", "worker") })
		r.wantAllowances("bank", "worker [shop]")
	})
}

func TestANodeThatCannotKeepAppsApart(t *testing.T) {
	lacking := func(c *agent.Config) {
		c.Node.Attributes = map[string]string{api.AttributeNoIsolation: "its kernel lacks the module br_netfilter"}
	}
	for _, development := range []bool{false, true} {
		inBubbleWith(t, func(r *rack) { r.configure = func(c *server.Config) { c.Development = development } }, func(r *rack) {
			known, joining := newMachine(r, "known"), newMachine(r, "joining")
			known.startAgent()
			defer known.shutDown()
			r.awaitNodes(1)
			known.stop()
			known.configure, joining.configure = lacking, lacking
			known.startAgent()
			joining.startAgent()
			defer joining.shutDown()
			succeeded(r, r.deploy("shop", withWorker("")))
			status := r.awaitStatus("", "node known cannot keep apps apart", "br_netfilter", "slipwayd check")
			if strings.Contains(status, "node joining") != development {
				t.Errorf("in a rack for development, and only there, a new node may join: %v, %s", development, status)
			}
		})
	}
}
