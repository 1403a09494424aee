package state_test

import (
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// previousRack returns a rack of the previous release with one node, whose agent has been upgraded.
func previousRack(t *testing.T) *statetest.Rack {
	r := statetest.NewWith(t, statetest.Options{PreviousFormat: true,
		Settings: state.Rack{Name: "test", ClusterID: "c1", Domain: "rack.test", Network: "10.192.0.0/16"}})
	r.Must(state.RegisterNode{Node: api.Node{ID: "a", Name: "a", Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
		Attributes: map[string]string{api.AttributeLevel: "16", api.AttributeKernelWireGuard: "true"}}})
	return r
}

func TestAnUpgradeKeepsAnEarlierChoiceAgainstEncryption(t *testing.T) {
	for chose, want := range map[bool]api.EncryptionPhase{true: api.EncryptionOff, false: api.EncryptionOn} {
		r := previousRack(t)
		if chose {
			r.Must(state.SetEncryption{On: true}, state.SetEncryption{On: false})
		}
		if v := r.View(); (state.DefaultEncryption{}).IsNews(v) || v.ForgetsUnencrypted() == chose {
			t.Errorf("chose %t: before the upgrade is finished, the rack is %+v", chose, v.Rack())
		}
		r.FinishUpgrade()
		r.Must(state.ConfigureRack{Rack: state.Rack{Name: "test", ClusterID: "c1", Network: "10.192.0.0/16"}},
			state.DefaultEncryption{})
		if got := r.View().Rack().Encryption; got != want {
			t.Errorf("chose %t: the phase is %q, want %q", chose, got, want)
		}
	}
}

// TestAnAppKeepsThePortOfWireGuard: the rack does not switch until its nodes use another port, and the app can be
// deployed before and after that.
func TestAnAppKeepsThePortOfWireGuard(t *testing.T) {
	r := previousRack(t)
	vpn := []api.ServiceSpec{{Name: "vpn", Balancers: []api.Balancer{{Name: "vpn", Port: 7425, Protocol: api.UDP}}}}
	r.Must(state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Services: vpn}},
		state.CreateDeployment{Deployment: api.Deployment{ID: "D1", App: "shop", Release: "R1"}})
	r.FinishUpgrade()
	for _, c := range []struct {
		addr string
		want api.EncryptionPhase
	}{{"192.0.2.1:7425", api.EncryptionOff}, {"192.0.2.1:7426", api.EncryptionOn}} {
		r.Must(state.ReportWireGuard{Node: "a", WireGuard: &api.WireGuard{Addr: c.addr}}, state.DefaultEncryption{})
		if _, err := r.View().PortConflict("shop", vpn); err != nil || r.View().Rack().Encryption != c.want {
			t.Errorf("with WireGuard at %s: phase %q, %v", c.addr, r.View().Rack().Encryption, err)
		}
	}
	thief := []api.ServiceSpec{{Name: "web", HostPorts: []api.HostPort{{Host: 7426, Port: 53, Protocol: api.UDP}}}}
	if _, err := r.View().PortConflict("blog", thief); err == nil {
		t.Error("a host port gets the port of WireGuard")
	}
}
