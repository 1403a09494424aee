package state

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestNothingIsClosedBesideANodeThatCannotEnforceIt(t *testing.T) {
	node := func(name string, attributes ...string) RegisterNode {
		n := api.Node{ID: api.NodeID(name), Name: name, Capacity: api.Amount{CPU: 1, Memory: 1}, Attributes: map[string]string{}}
		for i := 0; i < len(attributes); i += 2 {
			n.Attributes[attributes[i]] = attributes[i+1]
		}
		return RegisterNode{Node: n}
	}
	for _, closes := range []Command{
		CloseNetwork{Closed: true},
		CloseNetwork{App: "shop", Closed: true},
		CloseNetwork{App: "shop", Outgoing: true, Closed: true},
		CreateApp{App: api.App{Name: "clone", Confined: true}},
		CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}},
	} {
		s := New()
		apply := func(want string, c Command) {
			t.Helper()
			err := s.Apply(s.View().Index()+1, Entry{At: time.Unix(1e9, 0), Actor: "ann", Command: c}).Err
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Message, want) {
				t.Fatalf("with %+v, %+v: %v; want %q", closes, c, err, want)
			}
		}
		apply("", RaiseFormat{To: formatAlerts})
		apply("", CreateApp{App: api.App{Name: "shop"}})
		apply("", CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{{Name: "web", Closed: true}}}})
		apply("", node("one"))
		apply("one (its agent is too old)", closes)
		apply("", CloseNetwork{App: "shop"}) // to open is always possible
		apply("", node("one", api.AttributeLevel, "12", api.AttributeNoIsolation, "no br_netfilter"))
		apply("one (no br_netfilter)", closes)
		apply("", node("one", api.AttributeLevel, "12"))
		apply("", closes)
		apply("", ConfigureRack{Rack: Rack{Name: "test"}}) // opens nothing
		apply("node one cannot keep apps apart", node("one"))
		apply("node two cannot keep apps apart", node("two"))
		apply("", node("two", api.AttributeLevel, "12"))
	}
}
