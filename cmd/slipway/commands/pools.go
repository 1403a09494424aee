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
	"slipway/api/pools"
	"slipway/cmd/slipway/shell"
)

func (s CLI) poolsCommand() *cobra.Command {
	list := s.OnRack(s.listPools)
	c := s.NewCommand(shell.Command{
		Use: "pools", Short: "List node pools, and configure placement and autoscaling", Run: list,
		Example: "  slipway rack pools\n  slipway rack pools set front --strategy spread\n" +
			"  slipway rack pools set front --min 1 --max 5",
		Long: "List the pools. A pool is a named group of nodes that a service can ask to run\n" +
			"in. If the rack adds and removes a pool's machines automatically, the list\n" +
			"shows what the rack will do next, and why.",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List pools", Long: "List the pools.",
			Example: "  slipway rack pools list", Run: list}),
		s.setPoolCommand(),
	)
	return c
}

// poolFlags are the flags of `pools set`.
type poolFlags struct {
	strategy   string
	provider   string
	secretFile string
	targets    []string
	growth     pools.Growth
	changed    func(flag string) bool
}

// growthFlags are the flags that are about machines.
var growthFlags = []string{"min", "max", "headroom", "provider", "program", "url", "group", "secret-file", "idle",
	"price"}

func (s CLI) setPoolCommand() *cobra.Command {
	var f poolFlags
	c := s.NewCommand(shell.Command{
		Use: "set NAME", Names: shell.PoolNames, Short: "Configure a pool's placement strategy and autoscaling",
		Args: shell.Between(1, 1),
		Long: "Change a pool's settings. Anything that you omit stays as it is.\n\n" +
			"--strategy decides where new processes go: binpack prefers the fullest node\n" +
			"that still has capacity, and spread prefers the emptiest node. Running\n" +
			"processes do not move.\n\n" +
			"With --provider, the rack adds a machine when the pool runs out of capacity,\n" +
			"and removes a machine when its processes fit on the other nodes. The providers\n" +
			"are:\n\n" +
			"  command  your own program on the servers\n" +
			"  webhook  an HTTPS endpoint\n" +
			"  aws      an Auto Scaling group in the account that `slipway rack aws` shows\n" +
			"  none     you add and remove machines yourself\n\n" +
			"With --target-groups, AWS load balancers send requests to the pool's ready\n" +
			"nodes.",
		Example: "  slipway rack pools set front --strategy spread\n" +
			"  slipway rack pools set front --min 1 --max 5 --provider command --program /etc/slipway/pools/cloud\n" +
			"  slipway rack pools set front --min 1 --max 5 --provider aws --group slipway-front\n" +
			"  slipway rack pools set front --headroom 20 --idle 30m --price 48.50\n" +
			"  slipway rack pools set front --target-groups ARN",
		Check: func(_ context.Context, args []string) error {
			some := pools.Pool{Pool: api.Pool{Name: api.PoolName(args[0])}, Growth: &pools.Growth{Provider: pools.Command}}
			if _, err := f.settings(some); err != nil {
				return err // whatever the pool is like
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.setPool(ctx, c, api.PoolName(c.Args[0]), f)
		}),
	})
	f.changed = func(flag string) bool { return c.Flags().Changed(flag) }
	c.Flags().StringVar(&f.strategy, "strategy", "", "binpack or spread")
	c.Flags().IntVar(&f.growth.Min, "min", 0, "minimum number of nodes")
	c.Flags().IntVar(&f.growth.Max, "max", 0, "maximum number of nodes")
	c.Flags().IntVar(&f.growth.Headroom, "headroom", 0,
		"capacity to keep free, as a percentage of what processes reserve")
	c.Flags().StringVar(&f.provider, "provider", "",
		"what creates and terminates machines: command, webhook, aws or none")
	c.Flags().StringVar(&f.growth.Program, "program", "", "path of the program on the servers")
	c.Flags().StringVar(&f.growth.URL, "url", "", "URL of the webhook")
	c.Flags().StringVar(&f.growth.Group, "group", "", "name of the Auto Scaling group")
	c.Flags().StringVar(&f.secretFile, "secret-file", "", "file with the token that the webhook expects")
	shell.DurationVar(c.Flags(), &f.growth.Idle, "idle", pools.IdleDefault,
		"how long a machine must be unneeded before it is removed")
	c.Flags().Float64Var(&f.growth.Price, "price", 0, "monthly cost of one machine")
	c.Flags().StringSliceVar(&f.targets, "target-groups", nil,
		"ARNs of the AWS target groups to register the nodes with, or none")
	return c
}

// settings returns what the flags change of a pool.
func (f *poolFlags) settings(now pools.Pool) (pools.Settings, error) {
	out := pools.Settings{Pool: api.Pool{Name: now.Name, Strategy: api.Strategy(f.strategy)}}
	grows := slices.ContainsFunc(growthFlags, f.changed)
	if f.changed("target-groups") {
		if slices.Equal(f.targets, []string{"none"}) {
			f.targets = []string{}
		}
		out.TargetGroups = &f.targets
	}
	fills := f.changed("strategy") || !grows && out.TargetGroups == nil
	if fills && f.strategy != string(api.BinPack) && f.strategy != string(api.EvenOut) {
		return out, shell.Usage("--strategy takes %s or %s, got %q", api.BinPack, api.EvenOut, f.strategy)
	}
	if !grows {
		return out, nil
	}
	if f.provider == "none" {
		out.Manual = true
		return out, nil
	}
	g := pools.Growth{Idle: pools.IdleDefault}
	if now.Growth != nil {
		g = *now.Growth
	}
	for flag, set := range map[string]func(){
		"min": func() { g.Min = f.growth.Min }, "max": func() { g.Max = f.growth.Max }, "headroom": func() {
			g.Headroom = f.growth.Headroom
		},
		"provider": func() { g.Provider, g.Program, g.URL, g.Group = f.provider, "", "", "" },
		"idle":     func() { g.Idle = f.growth.Idle }, "price": func() { g.Price = f.growth.Price },
	} {
		if f.changed(flag) {
			set()
		}
	}
	if f.changed("program") {
		g.Program = f.growth.Program
	}
	if f.changed("url") {
		g.URL = f.growth.URL
	}
	if f.changed("group") {
		g.Group = f.growth.Group
	}
	if g.Provider == "" {
		return out, shell.Usage("pool %s has no provider that could create machines; name one with --provider", now.Name)
	}
	out.Growth = &g
	if f.secretFile != "" {
		b, err := shell.ReadText(f.secretFile)
		if err != nil {
			return out, shell.Usage("read the token of the webhook: %w", err)
		}
		out.Secret = strings.TrimSpace(string(b))
	}
	return out, nil
}

func (s CLI) setPool(ctx context.Context, c shell.Call, name api.PoolName, f poolFlags) error {
	now := pools.Pool{Pool: api.Pool{Name: name}}
	if slices.ContainsFunc(growthFlags, f.changed) {
		all, err := c.Rack.DescribePools(ctx)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(all, func(p pools.Pool) bool { return p.Name == name }); i >= 0 {
			now = all[i]
		}
	}
	change, err := f.settings(now)
	if err != nil {
		return err
	}
	err = s.Step("Updating pool "+string(name), func() (string, error) {
		now, err = c.Rack.SetPool(ctx, change)
		text := "strategy " + string(now.Strategy)
		if g := now.Growth; g != nil {
			text += fmt.Sprintf(", %d to %d nodes from %s", g.Min, g.Max, g.From())
		}
		if len(now.TargetGroups) > 0 {
			text += ", targets of " + pools.TargetGroupNames(now.TargetGroups)
		}
		return text, err
	})
	if err != nil {
		return err
	}
	return s.Print(now, shell.Nothing)
}

func (s CLI) listPools(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.DescribePools(ctx)
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		head := []string{"POOL", "STRATEGY"}
		grows := slices.ContainsFunc(all, func(p pools.Pool) bool { return p.Growth != nil })
		if grows {
			head = append(head, "NODES", "MIN", "MAX", "A MONTH", "NEXT")
		}
		var rows, machines [][]string
		for _, p := range all {
			row := []string{string(p.Name), string(p.Strategy)}
			if grows {
				row = append(row, fmt.Sprint(p.Nodes), "", "", "", p.Next)
			}
			if g := p.Growth; g != nil {
				row[3], row[4] = fmt.Sprint(g.Min), fmt.Sprint(g.Max)
			}
			if p.Monthly > 0 {
				row[5] = fmt.Sprintf("%.2f", p.Monthly)
			}
			rows = append(rows, row)
			machines = append(machines, s.machines(p)...)
		}
		if err := s.Table(head, rows); err != nil {
			return err
		}
		if len(machines) > 0 {
			if err := s.Table([]string{"MACHINE", "POOL", "PHASE", "SINCE", "REASON"}, machines); err != nil {
				return err
			}
		}
		return s.printTargets(all)
	})
}

// printTargets prints which target groups get the nodes of each pool, and what is wrong.
func (s CLI) printTargets(all []pools.Pool) error {
	for _, p := range all {
		if len(p.TargetGroups) == 0 {
			continue
		}
		text := fmt.Sprintf("The nodes of pool %s are targets of %s", p.Name, pools.TargetGroupNames(p.TargetGroups))
		if p.TargetProblem != "" {
			text += ": " + p.TargetProblem
		}
		if err := s.Println(shell.Clean(text + ".")); err != nil {
			return err
		}
	}
	return nil
}

// machines lists the machines of a pool that come or go, and those that their provider has a problem with.
func (s CLI) machines(p pools.Pool) (rows [][]string) {
	for _, m := range p.Machines {
		if m.Phase != pools.Ready || m.Problem != "" {
			reason := m.Reason
			if m.Problem != "" {
				reason = m.Problem
			}
			rows = append(rows, []string{string(m.ID), string(p.Name), string(m.Phase), s.Ago(m.Since), reason})
		}
	}
	return rows
}

// nextMax is how long `capacity` waits for what only some racks know.
const nextMax = 5 * time.Second

// printNext prints what the machines of each pool cost that the rack adds and removes, and what it will do next.
func (s CLI) printNext(ctx context.Context, rack *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, nextMax)
	defer cancel()
	all, err := rack.DescribePools(ctx)
	if err != nil {
		return err
	}
	for _, p := range all {
		if p.Growth != nil && p.Growth.Price > 0 {
			least, most := costs(p)
			if err := s.Println(fmt.Sprintf("The machines of pool %s cost %.2f a month now, %.2f to %.2f with %d to %d nodes.",
				p.Name, p.Monthly, least, most, p.Growth.Min, p.Growth.Max)); err != nil {
				return err
			}
		}
		if p.Growth == nil || p.Next == "" {
			continue
		}
		if err := s.Println(shell.Clean(fmt.Sprintf("Next in pool %s: %s.", p.Name, p.Next))); err != nil {
			return err
		}
	}
	return nil
}

// costs returns what the machines of a pool cost a month when it has the fewest and the most nodes. Those that
// operators have added are in both, and cost the rack nothing.
func costs(p pools.Pool) (least, most float64) {
	own := p.Nodes
	for _, m := range p.Machines {
		if !m.Phase.Coming() && m.Phase != pools.Removing || m.Phase == pools.Joined {
			own--
		}
	}
	return float64(max(0, p.Growth.Min-own)) * p.Growth.Price, float64(max(0, p.Growth.Max-own)) * p.Growth.Price
}
