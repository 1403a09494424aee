package state

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestNoAppGetsTheNameOfTheConsole(t *testing.T) {
	s := New()
	apply := func(want string, c Command) {
		t.Helper()
		err := s.Apply(s.View().Index()+1, Entry{At: time.Unix(1e9, 0), Actor: "ann", Command: c}).Err
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Message, want) {
			t.Fatalf("%+v: %v; want %q", c, err, want)
		}
	}
	server := func(id, registry string) PutServer {
		return PutServer{Server: api.Server{ID: id, Raft: id, Registry: registry, Formats: Formats()}}
	}
	apply("", RaiseFormat{To: formatAlerts})
	apply("needs a domain and HTTPS", PublishConsole{Name: "console"})
	apply("", ConfigureRack{Rack: Rack{Domain: "rack.test", HTTPSPort: 443}})
	apply("", server("s1", "s1.test:7421"))
	apply("by IP address", PublishConsole{Name: "console"})
	apply("", server("s1", "192.0.2.1:7421"))
	apply("", CreateApp{App: api.App{Name: "shop"}})
	apply("belongs to app shop", PublishConsole{Name: "shop"})
	apply("", PublishConsole{Name: "console"})

	const taken = "host console.rack.test belongs to the console"
	apply(taken, CreateApp{App: api.App{Name: "console"}})
	apply(taken, AddDomains{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{"console.rack.test"}})
	web := api.ServiceSpec{Name: "web", Port: api.Port{Number: 80, Scheme: api.SchemeHTTP},
		Paths: []api.HostPath{{Host: "console.rack.test", Path: "/console/x"}}}
	apply("", CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: []api.ServiceSpec{web}}})
	apply(taken, CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})

	for _, c := range []Command{server("s2", "192.0.2.2:7421"), RemoveServer{ID: "s1"},
		ConfigureRack{Rack: Rack{Domain: "new.test", HTTPSPort: 443}}} {
		if apply("", c); s.View().RoutesVersion() != s.View().Index() {
			t.Errorf("routers do not hear of %+v", c)
		}
	}
	if r, ok := s.View().ConsoleRoute(); !ok || r.Hosts[0] != "console.new.test" || len(r.Targets) != 1 || r.Targets[0].Addr != "192.0.2.2:7421" {
		t.Errorf("%+v", r)
	}
	if apply("", PublishConsole{}); s.View().Rack().FormerConsole != "console.new.test" {
		t.Errorf("%+v", s.View().Rack())
	}
	apply("", CreateApp{App: api.App{Name: "console"}})
}
