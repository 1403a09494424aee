package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/condition"
)

func (s CLI) nodesCommand() *cobra.Command {
	list := s.OnRack(s.listNodes)
	c := s.NewCommand(shell.Command{
		Use: "nodes", Aliases: []string{"instances"}, Short: "List, add, drain, reboot and remove nodes", Run: list,
		Long: "List the rack's nodes (the machines that run your processes), with the CPU and\n" +
			"memory available to processes and the disk usage of each.\n\n" +
			"Where a subcommand takes a NODE, pass the node's ID, or its name if the name is\n" +
			"unique.",
		Example: "  slipway nodes\n  slipway nodes info n3\n  slipway nodes drain n3 --reason \"new disk\"",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list", Short: "List nodes",
			Long:    "List the rack's nodes: the machines that run your processes.",
			Example: "  slipway nodes list", Run: list}),
		s.NewCommand(shell.Command{
			Use: "info NODE", Names: shell.NodeNames, Short: "Show a node's details and processes",
			Args:    shell.Between(1, 1),
			Example: "  slipway nodes info n3",
			Long: "Show a node's capacity, how much of it is reserved, and the processes that run\n" +
				"on it. You see only the processes of apps that your token can read.",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.nodeInfo(ctx, c, c.Args[0]) }),
		}),
		s.addNodesCommand(), s.drainCommand(), s.rebootCommand(), s.spreadCommand(),
		s.cordonCommand("cordon NODE", nil, "Stop placing new processes on a node",
			"Stop placing new processes on a node. Processes that are already running stay\n"+
				"there. To move them, run `slipway nodes drain`.", true, nil),
		s.cordonCommand("uncordon NODE", []string{"undrain"}, "Allow new processes on a node again",
			"Allow new processes on a node again, and cancel its drain if one is in\n"+
				"progress. Processes that have already moved do not move back.", false,
			new(false)),
		s.labelCommand(),
		s.NewCommand(shell.Command{
			Use: "pool NODE POOL", Names: shell.NodeNames, SecondNames: shell.PoolNames, Short: "Move a node into another pool",
			Args: shell.Between(2, 2),
			Long: "Move a node into another pool. This affects only where new processes are\n" +
				"placed. To move the processes that are already running, drain the node.",
			Example: "  slipway nodes pool n3 front",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				pool := api.PoolName(c.Args[1])
				return s.updateNode(ctx, c, "Moving", c.Args[0], client.NodeChange{Pool: &pool})
			}),
		}),
		s.removeNodeCommand(),
	)
	return c
}

// cordonCommand returns the command `nodes cordon` or `nodes uncordon`.
func (s CLI) cordonCommand(
	use string, aliases []string, short, long string, cordoned bool, draining *bool,
) *cobra.Command {
	name, _, _ := strings.Cut(use, " ")
	return s.NewCommand(shell.Command{
		Use: use, Aliases: aliases, Names: shell.NodeNames, Short: short, Long: long, Args: shell.Between(1, 1),
		Example: "  slipway nodes " + name + " n3",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.updateNode(ctx, c, strings.ToUpper(name[:1])+name[1:]+"ing", c.Args[0],
				client.NodeChange{Cordoned: &cordoned, Draining: draining})
		}),
	})
}

func (s CLI) labelCommand() *cobra.Command {
	var ch client.NodeChange
	return s.NewCommand(shell.Command{
		Use: "label NODE NAME=VALUE... NAME-...", Names: shell.NodeNames, Short: "Set and remove a node's labels",
		Args: shell.Between(2, -1),
		Long: "Set a label with NAME=VALUE, or remove one with NAME- (a trailing dash).\n" +
			"Constraints, affinities and spreads in manifests can refer to a label as\n" +
			"node.label.NAME. Processes that are already running do not move.",
		Example: "  slipway nodes label n3 zone=a disk=ssd\n  slipway nodes label n3 disk-",
		Check: func(_ context.Context, args []string) error {
			ch = client.NodeChange{Label: map[string]string{}}
			for _, arg := range args[1:] {
				name, value, set := strings.Cut(arg, "=")
				gone, remove := strings.CutSuffix(arg, "-")
				switch {
				case set && name != "" && value != "":
					ch.Label[name] = value
				case !set && remove && gone != "":
					ch.Unlabel = append(ch.Unlabel, gone)
				default:
					return shell.Usage("use NAME=VALUE to set a label and NAME- to remove it, got %q", arg)
				}
			}
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.updateNode(ctx, c, "Labelling", c.Args[0], ch)
		}),
	})
}

func (s CLI) listNodes(ctx context.Context, c shell.Call) error {
	nodes, err := c.Rack.Nodes(ctx)
	if err != nil {
		return err
	}
	return s.Print(nodes, func() error {
		var rows [][]string
		for _, n := range nodes {
			free := n.Available()
			rows = append(rows, []string{
				string(n.ID), n.Name, nodeStatus(n), string(n.Pool), free.CPU.String(), free.Memory.String(),
				s.Ago(n.Since), n.Version, diskPercent(n),
			})
		}
		return s.Table([]string{"ID", "NAME", "STATUS", "POOL", "CPU", "MEMORY", "SINCE", "VERSION", "DISK"}, rows)
	})
}

func nodeStatus(n api.Node) string {
	status := string(n.Status)
	switch {
	case n.Problem != "":
		status += ", its agent does not start"
	case n.Draining:
		status += ", draining"
	case n.Cordoned:
		status += ", cordoned"
	}
	for _, c := range otherConditions(n) {
		status += ", " + condition.Label(&c)
	}
	return status
}

// otherConditions returns the conditions of a node besides its Problem, which is shown by itself.
func otherConditions(n api.Node) api.NodeConditions {
	n.Problem = ""
	return condition.Of(&n)
}

// conditionLines describes each condition of a node on one line.
func conditionLines(n api.Node) string {
	var lines []string
	for _, c := range otherConditions(n) {
		lines = append(lines, shell.OneLine(condition.Label(&c)+": "+c.Message))
	}
	return strings.Join(lines, "\n")
}

// diskPercent returns how much of the disk of a node is used; "" if that is not known.
func diskPercent(n api.Node) string {
	if n.Disk == nil {
		return ""
	}
	return fmt.Sprintf("%d%%", n.Disk.Percent())
}

// diskUse describes the disk of a node, with a line for each volume that takes most of its storage, or more.
func diskUse(n api.Node) string {
	if n.Disk == nil {
		return ""
	}
	text := fmt.Sprintf("%s (%s)", n.Disk, n.Disk.Path)
	for _, v := range n.Disk.Oversized {
		text += fmt.Sprintf("\n%s of %s takes %s, and has a storage of %s", v.Service, v.App, v.Size, v.Reserved)
	}
	return text
}

// twins describes the machines that were refused because they claimed to be a node.
func (s CLI) twins(n api.Node) string {
	var lines []string
	for _, t := range n.Twins {
		lines = append(lines, fmt.Sprintf("%s at %s, refused %s", t.Name, t.Addr, s.Ago(t.At)))
	}
	return strings.Join(lines, "\n")
}

func (s CLI) nodeInfo(ctx context.Context, c shell.Call, node string) error {
	info, err := c.Rack.Node(ctx, node)
	if err != nil {
		return err
	}
	return s.Print(info, func() error {
		n, total := info.Node, info.Node.Available()
		awaited, err := drainStatus(ctx, c.Rack, info)
		if err != nil {
			return err
		}
		deadline := ""
		if !n.DrainDeadline.IsZero() {
			deadline = n.DrainDeadline.UTC().Format(time.DateTime) + " UTC"
		}
		err = s.PrintFields("ID", string(n.ID), "Name", n.Name, "Status", nodeStatus(n), "Since", s.Ago(n.Since), "Problem",
			n.Problem, "Conditions", conditionLines(n), "Ending", n.Ending, "Pool", string(n.Pool),
			"Drain waits for", awaited, "Drain deadline", deadline,
			"Labels", strings.Join(pairs(n.Labels), " "), "Address", n.Addr, "Version", n.Version,
			"CPU", fmt.Sprintf("%s of %s reserved", info.Used.CPU, total.CPU),
			"Memory", fmt.Sprintf("%s of %s reserved", info.Used.Memory, total.Memory),
			"Disk", fmt.Sprintf("%s of %s reserved", info.Used.Disk, total.Disk), "Space", diskUse(n), "Twins", s.twins(n),
			"Devices", strings.Join(devices(n.Devices), ", "), "Data", strings.Join(allData(info.Volumes), "\n"),
			"Attributes", strings.Join(pairs(n.Attributes), "\n"))
		if err != nil || len(info.Processes) == 0 {
			return err
		}
		var rows [][]string
		for _, p := range info.Processes {
			rows = append(rows, []string{string(p.ID), string(p.App), string(p.Service), string(p.Kind), p.Status,
				string(p.Release), s.Ago(p.Started)})
		}
		return s.Table([]string{"PROCESS", "APP", "SERVICE", "KIND", "STATUS", "RELEASE", "STARTED"}, rows)
	})
}

// pairs formats a map as name=value, sorted by name.
func pairs(m map[string]string) (out []string) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		out = append(out, name+"="+m[name])
	}
	return out
}

func devices(groups []api.Device) (out []string) {
	for _, d := range groups {
		ask := api.DeviceAsk{Kind: d.Kind, Vendor: d.Vendor, Model: d.Model}
		out = append(out, fmt.Sprintf("%d %s", len(d.Instances), ask.String()))
	}
	return out
}

func (s CLI) updateNode(ctx context.Context, c shell.Call, doing, node string, ch client.NodeChange) error {
	var n api.Node
	err := s.Step(doing+" node "+shell.OneLine(node), func() (_ string, err error) {
		n, err = c.Rack.UpdateNode(ctx, node, ch)
		switch {
		case err != nil:
			return "", err
		case ch.Pool != nil:
			return "pool " + string(n.Pool), nil
		case len(ch.Label)+len(ch.Unlabel) > 0:
			return cmp.Or(strings.Join(pairs(n.Labels), " "), "no labels"), nil
		}
		return nodeStatus(n), nil
	})
	if err != nil {
		return err
	}
	return s.Print(n, shell.Nothing)
}
