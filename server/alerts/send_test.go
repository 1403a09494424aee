package alerts

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/netguard"
	"slipway/server/term"
)

// fixed is a state that does not change, in which every channel has the same target.
type fixed struct {
	term.Proposer
	Secrets
	view *state.View
	url  string
}

func (f fixed) View() *state.View { return f.view }

func (f fixed) Channel(*state.Channel) (api.ChannelTarget, error) {
	return api.ChannelTarget{URL: f.url, Kind: api.ChannelSlack}, nil
}

// TestOnlyChannelsOfAdminsLeadToTheServer dials for real, which the tests in virtual time do not.
func TestOnlyChannelsOfAdminsLeadToTheServer(t *testing.T) {
	var requests atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer receiver.Close()
	f := fixed{view: statetest.New(t).View(), url: receiver.URL}
	r := &Runner{Config{Store: f, Secrets: f, Now: time.Now, Console: func(*state.View) string { return "" }}}
	err := r.Test(t.Context(), &state.Channel{}, "bob")
	if err == nil || !strings.Contains(err.Error(), "only a channel of an admin") || requests.Load() != 0 {
		t.Errorf("%v, after %d requests", err, requests.Load())
	}
	if err := r.Test(t.Context(), &state.Channel{Channel: api.Channel{Trusted: true}}, "ann"); err != nil || requests.Load() != 1 {
		t.Errorf("%v, after %d requests", err, requests.Load())
	}
}

func TestTheGuardKnowsTheRack(t *testing.T) {
	s := statetest.NewWith(t, statetest.Options{Settings: state.Rack{Network: "10.200.0.0/16"}})
	s.Must(
		state.PutServer{Server: api.Server{ID: "s1", Raft: "s1.test:7422", Gossip: "198.51.100.1:7424", Formats: state.Formats()}},
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "one", Addr: "198.51.100.2", Capacity: api.Amount{CPU: 1, Memory: 1}}},
	)
	g, err := netguard.For(s.View())
	if err != nil {
		t.Fatal(err)
	}
	for addr, allowed := range map[string]bool{
		"10.200.9.9": false, "198.51.100.1": false, "198.51.100.2": false, "198.51.100.3": true,
	} {
		if err := g.Check(netip.MustParseAddr(addr)); (err == nil) != allowed {
			t.Errorf("%s: %v", addr, err)
		}
	}
}
