package network

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/google/nftables"
)

// wantedRules returns the rules that the node's chain should have in a table.
type wantedRules func(filterTable) []filterRule

func (n *Network) exemptionChain() string {
	return exemptionPrefix + strings.TrimPrefix(n.bridge, "slw")
}

// repairExemption keeps Docker's policy from dropping the node's traffic. Docker may use either backend of iptables.
func (n *Network) repairExemption(ctx context.Context) error {
	wanted := func(t filterTable) []filterRule { return t.exemption(n.bridge, n.tunnel.name) }
	var err error
	if generation := rulesGeneration(); generation == "" || generation != n.exempted {
		if err = n.exemptInNft(ctx, wanted); err == nil {
			n.exempted = generation
		}
	}
	return errors.Join(err, n.exemptInLegacy(ctx, wanted))
}

func (n *Network) dropExemption(ctx context.Context) error {
	none := func(filterTable) []filterRule { return nil }
	return errors.Join(n.exemptInNft(ctx, none), n.exemptInLegacy(ctx, none))
}

// exemptInNft starts no program on a machine without Docker.
func (n *Network) exemptInNft(ctx context.Context, wanted wantedRules) error {
	chain := n.exemptionChain()
	all, err := new(nftables.Conn).ListChainsOfTableFamily(nftables.TableFamilyIPv4)
	if err != nil {
		return fmt.Errorf("look for Docker's firewall rules: %w", err)
	}
	if !slices.ContainsFunc(all, func(c *nftables.Chain) bool {
		return c.Table.Name == "filter" && (c.Name == "DOCKER-USER" || c.Name == chain)
	}) {
		return nil
	}
	listing, err := nft(ctx, "", "-a", "list", "table", "ip", "filter")
	if err != nil {
		return err
	}
	t := parseFilter(listing)
	if rules := wanted(t); !t.holds(chain, rules) {
		_, err = nft(ctx, t.nftScript(chain, rules), "-f", "-")
	}
	return err
}

func (n *Network) exemptInLegacy(ctx context.Context, wanted wantedRules) error {
	tables, _ := os.ReadFile("/proc/thread-self/net/ip_tables_names") // missing if nothing uses this backend
	if !strings.Contains(string(tables), "filter") {
		return nil
	}
	listing, err := runFirewall(ctx, "iptables-legacy", "", "-w", "5", "-S")
	if errors.Is(err, exec.ErrNotFound) {
		return nil // if the table does drop packets, the agent's test reports that
	}
	if err != nil {
		return err
	}
	t := parseFilter(listing)
	chain := n.exemptionChain()
	if rules := wanted(t); !t.holds(chain, rules) {
		_, err = runFirewall(ctx, "iptables-legacy-restore", t.legacyScript(chain, rules), "-w", "5", "--noflush")
	}
	return err
}
