package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// aloneVar is set for a test program that runs in its own network.
const aloneVar = "SLIPWAY_ALONE"

// Alone runs the tests of a package in their own network namespace; call it from TestMain. There they cannot conflict
// with a rack on this machine, or with the same tests in another clone, whatever ports, links and rules they use. The
// namespace has the loopback interface and one more address, which leads nowhere. Without privileges, the tests run
// in the normal network. It returns the exit code.
func Alone(m *testing.M) int {
	if os.Getenv(aloneVar) != "" || !need.Privileged() {
		return m.Run()
	}
	need.InstallAhead()
	code, err := runAlone()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// runAlone runs this program again, in a new network namespace. It passes interrupts on, which end a fuzzer.
func runAlone() (code int, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, fmt.Errorf("hosts: find this program: %w", err)
	}
	runtime.LockOSThread() // never unlocked: the child inherits the namespace, and ends with this thread
	if err := lonelyNetwork(); err != nil {
		return 0, fmt.Errorf("hosts: make a network for tests: %w", err)
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), aloneVar+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("hosts: run tests: %w", err)
	}
	go func() {
		for interrupt := range interrupts {
			_ = cmd.Process.Signal(interrupt) // it may have ended
		}
	}()
	if err := cmd.Wait(); cmd.ProcessState == nil {
		return 0, fmt.Errorf("hosts: run tests: %w", err)
	}
	return cmd.ProcessState.ExitCode(), nil
}

// lonelyNetwork moves the calling thread to a new network namespace, with the loopback interface and a link that has a
// documentation address (192.0.2.1).
func lonelyNetwork() error {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return err
	}
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		return err
	}
	link := &netlink.Veth{LinkAttrs: netlink.LinkAttrs{Name: hostLink}, PeerName: "nowhere"}
	addr, err := netlink.ParseAddr("192.0.2.1/24")
	if err != nil {
		return err
	}
	return errors.Join(netlink.LinkSetUp(lo), netlink.LinkAdd(link), netlink.AddrAdd(link, addr), netlink.LinkSetUp(link))
}
