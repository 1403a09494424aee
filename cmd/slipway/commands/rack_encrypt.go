package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

const (
	encryptEvery = 500 * time.Millisecond // the polling interval during a switch
	encryptMax   = 2 * time.Minute        // how long a command waits for it by default
	// encryptQuiet is how long a reason to wait must last before it is printed. Most are over within a second.
	encryptQuiet = 3 * time.Second
)

func (s CLI) encryptCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "encrypt", Short: "Show whether traffic between nodes is encrypted",
		Example: "  slipway rack encrypt\n  slipway rack encrypt on",
		Long: "Show, for each pair of nodes, whether the traffic between their processes is\n" +
			"encrypted. If the actual state differs from the setting that you chose, the\n" +
			"command explains why and exits with code 3.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			e, err := c.Rack.Encryption(ctx)
			if err != nil {
				return err
			}
			if err := s.Print(e, func() error { return s.showEncryption(e) }); err != nil {
				return err
			}
			return unswitched(e)
		}),
	})
	var limit time.Duration
	var force bool
	on := s.NewCommand(shell.Command{
		Use: "on", Short: "Encrypt traffic between nodes", Example: "  slipway rack encrypt on",
		Long: "Use WireGuard to encrypt the traffic between processes on different nodes, which\n" +
			"is the default. UDP port 7425 must be open between the nodes. Existing\n" +
			"connections are not interrupted. Once every pair of nodes has switched,\n" +
			"unencrypted packets are refused.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.encrypt(ctx, c, true, true, limit) }),
	})
	off := s.NewCommand(shell.Command{
		Use: "off", Short: "Stop encrypting traffic between nodes", Example: "  slipway rack encrypt off",
		Long: "Stop encrypting the traffic between processes on different nodes, if you trust\n" +
			"the network between them. The rack remembers this choice. UDP port 4789 must be\n" +
			"open between the nodes. Existing connections are not interrupted. Nodes behind\n" +
			"NAT do not work without encryption.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.encrypt(ctx, c, false, force, limit) }),
	})
	off.Flags().BoolVar(&force, "force", false, "turn encryption off even if some nodes are behind NAT")
	for _, word := range []*cobra.Command{on, off} {
		shell.DurationVar(word.Flags(), &limit, "timeout", encryptMax,
			"how long to wait; the switch continues after the timeout")
		c.AddCommand(word)
	}
	return c
}

func (s CLI) encrypt(ctx context.Context, c shell.Call, on, force bool, limit time.Duration) error {
	if !force {
		if err := refuseToCutOff(ctx, c.Rack); err != nil {
			return err
		}
	}
	e, err := s.switchEncryption(ctx, c.Rack, on, limit)
	if err != nil {
		return err
	}
	return s.Print(e, func() error { return s.showEncryption(e) })
}

// refuseToCutOff returns an error if some nodes are reached only over WireGuard.
func refuseToCutOff(ctx context.Context, rack *client.Client) error {
	e, err := rack.Encryption(ctx)
	var behind []string
	for _, n := range e.Nodes {
		if n.NAT {
			behind = append(behind, n.Name)
		}
	}
	if err != nil || !e.On || len(behind) == 0 {
		return err
	}
	return api.Errorf(api.CodeConflict, "without WireGuard, the processes of nodes behind NAT are cut off: %s; "+
		"remove these nodes first, or add --force", strings.Join(behind, ", "))
}

// switchEncryption switches the encryption on or off, and waits for all nodes. It prints what it waits for.
func (s CLI) switchEncryption(
	ctx context.Context, rack *client.Client, on bool, limit time.Duration,
) (api.Encryption, error) {
	e, err := rack.SetEncryption(ctx, on)
	if err != nil || len(e.Wait) == 0 {
		return e, err
	}
	s.Say("Switching the nodes")
	end, lasted := time.Now().Add(limit), map[string]time.Duration{}
	work := rackWork("encryption change", "rack encrypt")
	err = s.Await(ctx, work, encryptEvery, func() (_ bool, err error) {
		switch e, err = rack.Encryption(ctx); {
		case err != nil:
			return false, err
		case e.On != on:
			return true, api.Errorf(api.CodeConflict, "somebody has switched the encryption back; see: slipway events")
		case len(e.Wait) > 0 && time.Now().After(end):
			return true, fmt.Errorf("%w; the rack goes on by itself, see: slipway rack encrypt", unswitched(e))
		}
		for _, why := range e.Wait {
			lasted[why] += encryptEvery
			if lasted[why] == encryptQuiet {
				s.Say("waiting: %s", shell.OneLine(why))
			}
		}
		return len(e.Wait) == 0, nil
	})
	return e, err
}

// unswitched returns an error if the rack is not as was asked for.
func unswitched(e api.Encryption) error {
	if len(e.Wait) == 0 {
		return nil
	}
	return api.Errorf(api.CodeConflict, "encryption is %s: %s", e.Status, strings.Join(e.Wait, "; "))
}

func (s CLI) showEncryption(e api.Encryption) error {
	if err := s.PrintFields("Status", string(e.Status)); err != nil {
		return err
	}
	var nodes, pairs [][]string
	for _, n := range e.Nodes {
		if n.NAT {
			n.Addr += " (behind NAT)"
		}
		nodes = append(nodes, []string{n.Name, n.Version, n.Runs, n.Addr, n.Key})
	}
	for _, p := range e.Pairs {
		pairs = append(pairs, []string{p.A, p.B, string(p.Status), p.Via})
	}
	if e.More > 0 {
		pairs = append(pairs, []string{"and " + shell.Count(e.More, "more pair"), "", "", ""})
	}
	for _, table := range [][][]string{
		slices.Insert(nodes, 0, []string{"NODE", "VERSION", "WIREGUARD", "ADDRESS", "PUBLIC KEY"}),
		slices.Insert(pairs, 0, []string{"BETWEEN", "AND", "TRAFFIC", "THROUGH"}),
	} {
		if len(table) == 1 {
			continue
		}
		if err := s.Println(""); err != nil {
			return err
		}
		if err := s.Table(table[0], table[1:]); err != nil {
			return err
		}
	}
	return nil
}
