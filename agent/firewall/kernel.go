package firewall

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"slipway/internal/isolation"
)

// changeMax is how many elements fit one message to the kernel. For more, the tables are replaced.
const changeMax = 1000

// kernel is the two nft tables of a node.
type kernel struct {
	bridge string
	conn   *nftables.Conn // nil until the tables are written, and after an error
	stamp  element
}

// tableOf returns the name of the tables for a bridge.
func tableOf(bridge string) string { return "slipway_" + strings.TrimPrefix(bridge, "slw") + "_allow" }

func (k *kernel) set(name string) *nftables.Set {
	table := &nftables.Table{Name: tableOf(k.bridge), Family: nftables.TableFamilyIPv4}
	if name == setPorts || name == setSources || name == mapSenders || name == setHears {
		table.Family = nftables.TableFamilyBridge
	}
	return &nftables.Set{Table: table, Name: name}
}

// LoadBridgeFilter loads the kernel module with which rules can apply between the ports of a bridge.
func LoadBridgeFilter(ctx context.Context) error {
	const settings = "/proc/sys/net/bridge"
	if _, err := os.Stat(settings); err == nil {
		return nil
	}
	out, _ := exec.CommandContext(ctx, "modprobe", "br_netfilter").CombinedOutput() // the next line tells
	if _, err := os.Stat(settings); err != nil {
		return fmt.Errorf("its kernel lacks the module br_netfilter %s", bytes.TrimSpace(out))
	}
	// The module's default would send the other bridges of the machine through its firewall from now on.
	for _, family := range []string{"iptables", "ip6tables", "arptables"} {
		if err := os.WriteFile(settings+"/bridge-nf-call-"+family, []byte("0"), 0); err != nil {
			return fmt.Errorf("leave other bridges unfiltered: %w", err)
		}
	}
	return nil
}

// prepare makes packets between the ports of the bridge pass the rules, whatever the machine does for other bridges.
// Its error says what the kernel lacks.
func (k *kernel) prepare(ctx context.Context, t *isolation.Table) error {
	if err := LoadBridgeFilter(ctx); err != nil {
		return err
	}
	link, err := netlink.LinkByName(k.bridge)
	if err != nil {
		return fmt.Errorf("bridge %s: %w", k.bridge, err)
	}
	ask, head := nl.NewNetlinkRequest(unix.RTM_NEWLINK, unix.NLM_F_ACK), nl.NewIfInfomsg(unix.AF_UNSPEC)
	head.Index = int32(link.Attrs().Index)
	info := nl.NewRtAttr(unix.IFLA_LINKINFO, nil)
	info.AddRtAttr(nl.IFLA_INFO_KIND, nl.NonZeroTerminated("bridge"))
	info.AddRtAttr(nl.IFLA_INFO_DATA, nil).AddRtAttr(unix.IFLA_BR_NF_CALL_IPTABLES, []byte{1})
	ask.AddData(head)
	ask.AddData(info)
	if _, err := ask.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return fmt.Errorf("filter packets on bridge %s: %w", k.bridge, err)
	}
	fullest := isolation.Table{Policy: isolation.Policy{ByDefault: true}, Network: t.Network, SubnetBits: t.SubnetBits}
	return nft(ctx, script(tableOf(k.bridge), k.bridge, &fullest), "--check")
}

// replace writes both tables anew. What the kernel has counted is lost.
func (k *kernel) replace(ctx context.Context, t *isolation.Table, all []element) (err error) {
	k.close()
	k.stamp = element{set: setStamp, number: rand.Uint32()}
	var b strings.Builder
	b.WriteString(script(tableOf(k.bridge), k.bridge, t))
	sets := bySet(append(all, k.stamp))
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		family := "ip"
		if k.set(name).Table.Family == nftables.TableFamilyBridge {
			family = "bridge"
		}
		fmt.Fprintf(&b, "add element %s %s %s {\n", family, tableOf(k.bridge), name)
		for _, e := range sets[name] {
			b.WriteString(e.String() + ",\n")
		}
		b.WriteString("}\n")
	}
	if err := nft(ctx, b.String()); err != nil {
		return err
	}
	return k.open()
}

// change removes and adds elements, in one transaction.
func (k *kernel) change(remove, add []element) (err error) {
	next := element{set: setStamp, number: k.stamp.number + 1}
	for name, elements := range bySet(append(remove, k.stamp)) {
		keys := binaries(elements)
		for i := range keys {
			keys[i].Val = nil
		}
		err = errors.Join(err, k.conn.SetDeleteElements(k.set(name), keys))
	}
	for name, elements := range bySet(append(add, next)) {
		err = errors.Join(err, k.conn.SetAddElements(k.set(name), binaries(elements)))
	}
	if err == nil {
		err = k.conn.Flush()
	}
	k.stamp = next
	if err != nil {
		k.close()
	}
	return err
}

func bySet(all []element) map[string][]element {
	sets := map[string][]element{}
	for _, e := range all {
		sets[e.set] = append(sets[e.set], e)
	}
	return sets
}

func binaries(all []element) (out []nftables.SetElement) {
	for _, e := range all {
		out = append(out, e.binary())
	}
	return out
}

// intact reports whether the tables are those that were written last, and have their rules.
func (k *kernel) intact() bool {
	if k.conn == nil {
		return false
	}
	stamps, err := k.conn.GetSetElements(k.set(setStamp))
	if err != nil || len(stamps) != 1 || !bytes.Equal(stamps[0].Key, k.stamp.binary().Key) {
		return false
	}
	for set, chain := range map[string]string{setStamp: "forward", setPorts: "sources"} {
		if rules, err := k.conn.GetRules(k.set(set).Table, &nftables.Chain{Name: chain}); err != nil || len(rules) == 0 {
			return false
		}
	}
	return true
}

// flow is the two ends of connections.
type flow struct {
	From netip.Addr `json:"from"`
	To   netip.Addr `json:"to"`
	// Refused tells the two sets apart.
	Refused bool `json:"refused,omitempty"`
}

// counts returns what the kernel has counted; nothing if it has no table.
func (k *kernel) counts() map[flow]uint64 {
	conn := k.conn
	if conn == nil {
		conn = &nftables.Conn{} // it opens a socket for each question
	}
	counts := map[flow]uint64{}
	for _, name := range []string{setPassed, setRefused} {
		elements, _ := conn.GetSetElements(k.set(name)) // intact notices that it is gone
		for _, e := range elements {
			if len(e.Key) == 8 && e.Counter != nil {
				from, to := netip.AddrFrom4([4]byte(e.Key[:4])), netip.AddrFrom4([4]byte(e.Key[4:]))
				counts[flow{from, to, name == setRefused}] = e.Counter.Packets
			}
		}
	}
	return counts
}

// open opens a socket that stays, because closing one after a change waits for all processors.
func (k *kernel) open() (err error) {
	if k.conn, err = nftables.New(nftables.AsLasting()); err != nil {
		return fmt.Errorf("open a socket for nftables: %w", err)
	}
	return nil
}

func (k *kernel) close() {
	if k.conn != nil {
		_ = k.conn.CloseLasting() // nothing is pending
		k.conn = nil
	}
}

// Remove removes the tables for a bridge.
func Remove(ctx context.Context, bridge string) error {
	var failed error
	for _, family := range []string{"ip", "bridge"} {
		table := family + " " + tableOf(bridge)
		if exec.CommandContext(ctx, "nft", "--terse", "list table "+table).Run() == nil {
			failed = errors.Join(failed, nft(ctx, "delete table "+table+"\n"))
		}
	}
	return failed
}

// nft runs a script, which is one transaction.
func nft(ctx context.Context, script string, flags ...string) error {
	cmd := exec.CommandContext(ctx, "nft", append(flags, "-f", "-")...)
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		first, _, _ := bytes.Cut(bytes.TrimSpace(out), []byte("\n"))
		return fmt.Errorf("nft: %w: %s", err, first)
	}
	return nil
}
