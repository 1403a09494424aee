package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

func (s CLI) whatIfCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "what-if", Short: "Show what a change would do",
		Long: "Simulate a change against the rack's current state, using the scheduler's\n" +
			"rules. Nothing is actually changed. The exit code is 0 if every copy would end\n" +
			"up on a node, and 3 otherwise.",
		Example: "  slipway rack what-if node remove n3\n  slipway rack what-if scale web=20\n" +
			"  slipway rack what-if deploy -m next.yml",
	})
	c.RunE = help
	c.AddCommand(s.whatIfNodeCommand(), s.whatIfScaleCommand(), s.whatIfDeployCommand())
	return c
}

// help is for commands that only have subcommands.
func help(c *cobra.Command, _ []string) error { return c.Help() }

func (s CLI) whatIfNodeCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "node", Short: "Show what happens if nodes leave or join",
		Long: "Show what would happen if nodes left or joined the rack. The result covers only\n" +
			"the apps that your token can read.",
		Example: "  slipway rack what-if node remove n3",
	})
	c.RunE = help
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "remove NODE", Names: shell.NodeNames, Short: "Show what happens if a node fails",
			Long:    "Show what would happen if a node failed.",
			Example: "  slipway rack what-if node remove n3", Args: shell.Between(1, 1),
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.whatIf(ctx, c, client.WhatIf{RemoveNode: c.Args[0]})
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "drain NODE", Names: shell.NodeNames, Short: "Show what happens if you drain a node",
			Long:    "Show what would happen if you drained a node.",
			Example: "  slipway rack what-if node drain n3", Args: shell.Between(1, 1),
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.whatIf(ctx, c, client.WhatIf{DrainNode: c.Args[0]})
			}),
		}),
		s.whatIfAddCommand(),
	)
	return c
}

func (s CLI) whatIfAddCommand() *cobra.Command {
	n := 1
	var cpu, memory, pool string
	var labels []string
	var nodes client.NewNodes
	c := s.NewCommand(shell.Command{
		Use: "add", Short: "Show what happens if nodes join",
		Long: "Show what would happen if you added nodes. Any setting that you omit is copied\n" +
			"from the existing nodes, if they all have the same value. The new nodes' disks\n" +
			"are as large as the smallest existing disk. Here, --cpu 4 means four whole\n" +
			"cores.",
		Example: "  slipway rack what-if node add --cpu 4 --memory 8192\n" +
			"  slipway rack what-if node add --cpu 16 --memory 64GiB --pool front --label zone=a --count 3",
		Check: func(context.Context, []string) error {
			bytes, err := shell.ParseMemory(memory)
			if err != nil {
				return err
			}
			cores, err := api.ParseCPU(cpu)
			if err != nil {
				return shell.Usage("--cpu: %w", err)
			}
			if _, err := strconv.Atoi(cpu); err == nil && cores < 1000 {
				cores *= 1000
			}
			nodes = client.NewNodes{Count: n, Pool: api.PoolName(pool)}
			// the rack checks the range
			nodes.Capacity = api.Amount{CPU: cores, Memory: bytes}
			nodes.Labels, err = shell.NamedValues("--label", labels)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.whatIf(ctx, c, client.WhatIf{AddNodes: &nodes})
		}),
	})
	c.Flags().StringVar(&cpu, "cpu", "0", "cores per node")
	c.Flags().StringVar(&memory, "memory", "0", "memory per node")
	c.Flags().StringVar(&pool, "pool", "", "pool of the new nodes (default: default)")
	c.Flags().StringArrayVar(&labels, "label", nil, "label of the new nodes, NAME=VALUE; may be repeated")
	c.Flags().IntVar(&n, "count", 1, "number of nodes to add")
	return c
}

func (s CLI) whatIfScaleCommand() *cobra.Command {
	var counts map[api.ServiceName]int
	return s.NewCommand(shell.Command{
		Use: "scale SERVICE=COUNT...", Names: shell.ServiceNames, Short: "Show what happens if you scale services",
		Args: shell.Between(1, -1),
		Long: "Show what would happen if you changed the replica counts of an app's services,\n" +
			"all at the same time.",
		Example: "  slipway rack what-if scale web=20\n  slipway rack what-if scale web=20 worker=3",
		Check: func(_ context.Context, args []string) error {
			counts = map[api.ServiceName]int{}
			for _, arg := range args {
				service, n, ok := strings.Cut(arg, "=")
				many, err := strconv.Atoi(n)
				if _, twice := counts[api.ServiceName(service)]; !ok || err != nil || twice {
					return shell.Usage("rack what-if scale takes SERVICE=COUNT, each service once, got %q", arg)
				}
				counts[api.ServiceName(service)] = many
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.whatIf(ctx, c, client.WhatIf{Scale: counts})
		}),
	})
}

func (s CLI) whatIfDeployCommand() *cobra.Command {
	name := ""
	c := s.NewCommand(shell.Command{
		Use: "deploy [DIR]", Names: shell.DirectoryNames, Short: "Show what happens if you deploy a manifest",
		Args: shell.Between(0, 1),
		Long: "Show whether every copy in a manifest would fit on the rack once the current\n" +
			"release's copies have stopped. The rack reads the manifest as it would for a\n" +
			"deployment, with the app's environment variables and overrides. Nothing is\n" +
			"built.",
		Example: "  slipway rack what-if deploy\n  slipway rack what-if deploy -m next.yml",
		Run: s.OnAppIn(func(ctx context.Context, c shell.Call) error {
			m, err := s.ReadSource(ctx, c.Rack, source.Request{Dir: shell.Directory(c.Args), Name: name, App: c.App})
			if err != nil {
				return err
			}
			if err := m.Check(); err != nil {
				return err
			}
			return m.Explain(s.whatIf(ctx, c, client.WhatIf{Deploy: m.Text}))
		}),
	})
	c.Flags().StringVarP(&name, "manifest", "m", "", source.ManifestUsage)
	return c
}

// whatIf asks the rack what a change would do, and prints the answer.
func (s CLI) whatIf(ctx context.Context, c shell.Call, change client.WhatIf) error {
	w, err := c.Rack.WhatIf(ctx, c.App, change)
	if err != nil {
		return err
	}
	if err := s.Print(w, func() error { return s.PrintWhatIf(w) }); err != nil {
		return err
	}
	return fitError(w.Fits)
}

// PrintWhatIf prints which copies a change would place, move and leave without a node.
func (s CLI) PrintWhatIf(w api.WhatIf) error {
	missing := 0
	for _, v := range w.Services {
		missing += v.Missing
	}
	verdict := "every copy that is wanted has a place"
	switch {
	case w.Quota != "":
		verdict = "the rack refuses it: " + w.Quota
	case !w.Fits && missing == 1:
		verdict = "1 copy has no place"
	case !w.Fits:
		verdict = fmt.Sprintf("%d copies have no place", missing)
	}
	if err := s.Println(shell.Clean(fmt.Sprintf("If %s, %s.", w.Change, verdict))); err != nil {
		return err
	}
	if len(w.Services) == 0 {
		return s.Println("No service is affected.")
	}
	var rows [][]string
	for _, v := range w.Services {
		rows = append(rows, []string{
			string(v.App), string(v.Service), fmt.Sprint(v.Displaced), fmt.Sprint(v.Placed), fmt.Sprint(v.Preempted),
			fmt.Sprint(v.Missing), formatPlacement(v.Nodes), v.Waiting,
		})
	}
	return s.Table([]string{"APP", "SERVICE", "DISPLACED", "PLACED", "PREEMPTED", "MISSING", "NODES", "WAITING"}, rows)
}

// placementMax is how many nodes one table cell lists.
const placementMax = 5

// formatPlacement formats where copies would go: "n1 ×3, n2".
func formatPlacement(nodes []api.NodeID) string {
	counts := map[api.NodeID]int{}
	var names []api.NodeID
	for _, n := range nodes {
		if counts[n]++; counts[n] == 1 {
			names = append(names, n)
		}
	}
	slices.SortStableFunc(names, func(a, b api.NodeID) int { return counts[b] - counts[a] })
	var texts []string
	for i, n := range names {
		if i == placementMax {
			texts = append(texts, fmt.Sprintf("and %s more", shell.Count(len(names)-placementMax, "node")))
			break
		}
		text := string(n)
		if counts[n] > 1 {
			text += fmt.Sprintf(" ×%d", counts[n])
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}
