package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/containernetworking/plugins/pkg/ns"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Reset ends the TCP connections of all processes of the node to some addresses. Their calls fail with ECONNABORTED. It
// needs a kernel with CONFIG_INET_DIAG_DESTROY, as `ss --kill` does.
func (n *Network) Reset(peers []netip.AddrPort) error {
	all, err := os.ReadDir(n.namespaces())
	if err != nil {
		return fmt.Errorf("list the networks of processes: %w", err)
	}
	for _, e := range all {
		inside, gone := ns.GetNS(filepath.Join(n.namespaces(), e.Name()))
		if gone != nil {
			continue // its process is being created or removed
		}
		err = errors.Join(err, inside.Do(func(ns.NetNS) error {
			gone := connectionsTo(peers)
			return errors.Join(resetSockets(unix.AF_INET, gone), resetSockets(unix.AF_INET6, gone))
		}), inside.Close())
	}
	return err
}

// connectionsTo returns a function that reports whether a socket leads to one of some addresses, in the network
// namespace of the thread. It may do so through a steady address, which leads to another process for new sockets.
func connectionsTo(peers []netip.AddrPort) func(socketRequest) bool {
	type ends struct {
		port uint16
		peer netip.AddrPort
	}
	translated := sync.OnceValue(func() map[ends]bool {
		all := map[ends]bool{}
		flows, _ := netlink.ConntrackTableList(netlink.ConntrackTable, unix.AF_INET) // none without a translation
		for _, f := range flows {
			if slices.Contains(peers, netip.AddrPortFrom(addrOf(f.Reverse.SrcIP), f.Reverse.SrcPort)) {
				all[ends{f.Forward.SrcPort, netip.AddrPortFrom(addrOf(f.Forward.DstIP), f.Forward.DstPort)}] = true
			}
		}
		return all
	})
	return func(s socketRequest) bool {
		samePort := func(p netip.AddrPort) bool { return p.Port() == s.peer().Port() }
		return slices.Contains(peers, s.peer()) ||
			slices.ContainsFunc(peers, samePort) && translated()[ends{binary.BigEndian.Uint16(s.id[:2]), s.peer()}]
	}
}

// socketRequest is struct inet_diag_req_v2 of sock_diag(7), for TCP sockets in every state.
type socketRequest struct {
	family uint8
	id     [socketIDSize]byte
}

// socketIDSize is the size of struct inet_diag_sockid. In an answer, it comes after four bytes.
const socketIDSize = 48

// Len implements nl.NetlinkRequestData.
func (r socketRequest) Len() int { return 8 + socketIDSize }

// Serialize implements nl.NetlinkRequestData.
func (r socketRequest) Serialize() []byte {
	return append([]byte{r.family, unix.IPPROTO_TCP, 0, 0, 0xff, 0xff, 0xff, 0xff}, r.id[:]...)
}

// peer returns the other end of the socket. Java and others reach IPv4 addresses from sockets for IPv6.
func (r socketRequest) peer() netip.AddrPort {
	addr := netip.AddrFrom4([4]byte(r.id[20:24]))
	if r.family == unix.AF_INET6 {
		addr = netip.AddrFrom16([16]byte(r.id[20:36])).Unmap()
	}
	return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(r.id[2:4]))
}

// resetSockets ends some connections, in the network namespace of the thread.
func resetSockets(family uint8, gone func(socketRequest) bool) error {
	list := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
	list.AddData(socketRequest{family: family})
	sockets, err := list.Execute(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY)
	for _, socket := range sockets {
		if len(socket) < 4+socketIDSize {
			continue
		}
		one := socketRequest{family, [socketIDSize]byte(socket[4:])}
		if !gone(one) {
			continue
		}
		destroy := nl.NewNetlinkRequest(nl.SOCK_DESTROY, unix.NLM_F_ACK)
		destroy.AddData(one)
		if _, failed := destroy.Execute(unix.NETLINK_INET_DIAG, 0); !errors.Is(failed, unix.ENOENT) {
			err = errors.Join(err, failed)
		}
	}
	return err
}
