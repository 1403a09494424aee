package state

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
)

func TestWhoHasChosenTheSourceOfAConnection(t *testing.T) {
	s := New()
	apply := func(actor string, cmd Command) {
		t.Helper()
		if r := s.Apply(s.View().Index()+1, Entry{At: time.Unix(1000, 0).UTC(), Actor: actor, Command: cmd}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	apply("ann", CreateApp{App: api.App{Name: "shop"}})
	cmd := ConnectGit{App: "shop", RepositoryID: 1, Remote: &api.GitRemote{HostKey: "first"}}
	connects := func(actor string, want ...string) {
		t.Helper()
		apply(actor, cmd)
		if g, _ := s.View().GitConnection("shop"); !slices.Equal(g.Choosers(), want) {
			t.Fatalf("after %+v, the choosers are %q, want %q", cmd, g.Choosers(), want)
		}
	}
	connects("ann", "ann") // as version 0.5 does, without By
	cmd.By, cmd.Settings.Paths = []string{"bob", "issuer#2"}, []string{"web"}
	connects("bob", "ann")
	for _, change := range []func(){
		func() { cmd.Settings.Branch = "own" },
		func() { cmd.Settings.Tag = "v*" },
		func() { cmd.Settings.Dir = "own" },
		func() { cmd.Settings.Manifest = "own.yml" },
		func() { cmd.Remote = &api.GitRemote{HostKey: "second"} },
	} {
		cmd.By, cmd.Confirms = []string{"root"}, true
		connects("root", "root")
		change()
		cmd.By, cmd.Confirms = []string{"bob", "issuer#2"}, false
		connects("bob", "bob", "issuer#2", "root")
	}
}
