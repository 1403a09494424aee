package network

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"strconv"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
	"golang.zx2c4.com/wireguard/wgctrl"
	"golang.zx2c4.com/wireguard/wgctrl/wgtypes"

	"slipway/api"
)

const (
	// tunnelOverhead is what wg-quick leaves, in bytes. WireGuard over IPv4 needs 60; the rest fits lines with PPPoE.
	tunnelOverhead, tunnelHeaders = 80, 60
	// startMax is how long one attempt waits for the process, and controlMax how long that may take for an answer.
	startMax, controlMax = time.Second, 20 * time.Second
	// socketDir is where wireguard-go has its control sockets.
	socketDir = "/var/run/wireguard/"
)

// WireGuard configures the node's end of the encrypted network.
type WireGuard struct {
	// KeyFile has the private key, and is created if it is missing. With "", the node cannot encrypt.
	KeyFile string
	// Addr is where other nodes reach this one. The node listens on its port. The defaults are Config.Underlay and
	// api.WireGuardPort.
	Addr netip.AddrPort
	// Process is used if the kernel has no WireGuard.
	Process Process
}

// Process runs wireguard.Serve so that it outlives the agent.
type Process interface {
	// Start starts it for a device, unless it runs.
	Start(device string) error
	Stop() error
}

// ParseWireGuardAddr parses IP:PORT or :PORT. "" gives the zero value.
func ParseWireGuardAddr(text string) (netip.AddrPort, error) {
	if text == "" {
		return netip.AddrPort{}, nil
	}
	host, number, _ := net.SplitHostPort(text) // after an error, the number is ""
	port, err := strconv.ParseUint(number, 10, 16)
	addr, _ := netip.ParseAddr(host) // checked below
	if err != nil || port == 0 || host != "" && (!addr.Is4() || addr.IsUnspecified()) {
		return netip.AddrPort{}, api.Errorf(api.CodeInvalid, "--wireguard-addr %q is no IPv4 address with a port; "+
			"write it like 192.0.2.7:%d, or like :%[2]d for the address of the node", text, api.WireGuardPort)
	}
	return netip.AddrPortFrom(addr, uint16(port)), nil
}

// KernelHasWireGuard reports whether the kernel can encrypt. The question loads its module.
func KernelHasWireGuard() bool {
	_, err := netlink.GenlFamilyGet(unix.WG_GENL_NAME)
	return err == nil
}

// openTunnel creates the device and its process if they are missing, and reads its peers. After an error, it has none.
func (n *Network) openTunnel() (*wgtypes.Device, error) {
	t, none := &n.tunnel, &wgtypes.Device{}
	if err := n.ensureTunnel(); err != nil {
		return none, err
	}
	device, err := n.readTunnel()
	if err != nil && !t.kernel {
		if err := n.cfg.WireGuard.Process.Start(t.name); err != nil {
			return none, err
		}
		for end := time.Now().Add(startMax); err != nil && time.Now().Before(end); device, err = n.readTunnel() {
			time.Sleep(startMax / 50) // nothing tells when its socket is there
		}
		if err != nil {
			err = fmt.Errorf("wireguard-go has not started yet; if that stays so, see wireguard.log in the data directory: %w", err)
		}
	}
	if err != nil {
		return none, err
	}
	return device, nil
}

// ensureTunnel creates the device, or changes what differs in the existing one.
func (n *Network) ensureTunnel() error {
	t := &n.tunnel
	link, err := netlink.LinkByName(t.name)
	if errors.As(err, new(netlink.LinkNotFoundError)) {
		t.index = 0
		if err = n.createTunnel(); err == nil {
			link, err = netlink.LinkByName(t.name)
		}
	}
	if err != nil {
		return fmt.Errorf("device %s: %w", t.name, err)
	}
	// The address and the loose reverse-path filter have the same reason as on the overlay.
	err = errors.Join(setMTU(link, n.mtu, netlink.LinkSetMTU), noIPv6(t.name),
		setAddress(link, ipNet(n.cfg.Subnet.Addr(), 32)),
		os.WriteFile("/proc/sys/net/ipv4/conf/"+t.name+"/rp_filter", []byte("2"), 0o644), netlink.LinkSetUp(link))
	if err != nil {
		return fmt.Errorf("device %s: %w", t.name, err)
	}
	t.index, t.kernel = link.Attrs().Index, link.Type() == "wireguard"
	return nil
}

// createTunnel creates the node's device, after it has ended what belonged to an earlier one.
func (n *Network) createTunnel() error {
	if n.tunnel.key == (wgtypes.Key{}) {
		return errors.New("this node has no key")
	}
	if err := n.closeTunnel(); err != nil {
		return err
	}
	return AddTunnel(n.tunnel.name)
}

// AddTunnel creates a WireGuard device of the kernel, or else a TUN device. That one is persistent, so that its routes
// stay while its process is away.
func AddTunnel(name string) error {
	attrs := netlink.NewLinkAttrs()
	attrs.Name = name
	if err := netlink.LinkAdd(&netlink.Wireguard{LinkAttrs: attrs}); !errors.Is(err, unix.EOPNOTSUPP) {
		return err
	}
	err := netlink.LinkAdd(&netlink.Tuntap{LinkAttrs: attrs, Mode: netlink.TUNTAP_MODE_TUN,
		Flags: netlink.TUNTAP_NO_PI | netlink.TUNTAP_VNET_HDR})
	if err != nil {
		return fmt.Errorf("the kernel has neither WireGuard nor TUN; load one of the modules wireguard and tun: %w", err)
	}
	return nil
}

func (n *Network) readTunnel() (*wgtypes.Device, error) {
	name := n.tunnel.name
	return n.control(func(c *wgctrl.Client) (*wgtypes.Device, error) { return c.Device(name) })
}

func (n *Network) configureTunnel(changes wgtypes.Config) error {
	if changes.PrivateKey == nil && changes.ListenPort == nil && len(changes.Peers) == 0 {
		return nil
	}
	name := n.tunnel.name
	_, err := n.control(func(c *wgctrl.Client) (*wgtypes.Device, error) { return nil, c.ConfigureDevice(name, changes) })
	if err == nil {
		return nil
	}
	if changes.ListenPort != nil && udpPortInUse(*changes.ListenPort) {
		return fmt.Errorf("UDP port %d is in use; stop what listens there, or start the agent with another: "+
			"--wireguard-addr :PORT", *changes.ListenPort)
	}
	return fmt.Errorf("configure device %s: %w", name, err)
}

// udpPortInUse tries a port, because the errors of wireguard-go arrive only as text.
func udpPortInUse(port int) bool {
	c, err := net.ListenUDP("udp", &net.UDPAddr{Port: port})
	if err == nil {
		c.Close()
	}
	return errors.Is(err, unix.EADDRINUSE)
}

// control talks to the device. The library would wait for ever for a process that hangs, so this stops it; the next
// attempt starts another.
func (n *Network) control(call func(*wgctrl.Client) (*wgtypes.Device, error)) (_ *wgtypes.Device, err error) {
	t := &n.tunnel
	if t.client == nil {
		if t.client, err = wgctrl.New(); err != nil {
			return nil, err
		}
	}
	if t.kernel {
		return call(t.client)
	}
	type answer struct {
		device *wgtypes.Device
		err    error
	}
	answered, client := make(chan answer, 1), t.client
	go func() {
		device, err := call(client)
		answered <- answer{device, err}
	}()
	select {
	case a := <-answered:
		return a.device, a.err
	case <-time.After(controlMax):
		return nil, errors.Join(errors.New("wireguard-go hangs"), n.cfg.WireGuard.Process.Stop())
	}
}

// dropTunnel removes the device and its process, if there is one.
func (n *Network) dropTunnel() error {
	link, missing := netlink.LinkByName(n.tunnel.name)
	if missing != nil && n.tunnel.client == nil {
		return nil
	}
	err := n.closeTunnel()
	n.tunnel.index = 0
	if missing == nil {
		err = errors.Join(err, netlink.LinkDel(link))
	}
	if err != nil {
		return fmt.Errorf("remove device %s: %w", n.tunnel.name, err)
	}
	return nil
}

// closeTunnel ends what belongs to a device that goes.
func (n *Network) closeTunnel() (err error) {
	t := &n.tunnel
	if t.client != nil {
		err, t.client = t.client.Close(), nil
	}
	if p := n.cfg.WireGuard.Process; p != nil {
		err = errors.Join(err, p.Stop())
	}
	if left := os.Remove(socketDir + t.name + ".sock"); !errors.Is(left, fs.ErrNotExist) { // of one that was killed
		err = errors.Join(err, left)
	}
	return err
}
