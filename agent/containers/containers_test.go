package containers

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime"
	"slipway/runtime/fake"
)

// granted returns an assignment with a grant of a host port and devices.
func granted(id api.ProcessID, host int, devices ...string) *api.Assignment {
	return &api.Assignment{
		Process: id, App: "shop", Service: "web", Image: api.Image{Repository: "shop", Digest: "sha256:1"},
		Grant: &api.Grant{HostPorts: []api.HostPort{{Host: host, Port: 80, Protocol: api.TCP}}, Devices: devices},
	}
}

// newEngine returns the engine that supervisors use, on the fake runtime, with two devices.
func newEngine(t *testing.T) (*Engine, *fake.Engine) {
	t.Helper()
	e := fake.New()
	t.Cleanup(e.Close)
	for _, d := range []string{"/dev/coral0", "/dev/coral1"} {
		e.AddDevice(d)
	}
	image := api.Image{Repository: "shop", Digest: "sha256:1"}
	e.AddImage(image.Ref(), fake.Image{Info: runtime.ImageInfo{Entrypoint: []string{"/app"}}})
	if _, err := e.Pull(t.Context(), image.Ref(), nil); err != nil {
		t.Fatal(err)
	}
	return New(Config{
		Dir: t.TempDir(), Runtime: e, Networks: noNetworks{}, Logs: noLogs{},
		Devices:     []api.Device{{Kind: "coral", Instances: []string{"/dev/coral0", "/dev/coral1"}}},
		DeviceNodes: func(instance string) []string { return []string{instance} },
	}), e
}

type noNetworks struct{}

func (noNetworks) Add(context.Context, *api.Assignment) (runtime.Network, string, error) {
	return runtime.Network{}, "10.0.0.2", nil
}
func (noNetworks) Remove(context.Context, api.ProcessID) error { return nil }

type noLogs struct{}

func (noLogs) TaskDir(*api.Assignment) (string, error) { return "", nil }

func (noLogs) Dir(api.ProcessID, api.AppName, api.ServiceName, api.ReleaseID) (string, error) {
	return "", nil
}

// TestCreateGivesWhatIsGranted: a container gets the devices of its grant. No other process can have them until the
// container is removed. A container that could not be created reserves nothing.
func TestCreateGivesWhatIsGranted(t *testing.T) {
	c, e := newEngine(t)
	one, two := granted("pone", 8080, "/dev/coral1"), granted("ptwo", 8081, "/dev/coral1")
	if _, err := c.Create(t.Context(), one); err != nil {
		t.Fatal(err)
	}
	if got := e.Devices("pone"); !slices.Equal(got, []string{"/dev/coral1"}) {
		t.Errorf("it has %q", got)
	}
	if _, err := c.Create(t.Context(), two); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("a device that is taken: %v", err)
	}
	if err := c.Remove(t.Context(), one); err != nil {
		t.Fatal(err)
	}
	broken := granted("pbroken", 8081, "/dev/coral1")
	broken.Image.Digest = "sha256:2"
	if _, err := c.Create(t.Context(), broken); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("an image that is not there: %v", err)
	}
	if _, err := c.Create(t.Context(), two); err != nil {
		t.Errorf("given back, and not taken by one that failed: %v", err)
	}
}

// TestTwoProcessesNeverHaveTheSameData: a node that was cut off comes back with a database process that the servers
// consider lost, and is assigned its replacement. The replacement is created only when the old process is removed,
// because both use the same volume.
func TestTwoProcessesNeverHaveTheSameData(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		engine, _ := newEngine(t)
		database := func(id api.ProcessID) *api.Assignment {
			a := granted(id, 0)
			a.Grant = nil
			a.Spec.Singleton, a.Spec.Volumes = true, []api.Volume{{Name: "data", Path: "/data"}}
			return a
		}
		old, next := database("pold"), database("pnext")
		if _, err := engine.Create(t.Context(), old); err != nil {
			t.Fatal(err)
		}
		created := make(chan error, 1)
		go func() {
			_, err := engine.Create(t.Context(), next)
			created <- err
		}()
		synctest.Wait()
		select {
		case err := <-created:
			t.Fatalf("the next process has the data beside the old one: %v", err)
		default:
		}
		ctx, giveUp := context.WithCancel(t.Context())
		giveUp()
		if _, err := engine.Create(ctx, database("pthird")); err == nil {
			t.Error("a process that is not wanted any more goes on")
		}
		if err := engine.Remove(t.Context(), old); err != nil {
			t.Fatal(err)
		}
		if err := <-created; err != nil {
			t.Error(err)
		}
	})
}

// TestFilesHaveTheirContent: every file of a process has its content. If a secret is missing, the result is an error,
// so that the process does not start without it.
func TestFilesHaveTheirContent(t *testing.T) {
	a := &api.Assignment{
		Spec:    api.ServiceSpec{Files: []api.File{{Path: "/etc/app.conf", Config: "app"}, {Path: "/run/secrets/TOKEN", Secret: "TOKEN"}}},
		Configs: map[string]string{"app": "c4n4ry"}, Secrets: map[string]string{"TOKEN": "c4n4ry"},
	}
	got, err := files(a, a.Spec.Files)
	if want := []runtime.File{{Path: "/etc/app.conf", Text: "c4n4ry"}, {Path: "/run/secrets/TOKEN", Text: "c4n4ry", Private: true}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	a.Secrets = nil
	if _, err := files(a, a.Spec.Files); api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "/run/secrets/TOKEN") {
		t.Errorf("without the secret: %v", err)
	}
}

// TestStopSignal: an image gives its stop signal as a name or a number. If it gives none or an unknown one, the signal
// is SIGTERM.
func TestStopSignal(t *testing.T) {
	for text, want := range map[string]syscall.Signal{
		"": syscall.SIGTERM, "SIGINT": syscall.SIGINT, "quit": syscall.SIGQUIT, "3": syscall.SIGQUIT, "SIGWINCH": syscall.SIGWINCH,
		"0": syscall.SIGTERM, "SIGNONE": syscall.SIGTERM, "99": syscall.SIGTERM,
	} {
		if got := stopSignal(text); got != want {
			t.Errorf("%q is %s, want %s", text, got, want)
		}
	}
}

// TestStartAgain: if the answer of the engine gets lost, the process runs, and starting it again is no error.
func TestStartAgain(t *testing.T) {
	c, _ := newEngine(t)
	a := granted("pone", 8080)
	if err := c.Start(t.Context(), a.Process); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("start of nothing: %v", err)
	}
	if _, err := c.Create(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := c.Start(t.Context(), a.Process); err != nil {
			t.Error(err)
		}
	}
}

// TestStartsGoBeforeRemovals: a deployment waits for starts, but for no removal. A removal waits for two seconds at most,
// and not at all if the process holds something that another may need.
func TestStartsGoBeforeRemovals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		engine, _ := newEngine(t)
		plain := granted("pplain", 0)
		plain.Grant = nil
		removed := func(a *api.Assignment) time.Duration {
			t.Helper()
			began := time.Now()
			if err := engine.Remove(t.Context(), a); err != nil {
				t.Fatal(err)
			}
			return time.Since(began)
		}
		if took := removed(plain); took != 0 {
			t.Errorf("while nothing starts, a removal takes %s", took)
		}
		done := engine.starts.begin()
		if took := removed(plain); took != lullMax {
			t.Errorf("beside a start that hangs, a removal takes %s", took)
		}
		done()
		if took := removed(plain); took != lull {
			t.Errorf("after a start, a removal takes %s", took)
		}
		holder := granted("pholder", 8080)
		if _, err := engine.Create(t.Context(), holder); err != nil {
			t.Fatal(err)
		}
		if took := removed(holder); took != 0 {
			t.Errorf("the port of a process is free only after %s", took)
		}
	})
}
