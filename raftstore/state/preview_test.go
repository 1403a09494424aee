package state

import (
	"testing"

	"slipway/api"
)

func TestAPreviewIsReadyOnlyWithoutItsUnmaskedData(t *testing.T) {
	s := newShopOf(t, formatApart, api.App{Name: "shop",
		Preview: &api.PreviewOf{App: "production", Pull: 1, Stage: api.PreviewUnmasked}})
	old := s.start(database, 1, "n1")
	s.backUp("K1", "preview:hook", "")
	filler, end := s.fill("K1", "n1")
	s.end(filler)
	s.must(end)
	s.end(old)
	id, ready := s.record(database).ID, ReadyPreview{App: "shop"}
	s.refuses(RevertVolume{App: "shop", Volume: id, Generation: 1}, "no older generation 1")
	s.refuses(ready, "before it was masked")
	s.must(DropGeneration{App: "shop", Volume: id, Generation: 1, Processes: []api.ProcessID{"q1"}})
	s.refuses(ready, "before it was masked") // the node has not removed the files yet
	s.end("q1")
	s.must(ready)
}

func TestAnOlderPreviewWithDataIsProtectedOnceTheUpgradeIsFinished(t *testing.T) {
	s := newShopOf(t, FormatV06, api.App{Name: "shop", Preview: &api.PreviewOf{App: "production", Pull: 1}})
	s.start(database, 1, "n1")
	s.backUp("K1", "preview:hook", "")
	s.fill("K1", "n1")
	if s.View().BehindLogin("shop") {
		t.Error("it is protected although servers of the previous version would refuse its visitors")
	}
	s.must(RaiseFormat{To: FormatV07})
	if !s.View().BehindLogin("shop") {
		t.Error("it is public until it has a password")
	}
	a, _ := s.View().App("shop")
	password := SetVisitorPassword{App: "shop", Created: a.Created, Password: api.VisitorPassword{Hash: "a"}}
	s.must(password)
	s.refuses(password, "already has a password")
	if a, _ = s.View().App("shop"); !s.View().BehindPassword(a) || s.View().BehindLogin("shop") {
		t.Error("without a published console, it does not ask for its password")
	}
}
