package state

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// AddressesMax is the maximum number of floating addresses, and that of DNS names.
const AddressesMax = 32

// Commands about floating addresses, and DNS names that follow the routers.
type (
	// PutFloating adds a floating address, or gives it another pool.
	PutFloating struct {
		Addr string
		Pool api.PoolName
	}
	// MoveFloating names the nodes of a floating address. Reason says why it has a new holder.
	MoveFloating struct {
		Addr                 string
		Holder, Deputy, From api.NodeID `json:",omitempty"`
		Reason               string     `json:",omitempty"`
	}
	// PutDNSName adds a name, or changes its settings. It keeps what is known of its records.
	PutDNSName struct{ Name api.DNSName }
	// NoteRecords stores what is known of the records of a name. A record is noted before the provider gets it, so
	// that the next leader knows it as the rack's own.
	NoteRecords struct {
		Name    string
		Records api.NameRecords
	}
	// RemoveAddress removes a floating address or a DNS name.
	RemoveAddress struct{ Address string }
	// ReportEdge stores what a node says about its router and the floating addresses.
	ReportEdge struct {
		Node   api.NodeID
		Report api.EdgeReport
	}
)

// Type names of the commands in the log.
func (PutFloating) Type() string   { return "put_floating" }
func (MoveFloating) Type() string  { return "move_floating" }
func (PutDNSName) Type() string    { return "put_dns_name" }
func (NoteRecords) Type() string   { return "note_records" }
func (RemoveAddress) Type() string { return "remove_address" }
func (ReportEdge) Type() string    { return "report_edge" }

// Floating returns a floating address.
func (v *View) Floating(addr string) (*api.FloatingAddress, bool) { return table.Get(v.floating, addr) }

// AllFloating iterates over the floating addresses.
func (v *View) AllFloating() iter.Seq[*api.FloatingAddress] { return table.Values(v.floating, "") }

// DNSName returns a name whose records follow the routers.
func (v *View) DNSName(name string) (*api.DNSName, bool) { return table.Get(v.dnsNames, name) }

// DNSNames iterates over the names whose records follow the routers.
func (v *View) DNSNames() iter.Seq[*api.DNSName] { return table.Values(v.dnsNames, "") }

// edgeTable adds the floating addresses and the draining nodes to a route table.
func (v *View) edgeTable(t *api.RouteTable) {
	if v.older().routesOmitEdge() {
		return
	}
	for f := range v.AllFloating() {
		t.Floating = append(t.Floating, *f)
	}
	t.Watched = table.Len(v.dnsNames) > 0
	for n := range v.Nodes() {
		if n.Draining || CutOff(n) {
			t.DrainingNodes = append(t.DrainingNodes, n.ID)
		}
	}
}

func (c *change) saveFloating(f api.FloatingAddress) {
	put(c, &c.floating, f.Addr, &f)
	c.changeTable()
}

func (cmd PutFloating) apply(c *change) *api.Error {
	if err := c.checkFloating(cmd.Addr); err != nil {
		return err
	}
	f := api.FloatingAddress{Addr: cmd.Addr, Added: c.at}
	if old, known := c.Floating(cmd.Addr); known {
		f = *old
	} else if table.Len(c.floating) >= AddressesMax {
		return tooManyAddresses("floating addresses")
	}
	if f.Pool == cmd.Pool {
		return nil
	}
	f.Pool = cmd.Pool
	c.saveFloating(f)
	c.event("address.set", "", f.Addr, fmt.Sprintf("floats between the nodes of pool %s", f.Pool))
	return nil
}

// checkFloating returns an error if an address cannot float.
func (c *change) checkFloating(text string) *api.Error {
	addr, err := netip.ParseAddr(text)
	if err != nil || !addr.IsGlobalUnicast() || addr.Is4In6() || addr.Zone() != "" || addr.String() != text {
		return api.Errorf(api.CodeInvalid,
			"%.80q cannot be a floating address; name a free address of the network that the nodes are in", text)
	}
	if network, err := netip.ParsePrefix(c.Rack().Network); err == nil && network.Contains(addr) {
		return api.Errorf(api.CodeInvalid,
			"%s is in %s, the network of processes; name a free address of the network that the nodes are in", addr, network)
	}
	for n := range c.Nodes() {
		if n.Addr == text {
			return api.Errorf(api.CodeConflict, "%s is the address of node %s; name one that no machine has", addr, n.Name)
		}
	}
	return nil
}

func tooManyAddresses(what string) *api.Error {
	return api.Errorf(api.CodeExhausted, "the rack has %d %s, the limit; remove one: slipway rack addresses remove ADDRESS",
		AddressesMax, what)
}

func (cmd MoveFloating) apply(c *change) *api.Error {
	old, ok := c.Floating(cmd.Addr)
	if !ok {
		return api.NotFound("floating address", cmd.Addr, nil)
	}
	f := *old
	f.Holder, f.Deputy, f.From = cmd.Holder, cmd.Deputy, cmd.From
	if from, ok := c.Node(f.From); !ok {
		f.From, f.FromMAC = "", ""
	} else if f.From != old.From {
		f.FromMAC = from.Edge.Of(f.Addr).MAC
	}
	if f.Holder != old.Holder {
		f.Term, f.Moved = c.Index(), c.at
		to := "no node"
		if n, ok := c.Node(f.Holder); ok {
			to = "node " + n.Name
		}
		c.event("address.moved", "", f.Addr, "to "+to+": "+cmd.Reason)
	}
	c.saveFloating(f)
	return nil
}

func (cmd PutDNSName) apply(c *change) *api.Error {
	name := cmd.Name
	if name.Name == "" || name.TTL <= 0 {
		return api.Errorf(api.CodeInvalid, "a DNS name needs a name and a TTL")
	}
	name.Version, name.NameRecords = c.Index(), api.NameRecords{}
	if old, known := c.DNSName(name.Name); known {
		name.NameRecords = old.NameRecords
	} else if table.Len(c.dnsNames) >= AddressesMax {
		return tooManyAddresses("DNS names")
	}
	put(c, &c.dnsNames, name.Name, &name)
	c.changeTable()
	c.event("address.set", "", name.Name, fmt.Sprintf("its records follow the routers of pool %s", name.Pool))
	return nil
}

func (cmd NoteRecords) apply(c *change) *api.Error {
	old, ok := c.DNSName(cmd.Name)
	if !ok {
		return api.NotFound("DNS name", cmd.Name, nil)
	}
	for _, r := range cmd.Records.Records {
		if slices.ContainsFunc(old.Records, func(o api.NodeRecord) bool { return o.Addr == r.Addr && o.State == r.State }) {
			continue
		}
		n, known := c.Node(r.Node)
		if r.State != api.RecordAdding {
			c.event("address."+string(r.State), "", old.Name, "the record for "+r.Addr)
		} else if !known || n.Draining { // its drain may count as finished already
			return api.Errorf(api.CodeConflict, "node %s leaves, so it gets no record", r.Node)
		}
	}
	name := *old
	name.NameRecords = cmd.Records
	name.Problem = cutMessage(name.Problem)
	name.Adopt = name.Adopt && (name.Synced != name.Version || name.Problem != "")
	if name.Problem != "" && old.Problem == "" {
		c.event("address.problem", "", name.Name, name.Problem)
	}
	put(c, &c.dnsNames, name.Name, &name)
	c.changes.MarkRoutes("")
	return nil
}

func (cmd RemoveAddress) apply(c *change) *api.Error {
	if _, ok := c.DNSName(cmd.Address); ok {
		drop(c, &c.dnsNames, cmd.Address)
		c.event("address.deleted", "", cmd.Address, "its records stay as they are")
	} else if _, ok := c.Floating(cmd.Address); ok {
		drop(c, &c.floating, cmd.Address)
		for _, n := range slices.Collect(c.Nodes()) {
			c.saveEdge(*n, n.Edge)
		}
		c.event("address.deleted", "", cmd.Address, "no node has it any more")
	} else {
		known := append(table.Keys(c.floating), table.Keys(c.dnsNames)...)
		return api.NotFoundSee("address", cmd.Address, known, "slipway rack addresses")
	}
	c.changeTable()
	return nil
}

func (cmd ReportEdge) apply(c *change) *api.Error {
	n, err := c.node(cmd.Node)
	if err != nil {
		return err
	}
	for _, r := range c.KnownEdge(cmd.Report).Floating {
		if r.State == api.FloatingTaken && n.Edge.Of(r.Addr).State != r.State {
			c.event("address.problem", "", r.Addr, "node "+n.Name+": "+r.Problem)
		}
	}
	c.saveEdge(n, cmd.Report)
	return nil
}

// KnownEdge returns a report as it is stored: each floating address of the rack at most once, and no others.
func (v *View) KnownEdge(r api.EdgeReport) api.EdgeReport {
	known := api.EdgeReport{RouterProblem: cutMessage(r.RouterProblem)}
	for f := range v.AllFloating() {
		if one := r.Of(f.Addr); one.State != "" {
			one.Problem = cutMessage(one.Problem)
			known.Floating = append(known.Floating, one)
		}
	}
	return known
}

func (c *change) saveEdge(n api.Node, r api.EdgeReport) {
	if r = c.KnownEdge(r); !r.Equal(n.Edge) {
		n.Edge = r
		c.saveNode(n)
	}
}
