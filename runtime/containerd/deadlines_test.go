package containerd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/virtual"
	"slipway/runtime"
	"slipway/runtime/runtimetest"
)

func TestEveryCallEnds(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		d := &deadlines{}
		hang := func(ctx context.Context, _ string, _, _ any, _ *grpc.ClientConn, _ ...grpc.CallOption) error {
			<-ctx.Done()
			return grpcstatus.FromContextError(ctx.Err()).Err()
		}
		ends := func(after time.Duration, says string) {
			t.Helper()
			began := time.Now()
			err := d.unary(t.Context(), "/containerd.services.tasks.v1.Tasks/Start", nil, nil, nil, hang)
			if grpcstatus.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), says) || time.Since(began) != after {
				t.Errorf("after %s: %v", time.Since(began), err)
			}
		}
		time.AfterFunc(time.Second, func() { d.setHung(true) })
		ends(time.Second, "containerd does not answer")
		ends(0, "containerd does not answer")
		d.setHung(false)
		ends(callMax, "containerd has not finished the call Start")
		if len(d.calls) > 0 {
			t.Errorf("%d calls are left", len(d.calls))
		}
	})
}

func TestAPullLastsAsLongAsItMakesProgress(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go func() {
			theirs.Read(make([]byte, 4096))
			fmt.Fprint(theirs, "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n")
			for range 5 {
				time.Sleep(progressMax / 2) // virtual time
				fmt.Fprint(theirs, "x")
			}
		}()
		dial := func(context.Context, string, string) (net.Conn, error) { return ours, nil }
		c := http.Client{Transport: progressTransport{&http.Transport{DialContext: dial}}}
		response, err := c.Get("http://" + registryHost)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		got, err := io.ReadAll(response.Body)
		if len(got) != 5 || !errors.Is(err, errNoProgress) || api.CodeOf(fetchError("i", err)) != api.CodeUnavailable {
			t.Errorf("%q, %v", got, err)
		}
	})
}

// TestAHungDaemon: calls fail and name it, a container can still be stopped, and its exit is known.
func TestAHungDaemon(t *testing.T) {
	need.Rack(t)
	m, ctx := newMachine(t), t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	image := runtimetest.Image{}
	image.Entrypoint = []string{"/guest"}
	ref := m.push(t, image)
	must(m.engine.Pull(ctx, ref, nil))
	must(nil, m.engine.Create(ctx, runtime.Spec{ID: "phung", Image: ref, Command: []string{"stay"}}))
	must(m.engine.Start(ctx, "phung"))
	must(nil, m.daemon.Process.Signal(syscall.SIGSTOP))
	defer m.daemon.Process.Signal(syscall.SIGCONT)
	// On a busy machine, the daemon can still answer a ping before all its threads have stopped.
	must(nil, unix.Waitid(unix.P_PID, m.daemon.Process.Pid, &unix.Siginfo{}, unix.WSTOPPED, nil))
	pinged := make(chan error, 1)
	go func() { pinged <- m.engine.Ping(ctx) }()
	_, inProgress := m.engine.Exec(ctx, "phung", runtime.ExecSpec{Args: []string{"true"}})
	_, listing := m.engine.List(ctx)
	info, describing := m.engine.Image(ctx, ref)
	for i, err := range []error{<-pinged, inProgress, listing, describing, m.engine.Remove(ctx, "phung")} {
		if api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), "containerd does not answer") {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if _, ended := m.engine.Exited(ctx, "phung"); ended || info.Ref != ref {
		t.Errorf("ended: %v, image: %+v", ended, info)
	}
	must(nil, m.engine.Signal(ctx, "phung", syscall.SIGKILL))
	await.For(t, "exit", time.Minute, func() (string, bool) {
		e, ended := m.engine.Exited(ctx, "phung")
		return fmt.Sprint(e), ended && e.ExitCode == 137
	})
	must(nil, m.daemon.Process.Signal(syscall.SIGCONT))
	must(nil, m.engine.Ping(ctx))
	must(nil, m.engine.Remove(ctx, "phung"))
}
