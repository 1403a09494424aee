package dispatch

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func TestHostPortVariables(t *testing.T) {
	for name, c := range map[string]struct {
		ports []api.HostPort
		want  map[string]string
	}{
		"none": {nil, map[string]string{}},
		"tcp":  {[]api.HostPort{{Host: 8080, Port: 80, Protocol: api.TCP}}, map[string]string{"SLIPWAY_HOST_PORT_80": "8080"}},
		"udp":  {[]api.HostPort{{Host: 20001, Port: 53, Protocol: api.UDP}}, map[string]string{"SLIPWAY_HOST_PORT_53": "20001", "SLIPWAY_HOST_PORT_53_UDP": "20001"}},
		"both of one port, udp first": {
			[]api.HostPort{{Host: 20001, Port: 53, Protocol: api.UDP}, {Host: 20002, Port: 53, Protocol: api.TCP}},
			map[string]string{"SLIPWAY_HOST_PORT_53": "20002", "SLIPWAY_HOST_PORT_53_UDP": "20001"},
		},
		"both of one port, tcp first": {
			[]api.HostPort{{Host: 20002, Port: 53, Protocol: api.TCP}, {Host: 20001, Port: 53, Protocol: api.UDP}, {Host: 9000, Port: 9000, Protocol: api.TCP}},
			map[string]string{"SLIPWAY_HOST_PORT_53": "20002", "SLIPWAY_HOST_PORT_53_UDP": "20001", "SLIPWAY_HOST_PORT_9000": "9000"},
		},
	} {
		if got := hostPortVariables(&api.Grant{HostPorts: c.ports}); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	if got := hostPortVariables(nil); len(got) != 0 {
		t.Errorf("without a grant: %v", got)
	}
}

// plain returns fixed secrets without decrypting anything.
type plain struct{}

func (plain) Release(*api.Release) (api.ReleaseSecrets, error) {
	own := map[string]string{"SLIPWAY_HOST_PORT_81": "mine"}
	return api.ReleaseSecrets{
		Services: map[api.ServiceName]api.ServiceSecrets{"web": {Env: own}},
		Env:      map[string]string{"TOKEN": "t0ken", "OTHER": "other"}, Configs: map[string]string{"nginx": "worker;", "other": "other"},
		Drains: map[api.ResourceName]api.DrainTarget{"lines": {URL: "tls://logs.test"}},
	}, nil
}
func (plain) Build(*api.Build) (api.BuildSecrets, error)        { return api.BuildSecrets{}, nil }
func (plain) Command(*api.Process) ([]string, error)            { return nil, nil }
func (plain) Variables(*api.Process) (map[string]string, error) { return nil, nil }
func (plain) Job(*state.Job) (api.JobSecrets, error)            { return api.JobSecrets{}, nil }
func (plain) Certificate(r *state.Certificate) (string, error)  { return string(r.Sealed), nil }
func (plain) TicketKeys(r *state.TicketKeys) (string, error)    { return string(r.Sealed), nil }
func (plain) Managed(r *state.ManagedResource) (string, error)  { return string(r.Sealed), nil }
func (plain) OpenText(text string) string                       { return text }

func (plain) ServerCertificate(hosts ...string) ([]byte, error) {
	return []byte("certificate of " + strings.Join(hosts, ", ")), nil
}

func (plain) Values(v *state.CloudValues) (out map[string]string, err error) {
	if v != nil {
		err = json.Unmarshal(v.Sealed, &out)
	}
	return out, err
}

func (plain) Logins(r *api.VolumeRecord) (logins api.Logins, err error) {
	return logins, json.Unmarshal(r.Password.Sealed, &logins)
}

func (plain) Drain(r *state.LogDrain) (api.DrainTarget, error) {
	return api.DrainTarget{URL: string(r.Sealed)}, nil
}

func (plain) Registry(r *state.Registry) (api.RegistryLogin, error) {
	return api.RegistryLogin{Server: r.Server, Username: r.Username, Password: string(r.Sealed)}, nil
}

// TestBuildsGetTheLogins: a build may pull from every registry that the rack has a login for.
func TestBuildsGetTheLogins(t *testing.T) {
	s := statetest.New(t)
	s.Must(
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.PutRegistry{Registry: state.Registry{Server: "b.test", Username: "bob", Sealed: []byte("two")}},
		state.PutRegistry{Registry: state.Registry{Server: "a.test", Username: "ann", Sealed: []byte("one")}},
	)
	a, err := assignment(s.View(), &api.Process{Kind: api.KindBuild, App: "shop", Build: "B1"}, plain{})
	want := []api.RegistryLogin{{Server: "a.test", Username: "ann", Password: "one"}, {Server: "b.test", Username: "bob", Password: "two"}}
	if err != nil || a.Build == nil || !slices.Equal(a.Build.Registries, want) {
		t.Errorf("%+v, %v", a.Build, err)
	}
}

// TestAssignmentCarriesTheGrant: the agent gets the ports and devices that the plan has granted. The process finds its
// ports in its environment, but variables that the app sets itself win.
func TestAssignmentCarriesTheGrant(t *testing.T) {
	grant := &api.Grant{
		Devices:   []string{"/dev/fuse"},
		HostPorts: []api.HostPort{{Host: 20001, Port: 80, Protocol: api.TCP}, {Host: 20002, Port: 81, Protocol: api.TCP}},
	}
	key := api.ServiceKey{App: "shop", Service: "web"}
	spec := api.ServiceSpec{Name: "web", HostPorts: []api.HostPort{{Port: 80, Protocol: api.TCP}, {Port: 81, Protocol: api.TCP}}, Devices: []api.DeviceAsk{{Kind: "fuse", Count: 1}}}
	s := statetest.New(t)
	s.Must(
		state.RegisterNode{Node: api.Node{ID: "n1", Name: "one", Capacity: api.Amount{CPU: 1000, Memory: api.GiB}, Devices: []api.Device{{Kind: "fuse", Instances: []string{"/dev/fuse"}}}}},
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "BONE", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "RONE", App: "shop", Build: "BONE", Services: []api.ServiceSpec{spec}}},
		state.SetWant{Key: key, Want: []api.Want{{Release: "RONE", Count: 1}}},
		state.ApplyPlan{Place: []api.Group{{Key: key, Release: "RONE", Copies: []api.Copy{{ID: "pone", Slot: 1, Node: "n1", Grant: grant}}}}},
	)
	p, _ := s.View().Process("pone")
	doc, err := new(assignmentCache).appendAssignment(nil, s.View(), p, plain{})
	if err != nil {
		t.Fatal(err)
	}
	a, err := pb.Unmarshal[api.Assignment](doc)
	if err != nil || !reflect.DeepEqual(a.Grant, grant) {
		t.Errorf("granted %+v, %v; want %+v", a.Grant, err, grant)
	}
	if one, two := a.Env["SLIPWAY_HOST_PORT_80"], a.Env["SLIPWAY_HOST_PORT_81"]; one != "20001" || two != "mine" {
		t.Errorf("the environment says %q and %q", one, two)
	}
}

// TestCopiesKnowTheirNumber: if each copy has its own volumes, it finds its number in SLIPWAY_COPY. The assignments of
// all copies come from one cache, which must not mix up the numbers.
func TestCopiesKnowTheirNumber(t *testing.T) {
	s := statetest.New(t)
	spec := api.ServiceSpec{Name: "web", Volumes: []api.Volume{{Name: "data", Path: "/data", PerCopy: true}}}
	s.Must(
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}},
	)
	d := new(assignmentCache)
	for slot := 1; slot <= 3; slot++ {
		doc, err := d.appendAssignment(nil, s.View(), &api.Process{ID: "p1", Kind: api.KindService, App: "shop", Service: "web", Release: "R1", Slot: slot}, plain{})
		if err != nil {
			t.Fatal(err)
		}
		if a, err := pb.Unmarshal[api.Assignment](doc); err != nil || a.Env["SLIPWAY_COPY"] != fmt.Sprint(slot) || a.Slot != slot {
			t.Errorf("copy %d is told %q, %v", slot, a.Env["SLIPWAY_COPY"], err)
		}
	}
}

// TestFilesTravelWithTheAssignment: a copy, a one-off and a run of a timer get the configs and secrets for the files of
// their service, and no others.
func TestFilesTravelWithTheAssignment(t *testing.T) {
	spec := api.ServiceSpec{Name: "web", Files: []api.File{{Path: "/etc/nginx.conf", Config: "nginx"}, {Path: "/run/secrets/TOKEN", Secret: "TOKEN"}}}
	s := statetest.New(t)
	s.Must(
		state.CreateApp{App: api.App{Name: "shop"}},
		state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
		state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}},
	)
	for _, p := range []api.Process{{Kind: api.KindService}, {Kind: api.KindRun, Run: &api.RunSpec{}}, {Kind: api.KindTimer, Run: &api.RunSpec{Timer: "t"}}} {
		p.ID, p.App, p.Service, p.Release = "p1", "shop", "web", "R1"
		doc, err := new(assignmentCache).appendAssignment(nil, s.View(), &p, plain{})
		if err != nil {
			t.Fatal(err)
		}
		a, err := pb.Unmarshal[api.Assignment](doc)
		if err != nil || !maps.Equal(a.Configs, map[string]string{"nginx": "worker;"}) || !maps.Equal(a.Secrets, map[string]string{"TOKEN": "t0ken"}) ||
			!slices.Equal(a.Spec.Files, spec.Files) {
			t.Errorf("a %s gets %q and %q for %+v, %v", p.Kind, a.Configs, a.Secrets, a.Spec.Files, err)
		}
		if a.Env["TOKEN"] != "" {
			t.Errorf("a %s has the secret in its environment", p.Kind)
		}
	}
}

// TestProbesAskForTheServicesOwnName: health checks use the host name by which clients reach the service, unless the
// manifest sets another.
func TestProbesAskForTheServicesOwnName(t *testing.T) {
	port := api.Port{Number: 3000, Scheme: api.SchemeHTTP}
	for want, spec := range map[string]api.ServiceSpec{
		"shop.rack.test": {Port: port, Domains: []string{"*.shop.test"}},
		"www.shop.test":  {Port: port, Domains: []string{"*.shop.test", "www.shop.test", "shop.test"}},
		"web":            {Port: port, Internal: true},
		"given.test":     {Port: port, Domains: []string{"www.shop.test"}, Health: api.Health{Host: "given.test"}},
	} {
		spec.Name = "web"
		s := statetest.New(t)
		s.Must(
			state.CreateApp{App: api.App{Name: "shop"}},
			state.CreateBuild{Build: api.Build{ID: "B1", App: "shop"}},
			state.CreateRelease{Release: api.Release{ID: "R1", App: "shop", Build: "B1", Services: []api.ServiceSpec{spec}}},
		)
		a, err := assignment(s.View(), &api.Process{ID: "p1", App: "shop", Service: "web", Release: "R1", Kind: api.KindService}, plain{})
		if err != nil || a.Spec.Health.Host != want {
			t.Errorf("probes ask for %q, %v, want %q", a.Spec.Health.Host, err, want)
		}
	}
}
