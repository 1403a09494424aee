package firewall

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/containernetworking/plugins/pkg/ns"
	"golang.org/x/sys/unix"
)

// TestForwarding reports whether another firewall drops the packets between processes. It sends a packet from a process
// through the gateway back to the same process, which passes the forward chains like a call to a database. Without a
// process, it cannot tell.
func (f *Firewall) TestForwarding() (tested, blocked bool) {
	p, ok := f.anyProcess()
	if !ok {
		return false, false
	}
	bridge, err := net.InterfaceByName(f.cfg.Bridge)
	if err != nil {
		return false, false
	}
	err = ns.WithNetNSPath(p.NetNS, func(ns.NetNS) error { return roundTrip(p.Addr, bridge.HardwareAddr) })
	blocked = errors.Is(err, os.ErrDeadlineExceeded)
	return err == nil || blocked, blocked
}

// roundTrip sends a test packet to the gateway, and waits for it to return. It uses a packet socket, because the kernel
// would deliver an ordinary packet for its own address over the loopback interface.
func roundTrip(own netip.Addr, gateway net.HardwareAddr) error {
	link, err := net.InterfaceByName("eth0")
	if err != nil {
		return err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	socket := os.NewFile(uintptr(fd), "probe")
	defer socket.Close()
	ipv4 := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))
	to := &unix.SockaddrLinklayer{Protocol: ipv4, Ifindex: link.Index, Halen: uint8(len(gateway))}
	copy(to.Addr[:], gateway)
	payload := []byte(rand.Text())
	err = errors.Join(onlyProbes(fd), unix.Bind(fd, to), socket.SetReadDeadline(time.Now().Add(answerMax)))
	if err != nil {
		return err
	}
	if err := unix.Sendto(fd, probePacket(own, payload), 0, to); err != nil {
		return err
	}
	for received := make([]byte, 128); ; {
		n, err := socket.Read(received)
		if err != nil || bytes.Contains(received[:n], payload) {
			return err
		}
	}
}

// onlyProbes keeps the app's traffic out of a socket, where it could crowd out the test packet.
func onlyProbes(fd int) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 12}, // the source address
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: 16}, // must equal the destination
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_X, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 128},
		{Code: unix.BPF_RET | unix.BPF_K},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &program)
}

// probePacket returns a UDP packet from an address to the discard port of the same address. Nothing replies, so
// firewalls treat each one as a new connection.
func probePacket(addr netip.Addr, payload []byte) []byte {
	const headerSize, udpSize, ttl, discard = 20, 8, 64, 9
	udp := append([]byte{0xff, 0xff, 0, discard, 0, byte(udpSize + len(payload)), 0, 0}, payload...)
	header := slices.Concat([]byte{0x45, 0, 0, byte(headerSize + len(udp)), 0, 0, 0, 0, ttl, unix.IPPROTO_UDP, 0, 0},
		addr.AsSlice(), addr.AsSlice())
	sum := 0
	for word := range slices.Chunk(header, 2) {
		sum += int(binary.BigEndian.Uint16(word))
	}
	for sum > 0xffff {
		sum = sum&0xffff + sum>>16
	}
	binary.BigEndian.PutUint16(header[10:], ^uint16(sum))
	return append(header, udp...)
}
