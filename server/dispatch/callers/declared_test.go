package callers

import (
	"fmt"
	"testing"

	"slipway/api"
)

func TestDeclared(t *testing.T) {
	type spec = api.ServiceSpec
	main, more := api.Port{Number: 80}, []api.Port{{Number: 53, Scheme: api.SchemeUDP}}
	for name, x := range map[string]struct {
		releases []spec // of one service, the newest first
		want     string // ports, protected, networks, isolated
	}{
		"public":             {[]spec{{Port: main, Ports: more}}, "{[{80 false} {53 true}] false [] false}"},
		"internal":           {[]spec{{Internal: true, Ports: more}}, "{[{53 true}] false [] false}"},
		"worker":             {[]spec{{Ports: more}}, "{[] false [] false}"},
		"database":           {[]spec{{Port: main, Internal: true, Resource: "postgres"}}, "{[] false [] false}"},
		"pooler":             {[]spec{{Port: main, Internal: true, PoolerOf: "db"}}, "{[] false [back] true}"},
		"a whitelist of all": {[]spec{{Port: main, Whitelist: []string{"0.0.0.0/0"}}}, "{[{80 false}] false [] false}"},
		"a denylist":         {[]spec{{Port: main, Denylist: []string{"192.0.2.7/32"}}}, "{[{80 false}] false [] false}"},
		"balancers": {[]spec{{Port: main, Balancers: []api.Balancer{{Target: 22}, {Target: 80, Whitelist: []string{"10.0.0.0/8"}}}}},
			"{[{22 false}] false [] false}"},
		"a new port":     {[]spec{{Port: api.Port{Number: 81}}, {Port: main}}, "{[{80 false} {81 false}] false [] false}"},
		"a new login":    {[]spec{{Port: main, HTTP: &api.HTTP{Logins: []api.Login{{}}}}, {Port: main}}, "{[] true [] false}"},
		"first networks": {[]spec{{Networks: []string{"a"}, Isolated: true}, {}}, "{[] false [] false}"},
		"other networks": {[]spec{{Networks: []string{"b"}}, {Networks: []string{"a"}}}, "{[] false [a b] false}"},
	} {
		var releases []*api.Release
		for _, s := range x.releases {
			s.Name = "web"
			releases = append(releases, &api.Release{Services: []spec{s, {Name: "db", Networks: []string{"back"}, Isolated: true}}})
		}
		if got := fmt.Sprint(declared(releases, false)["web"]); got != x.want {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
		if s := declared(releases, true)["web"]; !s.Protected || len(s.Ports) > 0 {
			t.Errorf("%s, behind the login of previews: %v", name, s)
		}
	}
}
