package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// story applies commands a second apart.
type story struct {
	*State
	t   *testing.T
	now time.Time
}

func newStory(t *testing.T, format uint32) *story {
	s := &story{New(), t, time.Unix(1e9, 0).UTC()}
	s.do("rack", RaiseFormat{To: format})
	return s
}

func (s *story) do(actor string, cmd Command) Result {
	s.t.Helper()
	s.now = s.now.Add(time.Second)
	r := s.Apply(s.View().Index()+1, Entry{At: s.now, Actor: actor, Command: cmd})
	if r.Err != nil {
		s.t.Fatalf("%s: %v", cmd.Type(), r.Err)
	}
	return r
}

// restart continues from a snapshot.
func (s *story) restart() {
	s.t.Helper()
	var err error
	if s.State, err = Decode(bytes.NewReader(bytesOf(s.t, s.State))); err != nil {
		s.t.Fatal(err)
	}
}

// create creates an app with a release, so that it can be restored.
func (s *story) create(actor string, name api.AppName) *api.App {
	s.t.Helper()
	s.do(actor, CreateApp{App: api.App{Name: name}})
	s.do(actor, CreateRelease{Release: api.Release{ID: api.ReleaseID(fmt.Sprint("R", s.View().Index())), App: name}})
	a, _ := s.View().App(name)
	return a
}

// remove deletes an app, and returns its ID as a deleted one.
func (s *story) remove(name api.AppName) string {
	s.t.Helper()
	s.do("ann", DeleteApp{App: name})
	s.do("rack", Reap{Apps: []api.AppName{name}})
	return fmt.Sprintf("%s.%d", name, s.View().Index())
}

func (s *story) token(name string, apps ...api.AppName) {
	s.t.Helper()
	s.do("ann", PutToken{Token: Token{ID: name, Name: name, Role: api.RoleDeployer, Apps: apps, Hash: []byte(name), Created: s.now}})
}

// reaches checks which of some apps a token reaches: a letter for each.
func (s *story) reaches(token, want string, apps ...*api.App) {
	s.t.Helper()
	t, _ := s.View().Token(token)
	got := ""
	for _, a := range apps {
		got += map[bool]string{true: "y", false: "n"}[s.View().Reaches(t, a)]
	}
	if got != want {
		s.t.Errorf("token %s reaches %s, want %s", token, got, want)
	}
}

// TestTokensFollowApps: a token does not reach the next app with the name of its own, unless it creates that one itself.
func TestTokensFollowApps(t *testing.T) {
	s := newStory(t, formatApart)
	s.token("early", "reports")
	first := s.create("ann", "reports")
	s.token("old", "reports")
	s.token("ci", "reports")
	firstID := s.remove("reports")
	second := s.create("ci", "reports")
	secondID := s.remove("reports")
	third := s.create("ann", "reports")
	s.token("new", "reports")
	s.token("all")
	s.restart()
	s.reaches("early", "ynn", first, second, third)
	s.reaches("old", "ynn", first, second, third)
	s.reaches("ci", "yyn", first, second, third)
	s.reaches("new", "nny", first, second, third)
	s.reaches("all", "yyy", first, second, third)

	during := s.now
	s.remove("reports")
	s.do("rack", PurgeApp{ID: secondID})
	s.do("ann", UndeleteApp{App: firstID})
	back, _ := s.View().App("reports")
	s.reaches("old", "y", back)
	s.reaches("new", "n", back)
	old, _ := s.View().Token("old")
	if spans := s.View().SpansOf(old, "reports"); spans.Contain(during) || !spans.Contain(s.now) {
		t.Errorf("an app that is back has the history %v; another had its name at %v", spans, during)
	}

	s.remove("reports")
	s.create("ci", "reports")
	if ci, _ := s.View().Token("ci"); len(ci.Lives) != 2 {
		t.Errorf("a token remembers %v, of which one is gone for good", ci.Lives)
	}
}

// TestAnAppWithoutAReleaseHasAHistoryToo: it leaves no record when it is deleted, but its builds leave logs.
func TestAnAppWithoutAReleaseHasAHistoryToo(t *testing.T) {
	s := newStory(t, formatApart)
	first := s.create("ann", "reports")
	s.do("ann", UndeleteApp{App: s.remove("reports")})
	if back, _ := s.View().App("reports"); !back.NameSince().Equal(first.Created) {
		t.Errorf("nobody had the name meanwhile, but its history begins at %v", back.NameSince())
	}
	id := s.remove("reports")
	s.do("bob", CreateApp{App: api.App{Name: "reports"}})
	s.remove("reports")
	s.do("ann", UndeleteApp{App: id})
	if back, _ := s.View().App("reports"); !back.NameSince().Equal(s.now) {
		t.Errorf("another app had the name, but its history begins at %v", back.NameSince())
	}
}

// TestTokensOfAnOlderFormatKeepTheirApps: they go by name until the upgrade is finished, and then keep what they have.
func TestTokensOfAnOlderFormatKeepTheirApps(t *testing.T) {
	s := newStory(t, formatApart-1)
	first, gone := s.create("ann", "reports"), s.create("ann", "gone")
	s.token("old", "gone", "reports")
	s.remove("reports")
	s.remove("gone")
	second := s.create("old", "reports")
	s.token("new", "reports")
	s.create("ann", "twice")
	twice := s.remove("twice")
	s.create("ann", "twice")
	s.remove("twice")
	s.do("ann", UndeleteApp{App: twice})
	s.reaches("old", "yyy", first, second, gone)
	for _, word := range []string{"Lives", `"succeeded"`, `"returned"`} {
		if strings.Contains(string(bytesOf(t, s.State)), word) {
			t.Errorf("the snapshot has %s, at which an older server would stop", word)
		}
	}
	s.do("ann", RaiseFormat{To: formatApart})
	s.remove("reports")
	third := s.create("ann", "reports")
	s.reaches("old", "yyyn", first, second, gone, third)
	s.reaches("new", "nynn", first, second, gone, third)
}

// kept counts the events of a type and an app.
func (s *story) kept(kind string, app api.AppName) (n int) {
	for _, e := range s.View().Events() {
		if e.Type == kind && e.App == app {
			n++
		}
	}
	return n
}

// TestAFloodDisplacesOnlyItsOwnEvents: neither a user nor an app can push other events out of the record, also not by
// using many names. The record stays bounded, and a restored replica keeps the same.
func TestAFloodDisplacesOnlyItsOwnEvents(t *testing.T) {
	s := newStory(t, formatApart)
	s.create("ann", "shop")
	s.do("ann", LockApp{App: "shop", Locked: true})
	s.do("node/n1", RegisterNode{Node: api.Node{ID: "n1", Name: "one", BootID: "1", Capacity: api.Amount{CPU: 1, Memory: 1}}})
	s.do("rack", SetNodeStatus{Node: "n1", Status: api.NodeDown})
	s.do("eve", NoteSession{App: "shop", Object: "p1", What: "terminal in web"})
	before, index := s.View().Events(), s.View().Index()
	if s.View().EventsDeletedAfter(0) {
		t.Error("events are said to be deleted before any is")
	}
	expire := func(i int, app api.AppName) Command { return ExpireApp{App: app, At: time.Unix(2e9+int64(i), 0)} }
	for i := range 2 * EventsKept {
		s.do("eve", expire(2*i, "shop"))
		s.do("rack", expire(2*i+1, "shop"))
	}
	if n := s.kept("app.expires", "shop"); n != 2*EventsKept || !s.View().EventsDeletedAfter(index) {
		t.Errorf("two floods leave %d events, and say that some are deleted: %v", n, s.View().EventsDeletedAfter(index))
	}

	replica := &story{s.State, t, s.now}
	replica.restart()
	for _, one := range []*story{s, replica} {
		for i := range eventsMax + 100 {
			name := api.AppName(fmt.Sprint("app", i%20))
			if i < 20 {
				one.do("mallory", CreateApp{App: api.App{Name: name}})
			}
			one.do("mallory", expire(2*i, name))
			one.do("rack", expire(2*i+1, name))
		}
	}
	after := s.View().Events()
	if len(after) != 2*eventsMax || !slices.Equal(after[:len(before)], before) {
		t.Errorf("%d events are kept, the first is %+v", len(after), after[0])
	}
	if n := s.kept("app.expires", "shop"); n < EventsKept+eventsMax/21 {
		t.Errorf("the floods of others leave %d events of shop", n)
	}
	if !bytes.Equal(bytesOf(t, s.State), bytesOf(t, replica.State)) {
		t.Error("the replicas differ")
	}
}

// TestEventsAge: old events go, but a quiet rack keeps its last ones, and one wrong clock removes next to nothing.
func TestEventsAge(t *testing.T) {
	s := newStory(t, formatApart)
	s.create("ann", "shop")
	toggle := func(n int) {
		for i := range n {
			s.do("ann", LockApp{App: "shop", Locked: i%2 == 0})
		}
	}
	toggle(3 * EventsKept / 2)
	count := len(s.View().Events())
	s.now = s.now.Add(auditAge - time.Hour)
	if s.do("bob", CreateApp{App: api.App{Name: "one"}}); len(s.View().Events()) != count+1 {
		t.Errorf("before their time, %d events are left of %d", len(s.View().Events()), count+1)
	}
	s.now = s.now.Add(2 * time.Hour)
	if s.do("bob", CreateApp{App: api.App{Name: "two"}}); len(s.View().Events()) != count {
		t.Errorf("one late entry leaves %d events of %d", len(s.View().Events()), count+2)
	}
	for i := range EventsKept {
		s.do("bob", ExpireApp{App: "one", At: time.Unix(2e9+int64(i), 0)})
		if i == EventsKept/2 && s.kept("app.locked", "shop") < EventsKept/5 {
			t.Errorf("%d old events are left although there is room", s.kept("app.locked", "shop"))
		}
	}
	if n := s.kept("app.locked", "shop") + s.kept("app.unlocked", "shop"); n != 0 {
		t.Errorf("%d old events are left", n)
	}
}

// TestPlansKeepToTheAddressesOfANode: a plan from an older view does not overfill a node. Before the format that counts
// addresses it does, as older servers that apply the same log would.
func TestPlansKeepToTheAddressesOfANode(t *testing.T) {
	for format, want := range map[uint32]int{formatApart - 1: 0, formatApart: 2} {
		s := newStory(t, format)
		s.do("rack", ConfigureRack{Rack: Rack{Name: "test", Domain: "rack.test", Network: "10.192.0.0/10"}})
		s.create("ann", "shop")
		s.do("node/n1", RegisterNode{Node: api.Node{ID: "n1", Name: "one", Addr: "192.0.2.1", BootID: "1", Capacity: api.Amount{CPU: 1, Memory: 1}}})
		var plan ApplyPlan
		for i := range 252 {
			id := api.ProcessID(fmt.Sprint("p", i))
			s.do("ann", CreateProcess{Process: api.Process{ID: id, App: "shop", Service: "web", Kind: api.KindRun}})
			plan.Assign = append(plan.Assign, api.Assign{Process: id, Node: "n1"})
		}
		if r := s.do("rack", plan); len(r.Dropped) != want || s.View().Used("n1").Addresses != 252-want {
			t.Errorf("format %d: dropped %q, %d addresses", format, r.Dropped, s.View().Used("n1").Addresses)
		}
	}
}
