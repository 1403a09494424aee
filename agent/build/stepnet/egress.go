package stepnet

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"runtime"
	"syscall"

	"golang.org/x/net/http/httpproxy"
	"golang.org/x/sys/unix"

	"slipway/internal/forbidden"
)

// Egress decides which addresses a build may connect to. A build is untrusted code: it may use the outside world, but
// not what the machine keeps for itself.
type Egress struct {
	Deny []netip.Prefix
	// Local returns the machine's current addresses.
	Local func() ([]net.Addr, error)
}

// Check returns an error that says why addr is refused, or nil.
func (e Egress) Check(addr netip.Addr) error {
	own, err := e.Local()
	if err != nil {
		return fmt.Errorf("list the machine's addresses: %w", err)
	}
	if class := forbidden.Classify(addr, own, e.Deny); class != forbidden.Allowed {
		return fmt.Errorf("builds may not reach %s, which is %s", addr.Unmap(), class)
	}
	return nil
}

// nfsPort is closed to builds. They have the address of their node, so an NFS server would give them all that it may
// mount.
const nfsPort = 2049

// CheckPort is Check for an address with a port.
func (e Egress) CheckPort(to netip.AddrPort) error {
	if to.Port() == nfsPort {
		return fmt.Errorf("builds may not reach %s, the port of NFS", to)
	}
	return e.Check(to.Addr())
}

// Control checks a connection after its name has been resolved, so that no later DNS answer can replace the address
// that was checked.
func (e Egress) Control(_, address string, _ syscall.RawConn) error {
	ap, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return e.CheckPort(ap)
}

// ProxyFunc returns the function that chooses the proxy of a request, from HTTPS_PROXY and the like in the environment.
// Requests to addresses that builds may not reach get no proxy, so that Control refuses them.
func (e Egress) ProxyFunc() func(*http.Request) (*url.URL, error) {
	choose := httpproxy.FromEnvironment().ProxyFunc()
	return func(req *http.Request) (*url.URL, error) {
		if addr, err := netip.ParseAddr(req.URL.Hostname()); err == nil && e.Check(addr) != nil {
			return nil, nil
		}
		return choose(req.URL)
	}
}

// HostNet runs code in the network namespace of the machine, which is not that of the engine.
type HostNet struct{ host, own int }

// NewHostNet takes file descriptors of the machine's network namespace and of the engine's own.
func NewHostNet(host, own int) HostNet { return HostNet{host, own} }

// do calls fn while the calling thread is in the machine's namespace. Sockets that fn opens on this goroutine stay
// there.
func (h HostNet) do(fn func() error) error {
	runtime.LockOSThread()
	if err := unix.Setns(h.host, unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return fmt.Errorf("enter the machine's network: %w", err)
	}
	err := fn()
	if back := unix.Setns(h.own, unix.CLONE_NEWNET); back != nil {
		// The thread stays locked and ends with its goroutine: nothing else may run on it.
		return fmt.Errorf("leave the machine's network: %w", back)
	}
	runtime.UnlockOSThread()
	return err
}

// Dial connects from the machine's namespace. It resolves the name first, because the resolver may use other threads.
func (h HostNet) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips := []string{host}
	if _, err := netip.ParseAddr(host); err != nil {
		if ips, err = net.DefaultResolver.LookupHost(ctx, host); err != nil {
			return nil, err
		}
	}
	var conn net.Conn
	for _, ip := range ips {
		err = h.do(func() error {
			var dialer net.Dialer
			var err error
			conn, err = dialer.DialContext(ctx, network, net.JoinHostPort(ip, port))
			return err
		})
		if err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// Addrs lists the addresses of the machine.
func (h HostNet) Addrs() (addrs []net.Addr, err error) {
	err = h.do(func() error {
		addrs, err = net.InterfaceAddrs()
		return err
	})
	return addrs, err
}
