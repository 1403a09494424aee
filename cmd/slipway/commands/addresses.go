package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

const (
	// addressMax is how long the command waits for a new address to work, and addressEvery how often it asks.
	addressMax, addressEvery = 2 * time.Minute, 200 * time.Millisecond
	// hearingPolls is how often it asks whether a second node hears the one that has a floating address.
	hearingPolls = 50
)

func (s CLI) addressesCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "addresses", Short: "Manage floating IP addresses and DNS failover", Run: s.OnRack(s.listAddresses),
		Long: "List the addresses that keep working when a node fails. There are two kinds. A\n" +
			"floating IP address moves between nodes on the same Ethernet network. For a DNS\n" +
			"name, the rack keeps the A and AAAA records pointing to the nodes whose routers\n" +
			"are healthy.",
		Example: "  slipway rack addresses add 192.0.2.50\n  slipway rack addresses add '*.apps.example.com'\n" +
			"  slipway rack addresses",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List floating addresses and DNS names", Run: s.OnRack(s.listAddresses),
			Long:    "List the floating addresses and DNS names, and the nodes that they point to.",
			Example: "  slipway rack addresses list --json",
		}),
		s.addAddressCommand(),
		s.removeAddressCommand(),
	)
	return c
}

func (s CLI) addAddressCommand() *cobra.Command {
	var o client.AddressOptions
	c := s.NewCommand(shell.Command{
		Use: "add IP|NAME", Short: "Add or change a floating address or a DNS name", Args: shell.Between(1, 1),
		Long: "Add an address that keeps working when a node fails. The command exits once a\n" +
			"node holds the IP address, or the DNS provider has the records.\n\n" +
			"An IPv4 or IPv6 address floats between the nodes of a pool. It must be an\n" +
			"unused address on their Ethernet network, and is refused if another machine\n" +
			"responds to it.\n\n" +
			"For a host name, the rack maintains an A or AAAA record for each healthy router\n" +
			"in the pool, using the provider from `slipway rack certs dns`. A node's address\n" +
			"comes from its public-ipv4 and public-ipv6 labels, or else is its address in\n" +
			"the rack. The rack never removes the last record, or a record that it did not\n" +
			"add or adopt.",
		Example: "  slipway rack addresses add 192.0.2.50\n  slipway rack addresses add 2001:db8::50 --pool front\n" +
			"  slipway rack addresses add '*.apps.example.com' --adopt",
		Check: func(context.Context, []string) error {
			if o.TTL%time.Second != 0 {
				return shell.Usage("--ttl must be whole seconds, such as 60s")
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.addAddress(ctx, c, c.Args[0], o) }),
	})
	c.Flags().StringVar((*string)(&o.Pool), "pool", "", "pool whose nodes receive the traffic (default \"default\")")
	shell.DurationVar(c.Flags(), &o.TTL, "ttl", 0, "how long resolvers may cache a name's records (default 1m)")
	c.Flags().BoolVar(&o.Adopt, "adopt", false, "take over the name's existing records that point to nodes in the pool")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

// findAddress returns the part of the edge that is about one floating address or DNS name.
func findAddress(ctx context.Context, rack *client.Client, address string) (api.Edge, error) {
	if addr, err := netip.ParseAddr(address); err == nil {
		address = addr.Unmap().String()
	}
	address = strings.ToLower(strings.TrimSuffix(address, "."))
	e, err := rack.Edge(ctx)
	e.Floating = slices.DeleteFunc(e.Floating, func(f api.FloatingStatus) bool { return f.Addr != address })
	e.Names = slices.DeleteFunc(e.Names, func(n api.DNSName) bool { return n.Name != address })
	return e, err
}

func (s CLI) addAddress(ctx context.Context, c shell.Call, address string, o client.AddressOptions) error {
	before, err := findAddress(ctx, c.Rack, address)
	if err != nil {
		return err
	}
	var now api.Edge
	err = s.Step("Adding "+shell.OneLine(address), func() (string, error) {
		if err := c.Rack.PutAddress(ctx, address, o); err != nil {
			return "", err
		}
		if now, err = s.awaitAddress(ctx, c.Rack, address); err != nil {
			return "", err
		}
		return "", refuseAddress(ctx, c.Rack, now, len(before.Floating) == 0)
	})
	if err != nil {
		return err
	}
	return s.printAddresses(ctx, c.Rack, now)
}

// awaitAddress waits until an address works, or has a problem.
func (s CLI) awaitAddress(ctx context.Context, rack *client.Client, address string) (e api.Edge, err error) {
	end, unheard := s.Now().Add(addressMax), 0
	work := rackWork("address setup", "rack addresses")
	err = s.Await(ctx, work, addressEvery, func() (_ bool, err error) {
		e, err = findAddress(ctx, rack, address)
		switch {
		case err != nil:
			return false, err
		case len(e.Floating) > 0 && e.Floating[0].State == api.FloatingHeld && e.Floating[0].Problem != "" &&
			unheard < hearingPolls:
			unheard++
		case len(e.Floating) > 0 && e.Floating[0].State != api.FloatingReady,
			len(e.Names) > 0 && e.Names[0].Synced == e.Names[0].Version:
			return true, nil
		case len(e.Floating)+len(e.Names) == 0:
			return true, api.Errorf(api.CodeConflict, "somebody has removed %s meanwhile", address)
		case s.Now().After(end):
			return true, api.Errorf(api.CodeUnavailable, "%s does not work yet; the rack keeps trying: slipway rack addresses",
				address)
		}
		return false, nil
	})
	return e, err
}

// refuseAddress returns the problem of an address. A floating address that is new is removed again, or the rack would
// take it as soon as its owner is away for a moment.
func refuseAddress(ctx context.Context, rack *client.Client, e api.Edge, isNew bool) error {
	const stays = "%s: %s; the rack keeps trying until you type: slipway rack addresses remove '%[1]s'"
	switch {
	case len(e.Names) > 0 && e.Names[0].Problem != "":
		return api.Errorf(api.CodeConflict, stays, e.Names[0].Name, shell.OneLine(e.Names[0].Problem))
	case len(e.Floating) == 0 || e.Floating[0].Problem == "":
		return nil
	case !isNew:
		return api.Errorf(api.CodeConflict, stays, e.Floating[0].Addr, shell.OneLine(e.Floating[0].Problem))
	}
	f := e.Floating[0]
	if f.State == api.FloatingTaken {
		f.Problem += "; name a free one"
	}
	return errors.Join(api.Errorf(api.CodeConflict, "%s was not added: %s", f.Addr, shell.OneLine(f.Problem)),
		rack.RemoveAddress(ctx, f.Addr))
}

func (s CLI) removeAddressCommand() *cobra.Command {
	yes := false
	c := s.NewCommand(shell.Command{
		Use: "remove IP|NAME", Short: "Remove a floating address or a DNS name", Args: shell.Between(1, 1),
		Long: "Remove a floating address or a DNS name. A floating address is released\n" +
			"immediately, so clients can no longer reach it. A DNS name's records stay at\n" +
			"the provider, but the rack stops updating them.",
		Example: "  slipway rack addresses remove 192.0.2.50 --yes\n" +
			"  slipway rack addresses remove '*.apps.example.com'",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.removeAddress(ctx, c, c.Args[0], yes) }),
	})
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

func (s CLI) removeAddress(ctx context.Context, c shell.Call, address string, yes bool) error {
	e, err := findAddress(ctx, c.Rack, address)
	if err == nil && len(e.Floating) > 0 && !yes {
		err = s.Confirm(ctx, fmt.Sprintf("Clients will no longer reach the rack at %s. Remove it?", address))
	} else if err == nil && !yes && s.Attended() {
		err = s.Confirm(ctx, fmt.Sprintf("The records of %s will no longer follow the routers. Go on?", shell.OneLine(address)))
	}
	if err == nil {
		err = s.Step("Removing "+shell.OneLine(address), func() (string, error) {
			return "", c.Rack.RemoveAddress(ctx, address)
		})
	}
	if err != nil {
		return err
	}
	if len(e.Names) > 0 {
		s.Say("Its records stay at the DNS provider, and no longer follow the routers.")
	}
	return s.Print(e, shell.Nothing)
}

func (s CLI) listAddresses(ctx context.Context, c shell.Call) error {
	e, err := c.Rack.Edge(ctx)
	if err != nil {
		return err
	}
	return s.printAddresses(ctx, c.Rack, e)
}

func (s CLI) printAddresses(ctx context.Context, rack *client.Client, e api.Edge) error {
	return s.Print(e, func() error {
		if len(e.Floating)+len(e.Names) == 0 {
			s.Say("The rack has no floating address and no DNS name; add one: slipway rack addresses add IP|NAME")
			return nil
		}
		nodes, err := rack.Nodes(ctx)
		if err != nil {
			return err
		}
		return s.Table([]string{"ADDRESS", "POOL", "NODE", "STATE", "NOTE"}, addressRows(e, nodes))
	})
}

// addressRows returns a row for each floating address, each record, and each problem of a name.
func addressRows(e api.Edge, nodes []api.Node) (rows [][]string) {
	called := func(id api.NodeID) string {
		if i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.ID == id }); i >= 0 {
			return nodes[i].Name
		}
		return cmp.Or(string(id), "-")
	}
	for _, f := range e.Floating {
		state, note := string(f.State), "no other node could take over"
		switch {
		case f.Problem != "":
			note = f.Problem
		case f.State == api.FloatingReady:
			state, note = "moving", ""
		case f.From != "":
			note = called(f.From) + " finishes its connections"
		case f.Deputy != "":
			note = called(f.Deputy) + " would take over"
		}
		rows = append(rows, []string{f.Addr, string(f.Pool), called(f.Holder), state, shell.OneLine(note)})
	}
	for _, n := range e.Names {
		row := func(node api.NodeID, state, note string) {
			rows = append(rows, []string{n.Name, string(n.Pool), called(node), state, shell.OneLine(note)})
		}
		if n.Problem != "" {
			row("", "failed", n.Problem)
		} else if n.Synced != n.Version {
			row("", "changing", "")
		}
		for _, r := range n.Records {
			row(r.Node, string(r.State), r.Addr)
		}
		for _, addr := range n.Foreign {
			row("", "foreign", addr+" stays also when nothing answers there; if it is a node, add the name with --adopt")
		}
	}
	return rows
}

// trafficLines describes what leads clients to a node.
func trafficLines(list []api.NodeTraffic, stays bool) (lines []string) {
	for _, t := range list {
		if t.Stays == stays {
			lines = append(lines, shell.OneLine(t.Address+": "+t.Reason))
		}
	}
	return lines
}
