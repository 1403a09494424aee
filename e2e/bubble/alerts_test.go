package bubble

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/server"
)

// hook is a receiver of webhooks in the bubble.
type hook struct {
	r   *rack
	key api.ChannelKey

	mu       sync.Mutex
	refuse   http.HandlerFunc // answers instead of taking the message; nil takes it
	attempts []time.Time
	taken    []api.Message
}

// hook adds a channel that leads to a new receiver. The caller must call stop.
func (r *rack) hook(n client.NewChannel) (h *hook, stop func()) {
	h = &hook{r: r, key: n.ChannelKey}
	l := newPipes()
	r.mu.Lock()
	r.listeners[n.Name+".test:80"] = l
	r.mu.Unlock()
	web := &http.Server{Handler: h}
	go web.Serve(l) // until its Close
	n.Target.URL, n.Target.Secret = "http://"+n.Name+".test/hooks/TOPSECRET", client.NewWebhookSecret()
	r.must(r.PutChannel(r.ctx, n))
	return h, func() { web.Close() }
}

func (h *hook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a test finds a message that is cut
	var m api.Message
	_ = json.Unmarshal(body, &m) // a heartbeat has none
	h.mu.Lock()
	refuse := h.refuse
	if h.attempts = append(h.attempts, time.Now()); refuse == nil {
		h.taken = append(h.taken, m)
	}
	h.mu.Unlock()
	if refuse != nil {
		refuse(w, r)
	}
}

// answer sets how the hook refuses, and returns the times of the attempts since the last call.
func (h *hook) answer(refuse http.HandlerFunc) (attempts []time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	attempts, h.attempts, h.refuse = h.attempts, nil, refuse
	return attempts
}

// take returns the messages since the last call.
func (h *hook) take() (list []api.Message) {
	h.mu.Lock()
	defer h.mu.Unlock()
	list, h.taken = h.taken, nil
	return list
}

// got checks the messages since the last call. Each is "TYPE SUMMARY".
func (h *hook) got(want ...string) []api.Message {
	h.r.t.Helper()
	var got []string
	list := h.take()
	for _, m := range list {
		got = append(got, fmt.Sprint(m.Type, " ", m.Summary))
	}
	if !slices.Equal(got, want) {
		h.r.t.Fatalf("channel %s got %q, want %q\n%+v", h.key.Name, got, want, list)
	}
	return list
}

// listed returns the channel as the rack lists it.
func (h *hook) listed() api.Channel {
	all, err := h.r.Channels(h.r.ctx, h.key.App)
	h.r.must(nil, err)
	return all.Channels[slices.IndexFunc(all.Channels, func(c api.Channel) bool { return c.ChannelKey == h.key })]
}

func named(app api.AppName, name string) client.NewChannel {
	return client.NewChannel{ChannelKey: api.ChannelKey{App: app, Name: name}}
}

// wait lets virtual time pass.
func wait(d time.Duration) { time.Sleep(d) } // virtual time

func (r *rack) restartServer() {
	r.stopServer()
	r.startServer()
}

// TestAlertsOutliveTheLeaderAndTheReceiver: a receiver hangs, answers 429 and is away, and then gets each message once.
// Another one is not delayed, and hears of the first.
func TestAlertsOutliveTheLeaderAndTheReceiver(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", manifest(1, "")))
		sound, stop := r.hook(named("", "sound"))
		defer stop()
		sick, stop := r.hook(named("", "sick"))
		defer stop()
		sick.answer(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		r.machines["n1"].powerOff()
		wait(2 * time.Minute)
		lost := sound.got("trouble node n1 is unreachable")[0]
		if lost.Rack != "test" || !slices.Contains(lost.Evidence, "also: shop: web may be unreachable") || len(lost.Next) == 0 ||
			lost.Link != "https://"+httpAddr+"/console/" {
			t.Errorf("%+v", lost)
		}
		if err := r.TestChannel(r.ctx, sick.key); err == nil || !strings.Contains(err.Error(), "has not answered within") {
			t.Errorf("a test of a receiver that hangs: %v", err)
		}

		r.restartServer()
		sick.answer(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", "600")
			http.Error(w, "too many for "+r.URL.Path, http.StatusTooManyRequests)
		})
		r.machines["n1"].powerOn()
		wait(15 * time.Minute)
		if at := sick.answer(http.NotFound); len(at) != 2 || at[1].Sub(at[0]) < 10*time.Minute {
			t.Errorf("attempts after 429: %v", at)
		}
		if c := sick.listed(); c.Waiting != 2 || c.Sent != 0 || !strings.Contains(c.Problem, "429") || strings.Contains(c.Problem, "SECRET") {
			t.Errorf("%+v", c)
		}
		if got := sound.take(); len(got) != 2 || !strings.Contains(fmt.Sprint(got), "alerts cannot be delivered to channel sick") {
			t.Fatalf("%+v", got)
		}

		r.restartServer()
		wait(2 * time.Minute)
		sick.answer(nil)
		r.must(nil, r.TestChannel(r.ctx, sick.key)) // as the trouble advises
		wait(2 * time.Minute)
		sick.got("test test message for channel sick", "trouble node n1 is unreachable", "over node n1 is unreachable")
		sound.got("over alerts cannot be delivered to channel sick")
	})
}

// TestAMessageWaitsForADay, and goes to the new URL that the trouble advises. One that the receiver never takes does not
// hold up those behind it.
func TestAMessageWaitsForADay(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		away, stop := r.hook(named("shop", "chat"))
		stop()
		r.must(r.CreateBuild(r.ctx, "shop", client.Build{Manifest: manifest(1, ""), ManifestFile: "convox.yml"}))
		wait(10 * time.Minute)
		r.stopServer()
		wait(25 * time.Hour)
		r.startServer()
		wait(10 * time.Minute)
		if c := away.listed(); c.Waiting == 0 || c.Dropped > 0 {
			t.Fatalf("%+v", c)
		}
		moved, stop := r.hook(named("shop", "chat"))
		defer stop()
		wait(10 * time.Second)
		if got := moved.take(); len(got) == 0 || got[0].Summary != "the last build has failed" || time.Since(got[0].At) < 24*time.Hour {
			t.Fatalf("%+v", got)
		}

		picky, stop := r.hook(named("shop", "picky"))
		defer stop()
		picky.answer(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "too long", http.StatusBadRequest) })
		wait(40 * time.Minute)
		if c := picky.listed(); c.Dropped != 1 || c.Sent != 0 || c.Problem == "" {
			t.Errorf("%+v", c)
		}
		picky.answer(nil)
		wait(10 * time.Minute)
		picky.got("trouble the last build has failed") // it still lasts
	})
}

// TestMessagesAboutAnApp: they tell of deployments if asked, show no value, and go on after an undelete.
func TestMessagesAboutAnApp(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		n := named("shop", "team")
		n.Deployments = true
		team, stop := r.hook(n)
		defer stop()
		quiet, stop := r.hook(named("shop", "quiet"))
		defer stop()
		succeeded(r, r.deploy("blog", manifest(1, "")))
		r.must(r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"TOKEN": "hunter22"}}))
		succeeded(r, r.deploy("shop", manifest(1, "")))
		failed := r.deploy("shop", manifest(1, "    command: [say, '${TOKEN}', exit, '3']\n"))
		wait(3 * time.Minute)
		if m := team.got("deployment v2 is live", "deployment the deployment of v3 has failed")[1]; m.Status != api.DeployFailed ||
			!strings.HasSuffix(m.Link, "/console/apps/shop/deployments/"+string(failed.ID)) {
			t.Errorf("%+v", m)
		}
		troubles, err := r.Troubles(r.ctx, "shop")
		m := quiet.got("trouble the last deployment has failed")[0]
		if err != nil || !strings.Contains(fmt.Sprint(troubles), "hunter22") || strings.Contains(fmt.Sprint(m), "hunter22") ||
			!strings.Contains(fmt.Sprint(m.Evidence), "say ${TOKEN} leaves") {
			t.Errorf("%v: %+v\nfor %+v", err, m, troubles)
		}

		r.must(nil, r.DeleteApp(r.ctx, "shop"))
		wait(time.Minute)
		if all, err := r.Channels(r.ctx, ""); err != nil || len(all.Channels) > 0 {
			t.Errorf("after the app: %+v, %v", all, err)
		}
		r.must(r.UndeleteApp(r.ctx, "shop"))
		wait(time.Minute)
		team.got("deployment v2 is live")
	})
}

func TestAHeartbeatEndsWithTheRack(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		n := named("", "pulse")
		n.Target.Kind = api.ChannelHeartbeat
		pulse, stop := r.hook(n)
		defer stop()
		wait(5*time.Minute + 30*time.Second)
		if at := pulse.answer(nil); len(at) != 5 || at[4].Sub(at[3]) != time.Minute {
			t.Errorf("%v", at)
		}
		for range 3 { // such leaders would tell of no trouble
			r.restartServer()
			wait(50 * time.Second)
		}
		if at := pulse.answer(nil); len(at) > 0 {
			t.Errorf("%v", at)
		}
	})
}

func TestWhoMayChangeChannels(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		for _, app := range []api.AppName{"", "shop", "blog"} {
			if app != "" {
				r.must(r.CreateApp(r.ctx, app))
			}
			_, stop := r.hook(named(app, "admins"))
			defer stop()
		}
		_, secret, err := r.CreateToken(r.ctx, client.NewToken{Name: "bob", Role: api.RoleDeployer, Apps: []api.AppName{"shop"}})
		r.must(nil, err)
		bob, err := client.Dial(r.ctx, client.Context{Addr: grpcAddr, CA: r.file(server.TrustFile), Token: secret, Dial: r.dial})
		r.must(nil, err)
		defer bob.Close()
		put := func(app api.AppName, name string) error {
			n := named(app, name)
			n.Target.URL = "https://hooks.slack.test/x"
			n.Target.Kind = api.ChannelSlack
			_, err := bob.PutChannel(r.ctx, n)
			return err
		}
		silence := func(app api.AppName, trouble string) error {
			_, err := bob.Silence(r.ctx, app, trouble, time.Hour)
			return err
		}
		for what, err := range map[string]error{
			"add for the rack": put("", "own"), "add for another app": put("blog", "own"), "replace": put("shop", "admins"),
			"remove":           bob.RemoveChannel(r.ctx, api.ChannelKey{App: "shop", Name: "admins"}),
			"silence the rack": silence("", ""), "silence another app": silence("shop", "service/blog/web"),
			"silence no kind": silence("shop", "web"),
		} {
			if code := api.CodeOf(err); code != api.CodeDenied && code != api.CodeInvalid {
				t.Errorf("%s: %v", what, err)
			}
		}
		r.must(nil, put("shop", "own"))
		r.must(nil, silence("shop", "service"))
		r.must(r.Silence(r.ctx, "blog", "", time.Hour))
		all, err := bob.Channels(r.ctx, "")
		if err != nil || len(all.Channels) != 2 || !all.Channels[0].Trusted || all.Channels[1].Trusted ||
			len(all.Silences) != 1 || all.Silences[0].Author != "bob" {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestAnAlertThatCannotBeAskedIsNotDeployed(t *testing.T) {
	inBubble(t, nil, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		for query, want := range map[string]string{"sum(up": "cannot be read", "1 > bool 0": "gives a scalar"} {
			_, err := r.CreateBuild(r.ctx, "shop",
				client.Build{Manifest: manifest(1, "alerts: {odd: {query: '"+query+"'}}\n"), ManifestFile: "convox.yml"})
			if err == nil || !strings.Contains(err.Error(), "alert odd "+want) {
				t.Errorf("%s: %v", query, err)
			}
		}
	})
}
