package alerts

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// rack has the real state, the apps shop and blog, a channel for all and one for shop. Its troubles are made up.
type rack struct {
	*statetest.Rack
	t        statetest.T
	watch    *Watch
	troubles []api.Trouble
}

var (
	all  = api.ChannelKey{Name: "all"}
	shop = api.ChannelKey{App: "shop", Name: "team"}
)

func newRack(t statetest.T) *rack {
	r := &rack{Rack: statetest.NewWith(t, statetest.Options{Actor: "rack"}), t: t}
	r.elect()
	r.Must(state.CreateApp{App: api.App{Name: "shop"}}, state.CreateApp{App: api.App{Name: "blog"}})
	for _, k := range []api.ChannelKey{all, shop} {
		r.Must(state.PutChannel{Channel: state.Channel{Channel: api.Channel{ChannelKey: k, Kind: "slack"}, Sealed: []byte("s")}})
	}
	return r
}

// elect begins the term of another leader.
func (r *rack) elect() { r.watch = NewWatch(r.Now) }

// run lets time pass with some troubles. Each is "KEY", with a ! behind it if it is urgent, and then " < CAUSE".
func (r *rack) run(d time.Duration, troubles ...string) {
	r.t.Helper()
	r.troubles = nil
	for _, text := range troubles {
		key, cause, _ := strings.Cut(text, " < ")
		key, urgent := strings.CutSuffix(key, "!")
		parts := strings.Split(key, "/")
		t := api.Trouble{Key: key, Kind: api.TroubleKind(parts[0]), Summary: parts[len(parts)-1], Urgent: urgent, Cause: cause,
			Since: r.Now, Evidence: []string{"last line: hunter22\nis wrong"}}
		if len(parts) == 3 {
			t.App = api.AppName(parts[1])
		}
		r.troubles = append(r.troubles, t)
	}
	for end := r.Now.Add(d); r.Now.Before(end); {
		r.Now = r.Now.Add(Every)
		r.watch.Look(r.troubles, r.Now)
		r.Must(Step(r.View(), r.watch, func(api.AppName) ([]Value, bool) { return []Value{{"PW", "hunter22"}}, true })...)
	}
}

// take empties the outbox of a channel.
func (r *rack) take(k api.ChannelKey) (list []api.Message) {
	for {
		m, ok := r.View().NextMessage(k)
		if !ok {
			return list
		}
		list = append(list, *m)
		r.Must(state.NoteDelivery{Channel: k, Message: m.ID})
	}
}

// told checks the new messages of a channel. Each is "TYPE SUMMARY".
func (r *rack) told(k api.ChannelKey, want ...string) []api.Message {
	r.t.Helper()
	list, got := r.take(k), []string(nil)
	for _, m := range list {
		got = append(got, fmt.Sprint(m.Type, " ", m.Summary))
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("channel %s was told %q, want %q", k.Name, got, want)
	}
	return list
}

const web = "service/shop/web!"

func TestOneMessageBeginsAndOneEnds(t *testing.T) {
	r := newRack(t)
	r.run(55*time.Second, web)
	r.run(time.Hour)
	r.told(all)

	r.run(time.Minute, web, "timer/blog/feed")
	r.told(all)
	r.run(Every, web, "timer/blog/feed")
	first := r.told(all, "trouble web", "trouble feed")[0]
	r.told(shop, "trouble web")
	if !slices.Equal(first.Evidence, []string{"last line: ${PW} is wrong"}) || first.App != "shop" || !first.Urgent {
		t.Errorf("%+v", first)
	}
	r.elect()
	r.run(30 * time.Second) // a new leader does not know all at once
	r.run(time.Hour, web, "timer/blog/feed")
	r.run(55*time.Second, "timer/blog/feed")
	r.told(all)
	r.elect()
	r.run(time.Minute, "timer/blog/feed")
	if over := r.told(all, "over web")[0]; over.Incident != first.Incident || over.ID == first.ID {
		t.Errorf("%+v ends %+v", over, first)
	}
	r.told(shop, "over web")
}

func TestAFlappingServiceIsOneTrouble(t *testing.T) {
	for pause, want := range map[time.Duration][]string{
		40 * time.Second: {"trouble web", "over web"},
		5 * time.Minute:  {"trouble web", "over web"},
		// The first pause looks like its end.
		10 * time.Minute: {"trouble web", "over web", "trouble web", "over web"},
	} {
		r := newRack(t)
		for range 30 {
			r.run(pause/7, web)
			r.run(pause)
		}
		r.run(time.Hour)
		r.told(all, want...)
	}
}

func TestALostNodeIsOneMessage(t *testing.T) {
	r := newRack(t)
	lost := []string{"node/n1!", "server/s1! < node/n1", "volume/shop/db! < node/n1", "database/shop/db! < volume/shop/db",
		"service/shop/web! < node/n1"}
	for i := range 20 {
		lost = append(lost, fmt.Sprintf("service/blog/w%d < node/n1", i))
	}
	r.run(30*time.Second, "server/s1!")
	r.run(time.Hour, lost...)
	if m := r.told(all, "trouble n1")[0]; !slices.Contains(m.Evidence, "also: shop: web") || !slices.Contains(m.Evidence, "and 14 more") {
		t.Errorf("%+v", m)
	}
	if m := r.told(shop, "trouble db")[0]; !slices.Contains(m.Evidence, "also: web") || strings.Contains(fmt.Sprint(m), "blog") {
		t.Errorf("%+v", m)
	}
	r.run(40*time.Second, web, "database/shop/db!") // they start again
	r.run(2*time.Minute, web)
	if got := r.take(all); len(got) != 2 || got[0].Type != api.MessageOver || got[1].Summary != "web" {
		t.Errorf("a service that stays down after its node is back: %+v", got)
	}
	r.told(shop) // not all of what it was told is over
	r.run(time.Hour)
	r.told(shop, "over db")
}

func TestWhatBecomesUrgentIsToldAgain(t *testing.T) {
	r := newRack(t)
	r.run(time.Hour, "disk/n1")
	r.run(30*time.Second, "disk/n1!")
	r.run(time.Hour, "disk/n1", "service/shop/web! < disk/n1")
	first := r.told(all, "trouble n1", "trouble web")[0]
	r.run(time.Hour, "disk/n1!")
	r.run(time.Hour, "disk/n1")
	r.run(time.Hour, "disk/n1!")
	got := r.take(all)
	if got = slices.DeleteFunc(got, func(m api.Message) bool { return m.App != "" }); len(got) != 1 ||
		got[0].Type != api.MessageWorse || got[0].Incident != first.Incident || !got[0].Urgent {
		t.Errorf("%+v", got)
	}
}

func TestAThousandTroublesAreOneSummary(t *testing.T) {
	r := newRack(t)
	var many []string
	for i := range 1000 {
		if many = append(many, fmt.Sprintf("service/blog/w%d!", i)); i%100 == 0 {
			r.run(Every, many...)
		}
	}
	r.run(5*time.Minute, many...)
	if m := r.told(all, "trouble 1000 troubles")[0]; len(m.Evidence) != listedMax+1 || m.Next[0] != "slipway status -a blog" {
		t.Errorf("%+v", m)
	}
	r.run(time.Hour, many[0])
	r.told(all)
	r.run(5*time.Minute, many[:2]...) // one that was over is news again
	r.told(all, "trouble w1")
	r.run(time.Hour, many[1])
	r.told(all, "over 1000 troubles")
	r.told(shop)
}

func TestSilences(t *testing.T) {
	r := newRack(t)
	r.run(2*time.Minute, "timer/shop/clean")
	r.told(all, "trouble clean")
	r.Must(state.SetSilence{Silence: api.Silence{App: "shop", Until: r.Now.Add(time.Hour)}},
		state.SetSilence{Silence: api.Silence{Trouble: "node/n1", Until: r.Now.Add(24 * time.Hour)}})
	now := []string{web, "node/n1!", "service/blog/web! < node/n1", "node/n2!"}
	r.run(59*time.Minute, now...)
	if got := r.take(all); len(got) != 2 || got[0].Type != api.MessageOver || got[1].Summary != "n2" {
		t.Errorf("%+v", got)
	}
	r.run(2*time.Minute, now...)
	r.told(all, "trouble web")

	r.take(shop)
	r.run(time.Hour, append(now, "database/shop/db! < node/n1")...)
	r.told(shop)
}

func TestAChannelIsNotToldOfItself(t *testing.T) {
	r := newRack(t)
	r.run(time.Hour, "channel/shop/team", "drain/shop/logs")
	if m := r.told(shop, "trouble logs")[0]; len(m.Evidence) > 0 {
		t.Errorf("what the target of a drain answers is for admins: %+v", m)
	}
	r.told(all, "trouble team", "trouble logs")
}

func TestAFullOutboxLosesNoTroubleThatLasts(t *testing.T) {
	r := newRack(t)
	r.run(2*time.Minute, web)
	for i := range state.OutboxMax / 2 {
		r.run(2*time.Minute, web, fmt.Sprint("timer/shop/t", i))
	}
	r.run(5*time.Minute, web)
	c, _ := r.View().Channel(all)
	got := r.take(all)
	if len(got) != state.OutboxMax || c.Waiting != len(got) || c.Dropped == 0 ||
		!slices.ContainsFunc(got, func(m api.Message) bool { return m.Summary == "web" }) {
		t.Errorf("%d messages for %+v", len(got), c.Channel)
	}
}

// TestEachIncidentBeginsAndEndsOnce plays random troubles and changes of the leader. Whatever has lasted is in an open
// incident, and in the end each incident was told once and ended once.
func TestEachIncidentBeginsAndEndsOnce(t *testing.T) {
	keys := []string{"node/n1!", "node/n2!", web, "disk/n3", "timer/shop/a", "timer/blog/b", "alert/shop/c", "backup/blog/d"}
	rapid.Check(t, func(t *rapid.T) {
		r, open := newRack(t), map[string]bool{}
		read := func() {
			for _, m := range r.take(all) {
				if open[m.Incident] != (m.Type != api.MessageTrouble) {
					t.Fatalf("%+v, while these are open: %v", m, open)
				}
				if open[m.Incident] = true; m.Type == api.MessageOver {
					delete(open, m.Incident)
				}
			}
		}
		for range rapid.IntRange(1, 12).Draw(t, "phases") {
			if rapid.Bool().Draw(t, "election") {
				r.elect()
			}
			lasts := time.Duration(rapid.IntRange(1, 30).Draw(t, "looks")) * Every
			r.run(lasts, rapid.SliceOfDistinct(rapid.SampledFrom(keys), rapid.ID).Draw(t, "troubles")...)
			read()
			for _, trouble := range r.troubles {
				incidents := 0
				for i := range r.View().Incidents(all) {
					if _, has := i.Troubles[trouble.Key]; has && open[i.ID] {
						incidents++
					}
				}
				if incidents > 1 || incidents == 0 && lasts > Lasts {
					t.Fatalf("%s is in %d incidents after %s", trouble.Key, incidents, lasts)
				}
			}
		}
		r.run(2*flapMax + Every)
		if read(); len(open) > 0 {
			t.Fatalf("never over: %v", open)
		}
	})
}
