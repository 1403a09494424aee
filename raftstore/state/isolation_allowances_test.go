package state

import (
	"slices"
	"testing"

	"slipway/api"
)

func (s *story) wantAllowances(app api.AppName, callers ...api.AppName) {
	s.t.Helper()
	s.restart()
	a, _ := s.View().App(app)
	var got []api.AppName
	for _, allowance := range a.Allowances {
		got = append(got, allowance.From)
	}
	if !slices.Equal(got, callers) {
		s.t.Errorf("%s has allowances for %v, want %v", app, got, callers)
	}
}

func allowancesFor(callers ...api.AppName) (all []api.Allowance) {
	for _, app := range callers {
		all = append(all, api.Allowance{From: app, Service: "web"})
	}
	return all
}

func TestAnUpgradedRackClosesTogetherWithItsAllowances(t *testing.T) {
	if !newStory(t, FormatNewest).View().ClosedByDefault() {
		t.Error("a new rack is open")
	}
	s := newStory(t, FormatFloor)
	for _, app := range []api.AppName{"bank", "blog", "shop", "vault"} {
		s.create("ann", app)
	}
	s.do("ann", RaiseFormat{To: FormatNewest})
	s.do("ann", ConfigureRack{Rack: Rack{Name: "other"}})
	if s.restart(); s.View().ClosedByDefault() {
		t.Fatal("the rack is closed before its calls are known")
	}
	s.do("ann", CloseNetwork{App: "vault", Closed: true}) // after the leader has asked the nodes
	first := AdvanceClosing{From: ClosingCollects, Allowances: map[api.AppName][]api.Allowance{
		"bank": allowancesFor("shop", "gone"), "vault": allowancesFor("shop"), "gone": allowancesFor("shop")}}
	s.do("rack", first)
	s.wantAllowances("bank", "shop")
	s.wantAllowances("vault")
	if !s.View().ClosedByDefault() {
		t.Error("the rack is still open")
	}
	s.do("rack", AdvanceClosing{From: ClosingSettles,
		Allowances: map[api.AppName][]api.Allowance{"bank": allowancesFor("shop", "blog")}})
	s.wantAllowances("bank", "blog", "shop")

	s.do("ann", CloseNetwork{App: "bank", Closed: true})
	if s.Apply(s.View().Index()+1, Entry{Actor: "rack", Command: first}).Err == nil {
		t.Error("the command of a former leader is accepted")
	}
	s.wantAllowances("bank")
}

func TestAllowancesFollowAppsAndNotNames(t *testing.T) {
	s := newStory(t, FormatNewest)
	for _, app := range []api.AppName{"bank", "blog", "shop"} {
		s.create("ann", app)
	}
	for _, allowance := range allowancesFor("blog", "shop") {
		s.do("ann", SetAllowance{App: "bank", Allowance: allowance, Allowed: true})
	}
	s.renameApp("blog", "wiki")
	s.renameApp("bank", "vault")
	s.wantAllowances("vault", "shop", "wiki")

	s.remove("vault")
	s.remove("shop")
	s.create("ann", "shop")
	s.renameApp("wiki", "notes")
	s.do("ann", UndeleteApp{App: "vault", Deployment: "D9"})
	s.wantAllowances("vault", "notes")

	s.do("ann", CloseNetwork{App: "vault", Outgoing: true, Closed: true})
	s.do("ann", CloseNetwork{App: "vault"})
	s.wantAllowances("vault", "notes")
	s.do("ann", CloseNetwork{Closed: true})
	s.wantAllowances("vault")
}
