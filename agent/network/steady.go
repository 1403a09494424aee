package network

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/containernetworking/plugins/pkg/ns"
	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// Translation is what the network namespace of a process does to the addresses that it calls.
type Translation struct {
	// Steady has the process to which each steady address leads. Calls are refused if that is the zero value.
	Steady map[netip.Addr]netip.Addr
	// Resolver lets the node's DNS answer at dockerResolver too.
	Resolver bool
}

// Equal reports whether two translations do the same.
func (t Translation) Equal(o Translation) bool {
	return t.Resolver == o.Resolver && maps.Equal(t.Steady, o.Steady)
}

// dockerResolver is where Docker has its DNS. Settings of nginx and HAProxy name it.
var dockerResolver = []byte{127, 0, 0, 11}

// Translate replaces the translation of a process. Connections that are open keep their other end. The node and its
// firewall see only real addresses. first means that the process has called nobody yet.
func (n *Network) Translate(id api.ProcessID, t Translation, first bool) error {
	inside, err := ns.GetNS(filepath.Join(n.namespaces(), string(id)))
	if err != nil {
		return fmt.Errorf("network of process %s: %w", id, err)
	}
	defer inside.Close()
	conn, err := nftables.New(nftables.WithNetNSFd(int(inside.Fd())), nftables.AsLasting())
	if err != nil {
		return fmt.Errorf("open a socket for nftables: %w", err)
	}
	err = errors.Join(n.writeTranslation(conn, t), conn.Flush())
	go conn.CloseLasting() //nolint:errcheck // nothing is pending, and it waits for all processors
	if err != nil {
		return fmt.Errorf("rules in the network of process %s: %w", id, err)
	}
	return inside.Do(func(ns.NetNS) error {
		if t.Resolver { // a query for it begins with a loopback address as its source
			err = os.WriteFile("/proc/sys/net/ipv4/conf/eth0/route_localnet", []byte("1"), 0o644)
		}
		if first {
			return err
		}
		return errors.Join(err, deleteFlows(staleFlows(t.Steady)))
	})
}

// writeTranslation adds one transaction to a connection. nft would list its table like this:
//
//	chain targets   { nat output:        dnat to ip daddr map @targets; ip daddr 127.0.0.11 dnat to GATEWAY }
//	chain refusals  { filter output:     ip daddr @steady reject }
//	chain sources   { nat postrouting:   ip saddr 127.0.0.0/8 ip daddr GATEWAY masquerade }
//	chain loopback  { filter prerouting: iif != lo ip daddr 127.0.0.0/8 drop }
func (n *Network) writeTranslation(conn *nftables.Conn, t Translation) error {
	table := conn.AddTable(&nftables.Table{Name: "slipway", Family: nftables.TableFamilyIPv4})
	conn.FlushTable(table)
	steady := &nftables.Set{Table: table, Name: "steady", KeyType: nftables.TypeIPAddr}
	targets := &nftables.Set{Table: table, Name: "targets", KeyType: nftables.TypeIPAddr, IsMap: true,
		DataType: nftables.TypeIPAddr}
	elements := map[*nftables.Set][]nftables.SetElement{}
	for from, to := range t.Steady {
		elements[steady] = append(elements[steady], nftables.SetElement{Key: from.AsSlice()})
		if to.IsValid() {
			elements[targets] = append(elements[targets], nftables.SetElement{Key: from.AsSlice(), Val: to.AsSlice()})
		}
	}
	for _, set := range []*nftables.Set{steady, targets} {
		if err := conn.AddSet(set, nil); err != nil {
			return err
		}
		conn.FlushSet(set)
		if len(elements[set]) > 0 {
			if err := conn.SetAddElements(set, elements[set]); err != nil {
				return err
			}
		}
	}
	add := func(c nftables.Chain, rule ...expr.Any) {
		c.Table = table
		conn.AddRule(&nftables.Rule{Table: table, Chain: conn.AddChain(&c), Exprs: rule})
	}
	dnat := &expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4, RegAddrMin: 1}
	add(chainTargets, header(destination, 4),
		&expr.Lookup{SourceRegister: 1, DestRegister: 1, IsDestRegSet: true, SetName: targets.Name, SetID: targets.ID}, dnat)
	add(chainRefusals, header(destination, 4), &expr.Lookup{SourceRegister: 1, SetName: steady.Name, SetID: steady.ID},
		&expr.Reject{Type: unix.NFT_REJECT_ICMP_UNREACH, Code: portUnreachable})
	if gateway := n.Gateway().AsSlice(); t.Resolver {
		add(chainTargets, header(destination, 4), is(dockerResolver...), &expr.Immediate{Register: 1, Data: gateway}, dnat)
		add(chainSources, header(source, 1), is(127), header(destination, 4), is(gateway...), &expr.Masq{})
		add(chainLoopback, &expr.Meta{Key: expr.MetaKeyIIFNAME, Register: 1}, is([]byte("eth0")...),
			header(destination, 1), is(127), &expr.Verdict{Kind: expr.VerdictDrop})
	}
	return nil
}

// The chains of a translation.
var (
	chainTargets = nftables.Chain{Name: "targets", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookOutput,
		Priority: nftables.ChainPriorityNATDest}
	chainRefusals = nftables.Chain{Name: "refusals", Type: nftables.ChainTypeFilter, Hooknum: nftables.ChainHookOutput,
		Priority: nftables.ChainPriorityFilter}
	chainSources = nftables.Chain{Name: "sources", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookPostrouting,
		Priority: nftables.ChainPriorityNATSource}
	chainLoopback = nftables.Chain{Name: "loopback", Type: nftables.ChainTypeFilter,
		Hooknum: nftables.ChainHookPrerouting, Priority: nftables.ChainPriorityRaw}
)

// The offsets of the addresses in the header of IPv4, and a code of ICMP.
const source, destination, portUnreachable = 12, 16, 3

// header loads bytes of the header of a packet.
func header(offset, length uint32) expr.Any {
	return &expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: offset, Len: length}
}

// is goes on if what was loaded begins with some bytes.
func is(data ...byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpEq, Register: 1, Data: data} }

// staleFlows matches the conntrack entries of UDP to a steady address that leads elsewhere now. A client that keeps
// sending would stay with the old process.
type staleFlows map[netip.Addr]netip.Addr

// MatchConntrackFlow implements netlink.CustomConntrackFilter.
func (s staleFlows) MatchConntrackFlow(flow *netlink.ConntrackFlow) bool {
	to, steady := s[addrOf(flow.Forward.DstIP)]
	return steady && flow.Forward.Protocol == unix.IPPROTO_UDP && addrOf(flow.Reverse.SrcIP) != to
}
