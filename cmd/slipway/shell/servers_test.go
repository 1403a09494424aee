package shell

import (
	"path/filepath"
	"slices"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

func TestALoginFollowsItsRackToOtherServers(t *testing.T) {
	s := New(nil, nil, nil, []string{"SLIPWAY_CONFIG=" + filepath.Join(t.TempDir(), "config.json")}) // a file of the test
	s.name = "main"
	if err := s.SaveConfig(Config{Racks: map[string]client.Context{"main": {Addr: "tunnel:7420"}}}); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ listed, saved []string }{
		{[]string{"old:7420"}, nil},
		{[]string{"old:7420", "new:7420"}, []string{"old:7420", "new:7420"}},
		{[]string{"new:7420"}, []string{"new:7420"}},
		{[]string{"new:7420"}, []string{"new:7420"}},
	} {
		var servers []api.Server
		for _, addr := range step.listed {
			servers = append(servers, api.Server{Addr: addr})
		}
		s.SaveServers(servers)
		conf, err := s.LoadConfig()
		if login := conf.Racks["main"]; err != nil || login.Addr != "tunnel:7420" || !slices.Equal(login.Servers, step.saved) {
			t.Errorf("after %v, the login is %+v, %v", step.listed, login, err)
		}
	}
}
