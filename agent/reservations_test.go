package agent

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/agent/containers"
	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime"
	"slipway/runtime/fake"
)

var quiet = slog.New(slog.DiscardHandler)

// granted returns an assignment with a grant of a host port and devices.
func granted(id api.ProcessID, host int, devices ...string) *api.Assignment {
	a := web()
	a.Process, a.Image = id, api.Image{Repository: "shop", Digest: "sha256:1"}
	a.Grant = &api.Grant{HostPorts: []api.HostPort{{Host: host, Port: 80, Protocol: api.TCP}}, Devices: devices}
	return a
}

type noNetworks struct{}

func (noNetworks) Add(context.Context, *api.Assignment) (runtime.Network, string, error) {
	return runtime.Network{}, "10.0.0.2", nil
}
func (noNetworks) Remove(context.Context, api.ProcessID) error { return nil }

type noLogs struct{}

func (noLogs) CloseSystem(api.ProcessID)               {}
func (noLogs) TaskDir(*api.Assignment) (string, error) { return "", nil }
func (noLogs) Dir(api.ProcessID, api.AppName, api.ServiceName, api.ReleaseID) (string, error) {
	return "", nil
}

// TestARefusedGrantFailsTheProcess: if a node does not have the granted device, or another process keeps the granted
// port, the process fails with a message for the servers. If the other process releases the port soon, the process
// starts, and nothing is reported.
func TestARefusedGrantFailsTheProcess(t *testing.T) {
	for name, c := range map[string]struct {
		process *api.Assignment
		says    string
	}{
		"no such device": {granted("pone", 8080, "/dev/coral9"), "device /dev/coral9 is not one of the node"},
		"taken port":     {granted("pone", 8080), "host port 8080/tcp belongs to process pother"},
	} {
		t.Run(name, func(t *testing.T) {
			e := fake.New()
			defer e.Close()
			pulled := granted("pone", 8080)
			e.AddImage(pulled.Image.Ref(), fake.Image{Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
			if _, err := e.Pull(t.Context(), pulled.Image.Ref(), nil); err != nil {
				t.Fatal(err)
			}
			other := granted("pother", 8080)
			// The engine is made when it is first used, so that it belongs to the virtual time of the supervisor.
			lazy := func() func() *containers.Engine {
				return sync.OnceValue(func() *containers.Engine {
					engine := containers.New(containers.Config{Dir: t.TempDir(), Runtime: e, Networks: noNetworks{}, Logs: noLogs{}})
					engine.Adopt(other)
					return engine
				})
			}
			engine := lazy()
			l := &stubEngine{claim: func() error { _, err := engine().Create(t.Context(), c.process); return err }}
			withSupervisor(t, l, func(_ *supervisor, status func() api.ProcessStatus) {
				time.Sleep(20 * time.Second) // virtual time
				if st := status(); st.State != api.StateFailed || !strings.Contains(st.Message, c.says) {
					t.Errorf("%s: %q", st.State, st.Message)
				}
			})
			again := lazy()
			freed := &stubEngine{claim: func() error { _, err := again().Create(t.Context(), pulled); return err }}
			withSupervisor(t, freed, func(_ *supervisor, status func() api.ProcessStatus) {
				time.Sleep(time.Millisecond) // virtual time
				if err := again().Remove(t.Context(), other); err != nil {
					t.Error(err)
				}
				time.Sleep(10 * time.Second) // virtual time
				if st := status(); st.State != api.StateRunning {
					t.Errorf("given back in time: %s: %q", st.State, st.Message)
				}
			})
		})
	}
}

// TestAdoptedProcessesKeepTheirGrants: after a restart of the agent, the ports and devices of running processes are
// still reserved, and those of ended processes are free.
func TestAdoptedProcessesKeepTheirGrants(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		e := fake.New()
		defer e.Close()
		a, err := New(Config{Dir: t.TempDir(), Runtime: e, Networks: noNetworks{}, Logs: noLogs{}, Observer: &stubEngine{}, Now: time.Now, Log: quiet})
		if err != nil {
			t.Fatal(err)
		}
		defer a.store.close()
		ctx, stop := context.WithCancel(t.Context())
		defer a.spawned.Wait()
		defer stop()
		ended := Local{Container: true, Clean: true, Status: api.ProcessStatus{State: api.StateExited}}
		a.adoptOne(ctx, record{Assignment: *granted("pclean", 8081), Local: ended}, nil)
		a.adoptOne(ctx, record{Assignment: *granted("prun", 8080), Local: Local{Container: true}}, map[api.ProcessID]runtime.Container{"prun": {ID: "prun", State: runtime.ContainerRunning}})
		if _, err := a.engine.Create(ctx, granted("pnew", 8080)); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("what a running process has: %v", err)
		}
		if _, err := a.engine.Create(ctx, granted("pnew", 8081)); api.CodeOf(err) != api.CodeNotFound { // the image
			t.Errorf("what an ended one had: %v", err)
		}
	})
}

// TestDiskStaysWhatItWas: images and logs of the rack on a node do not reduce the node's disk capacity.
func TestDiskStaysWhatItWas(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		what              string
		total, free, want api.Bytes
	}{
		{"first start", 100, 60, 60},
		{"images and logs of the rack", 100, 25, 60},
		{"others made room", 100, 70, 70},
		{"the file system grew", 150, 30, 120},
		{"it shrank", 80, 10, 50},
		{"it is another one, and small", 20, 15, 15},
	} {
		a, err := New(Config{Dir: dir, Node: api.Node{Capacity: api.Amount{Disk: c.free}}, DiskTotal: c.total, Now: time.Now, Log: quiet})
		if err != nil {
			t.Fatal(err)
		}
		if got := a.node().Capacity.Disk; got != c.want {
			t.Errorf("%s: capacity %d, want %d", c.what, got, c.want)
		}
		a.store.close()
	}
}
