package state

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

// A team can always run one build. Others need room, also if the plan was made before that was taken.
func TestBuildsOfATeamNeedRoom(t *testing.T) {
	s := newStory(t, FormatNewest)
	s.do("rack", ConfigureRack{Rack: Rack{Name: "test", Domain: "rack.test", Network: "10.192.0.0/10"}})
	s.do("rack", RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1000, Memory: 8 * api.GiB},
		Attributes: map[string]string{api.AttributeLevel: "12"}}})
	s.do("ann", PutTeam{Team: api.Team{Name: "red", Quota: api.Quota{Memory: new(api.GiB)}}, New: true})
	s.do("ann", CreateApp{App: api.App{Name: "shop", Team: "red"}})
	var plan ApplyPlan
	for i := range 3 {
		b, p := api.BuildID(fmt.Sprint("B", i)), api.ProcessID(fmt.Sprint("p", i))
		s.do("ann", CreateBuild{Build: api.Build{ID: b, App: "shop"}})
		s.do("rack", CreateProcess{Process: api.Process{ID: p, App: "shop", Service: "build", Kind: api.KindBuild, Build: b,
			Ask: api.Amount{Memory: api.GiB}}})
		s.do("rack", StartBuild{Build: b, Process: p})
		plan.Assign = append(plan.Assign, api.Assign{Process: p, Node: "n1"})
	}
	last, _ := s.View().Process("p2")
	if v := s.View(); v.BuildLacks(last, 0) != "" || v.BuildLacks(last, 1) != "" || v.BuildLacks(last, 2) == "" {
		t.Error("the scheduler is not told that two fit")
	}
	if r := s.do("rack", plan); len(r.Dropped) != 1 || !strings.Contains(r.Dropped[0], "p2: it waits for the other builds") {
		t.Errorf("dropped: %q", r.Dropped)
	}
	s.restart()
	if got := s.View().ReservedByTeam("red"); got != (api.Reserved{Amount: api.Amount{Memory: api.GiB}, Apps: 1}) {
		t.Errorf("after a restart, the team reserves %+v", got)
	}
}

// Previews and other apps are counted apart.
func TestPreviewsHaveAQuotaOfTheirOwn(t *testing.T) {
	s := newStory(t, FormatNewest)
	s.do("ann", PutTeam{Team: api.Team{Name: "red", Quota: api.Quota{Apps: new(1), Previews: new(1)}}, New: true})
	s.do("ann", CreateApp{App: api.App{Name: "shop", Team: "red"}})
	s.do("rack", CreateApp{App: api.App{Name: "shop-1", Team: "red", Preview: &api.PreviewOf{}}})
	second := CreateApp{App: api.App{Name: "shop-2", Team: "red", Preview: &api.PreviewOf{}}}
	r := s.Apply(s.View().Index()+1, Entry{At: s.now, Command: second})
	if r.Err == nil || !strings.Contains(r.Err.Message, "for previews is 1") {
		t.Errorf("a second preview: %v", r.Err)
	}
	s.remove("shop-1")
	second.App.Preview.App = "shop"
	s.do("rack", second)
	s.do("ann", MoveApp{App: "shop"})
	if a, _ := s.View().App("shop-2"); a.Team != "" {
		t.Errorf("the preview has stayed in team %s", a.Team)
	}
}
