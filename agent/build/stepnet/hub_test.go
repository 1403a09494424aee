package stepnet

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/buildkit/util/network"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// inHub runs f in a new network namespace that is set up as a hub.
func inHub(t *testing.T, f func() error) {
	t.Helper()
	need.Root(t)
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine, and the hub with it
		err := unix.Unshare(unix.CLONE_NEWNET)
		if err == nil {
			err = MakeHub(t.Context())
		}
		if err == nil {
			err = f()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// TestStepsAreRefusedAtOnce: UDP packets of a build step that are not DNS queries are refused at once, so that it does
// not wait for a reply.
func TestStepsAreRefusedAtOnce(t *testing.T) {
	t.Parallel()
	inHub(t, func() error {
		steps, err := New(t.TempDir())
		if err != nil {
			return err
		}
		step, err := steps.New(t.Context(), "", network.NamespaceOptions{})
		if err != nil {
			return err
		}
		defer step.Close()
		inside, err := netns.GetFromPath(step.(*stepNamespace).path)
		if err != nil {
			return err
		}
		defer inside.Close()
		names, err := net.ListenPacket("udp4", fmt.Sprintf("%s:%d", hubAddr, dnsPort))
		if err != nil {
			return err
		}
		defer names.Close()
		if err := netns.Set(inside); err != nil {
			return err
		}
		for addr, refused := range map[string]bool{"192.0.2.1:443": true, "192.0.2.1:53": true, hubAddr + ":123": true, hubAddr + ":53": false} {
			c, err := net.Dial("udp4", addr)
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.SetDeadline(time.Now().Add(3 * time.Second)); err != nil {
				return err
			}
			if _, err := c.Write([]byte("question")); err != nil {
				return err
			}
			if !refused {
				if err := names.SetDeadline(time.Now().Add(3 * time.Second)); err != nil {
					return err
				}
				if _, _, err := names.ReadFrom(make([]byte, 10)); err != nil {
					t.Errorf("a question for a name does not arrive: %v", err)
				}
				continue
			}
			if _, err := c.Read(make([]byte, 10)); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("UDP to %s: %v, want it refused", addr, err)
			}
		}
		return nil
	})
}

// TestHubNeedsNoNewKernel: the rules do not use "reject" in a prerouting chain, which needs Linux 5.9.
func TestHubNeedsNoNewKernel(t *testing.T) {
	t.Parallel()
	for _, chain := range strings.Split(hubRules, "chain ")[1:] {
		if strings.Contains(chain, "hook prerouting") && strings.Contains(chain, "reject") {
			t.Errorf("not on kernels before 5.9: chain %s", chain)
		}
	}
}
