package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/cmd/slipway/shell"
)

func (s CLI) drainsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "drains", Short: "Send apps' logs to other services", Run: s.OnRack(s.listDrains),
		Long: "List the log drains. A log drain sends apps' logs to a syslog server or a\n" +
			"logging service. While the target is unreachable, the logs are queued on the\n" +
			"nodes. Passwords and tokens are never shown.",
		Example: "  slipway rack drains add syslog+tls://logs.example.com:6514\n  slipway rack drains\n" +
			"  slipway rack drains test logs-example-com",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List log drains", Run: s.OnRack(s.listDrains), Example: "  slipway rack drains list --json",
			Long: "List the log drains. The columns show how much each drain has sent since the\n" +
				"nodes' agents started, how much is queued, and how much was dropped. If only\n" +
				"some nodes have a problem, those nodes get their own rows.",
		}),
		s.addDrainCommand(),
		s.NewCommand(shell.Command{
			Use: "remove NAME", Short: "Remove a log drain", Args: shell.Between(1, 1),
			Loss:  shell.Loses("The rack forgets log drain %s with its login. Lines that wait for it are not sent."),
			Names: shell.DrainNames, Example: "  slipway rack drains remove logs-example-com",
			Long: "Remove a log drain. Log lines that are still queued for it are not sent.", Run: s.OnRack(s.removeDrain),
		}),
		s.NewCommand(shell.Command{
			Use: "test NAME", Short: "Send a test log line from every node", Args: shell.Between(1, 1),
			Names: shell.DrainNames, Example: "  slipway rack drains test logs-example-com",
			Long: "Send a test log line from every node to a log drain's target, and report any\n" +
				"errors. Syslog servers do not acknowledge messages, so check on the server that\n" +
				"the line arrived.",
			Run: s.OnRack(s.testDrain),
		}),
	)
	return c
}

func (s CLI) addDrainCommand() *cobra.Command {
	var name, roots string
	var headers []string
	var own, info bool
	var target api.DrainTarget
	c := s.NewCommand(shell.Command{
		Use: "add URL", Short: "Add or replace a log drain", Args: shell.Between(1, 1),
		Long: "Send the logs of all apps to an external service, or only one app's logs with\n" +
			"-a. The URL can be:\n\n" +
			"  syslog+tls://HOST:PORT\n" +
			"      syslog (RFC 5424) over TLS; syslog+tcp and syslog+udp work too\n" +
			"  https://HOST/PATH\n" +
			"      JSON, or the format that you set with ?format=: loki, datadog,\n" +
			"      elasticsearch or otlp (OpenTelemetry)\n" +
			"  cloudwatch:///GROUP?region=REGION&access-key=AK\n" +
			"      AWS CloudWatch Logs, with --header Secret-Key < secret;\n" +
			"      or pass access-key=role to use each node's EC2 role\n" +
			"  file:///var/log/slipway/NAME\n" +
			"      a file on each node\n\n" +
			"You can omit ?format= if the URL has the service's standard path. If the URL\n" +
			"contains a password, pass - and provide the URL on standard input. If you pass\n" +
			"--header without a value, the value is also read from standard input.\n\n" +
			"If a log drain with the same name exists, it is replaced, and the new drain\n" +
			"continues where the old one left off. It must be for the same app. At the same\n" +
			"host it keeps its headers; to remove one, pass --header \"Name:\".",
		Example: "  slipway rack drains add syslog+tls://logs.example.com:6514 -a shop\n" +
			"  slipway rack drains add https://http-intake.logs.datadoghq.com/api/v2/logs --header DD-API-KEY < key\n" +
			"  slipway rack drains add https://loki.example.com/loki/api/v1/push --name loki",
		Check: func(ctx context.Context, args []string) (err error) {
			if own && s.AppFlag != "" {
				return shell.Usage("use either --rack-lines or -a: the logs of the rack belong to no app")
			}
			target, err = s.drainTarget(ctx, args[0], headers, roots, info)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.addDrain(ctx, c, name, target, own)
		}),
	})
	c.Flags().StringVar(&name, "name", "", "name of the log drain (default: based on the host name)")
	c.Flags().StringArrayVar(&headers, "header", nil, "HTTP header to send, as \"Name: value\"; may be repeated")
	c.Flags().BoolVar(&own, "rack-lines", false, "also send the logs of the rack's servers, agents and routers")
	c.Flags().BoolVar(&info, "stderr-info", false, "treat stderr lines without a log level as info instead of error")
	c.Flags().StringVar(&roots, "ca", "", "PEM file with the CA certificates that verify the target")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

// drainTarget returns the destination that the command line of `rack drains add` describes.
func (s CLI) drainTarget(
	ctx context.Context, url string, headers []string, roots string, info bool,
) (api.DrainTarget, error) {
	target, err := s.readDrainTarget(ctx, url, headers)
	if err != nil {
		return target, err
	}
	target.StderrInfo = info
	if roots != "" {
		text, err := shell.ReadText(roots)
		if err != nil {
			return target, shell.Usage("read the certificates: %w", err)
		}
		target.Roots = string(text)
	}
	if _, err := endpoint.Of(target); err != nil {
		return target, shell.Usage("%w", err)
	}
	return target, nil
}

func (s CLI) addDrain(ctx context.Context, c shell.Call, name string, target api.DrainTarget, own bool) error {
	var d api.Drain
	err := s.Step("Adding log drain to "+shell.OneLine(endpoint.Public(target)), func() (_ string, err error) {
		if own {
			d, err = c.Rack.PutRackDrain(ctx, name, target)
		} else {
			d, err = c.Rack.PutDrain(ctx, name, api.AppName(s.AppFlag), target)
		}
		return d.Name, err
	})
	if err != nil {
		return err
	}
	return s.Print(d, shell.Nothing)
}

// readDrainTarget reads the URL and the headers. Only one of them can come from standard input.
func (s CLI) readDrainTarget(ctx context.Context, url string, headers []string) (t api.DrainTarget, err error) {
	t = api.DrainTarget{URL: url, Headers: map[string]string{}}
	read := false
	if url == "-" {
		read = true
		if t.URL, err = s.ReadSecret(ctx, "URL: "); err != nil {
			return t, err
		}
	}
	for _, h := range headers {
		name, value, given := strings.Cut(h, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		same := func(other string) bool { return strings.EqualFold(other, name) }
		if slices.ContainsFunc(slices.Collect(maps.Keys(t.Headers)), same) {
			return t, shell.Usage("--header names %s twice; write it once, with commas between its values", name)
		}
		if !given && read {
			return t, shell.Usage("standard input has only one secret; write the others as --header \"Name: value\"")
		}
		if !given {
			read = true
			if value, err = s.ReadSecret(ctx, name+": "); err != nil {
				return t, err
			}
		}
		t.Headers[name] = value
	}
	return t, nil
}

func (s CLI) listDrains(ctx context.Context, c shell.Call) error {
	drains, err := c.Rack.Drains(ctx)
	if err != nil {
		return err
	}
	return s.Print(drains, func() error {
		var rows [][]string
		for _, d := range drains {
			app := string(d.App)
			if app == "" {
				app = "all"
			}
			if d.Rack {
				app = "all, and the rack"
			}
			if d.Resource != "" {
				app += " (resource " + string(d.Resource) + ")"
			}
			rows = append(rows, append([]string{d.Name, app, d.URL}, countCells(d.DrainCounts)...))
			rows = append(rows, nodeRows(d.Nodes)...)
		}
		return s.Table([]string{"NAME", "APP", "URL", "SENT", "WAITING", "DROPPED", "PROBLEM"}, rows)
	})
}

// nodeRows returns a row for each node with a problem, if the nodes differ.
func nodeRows(nodes []api.DrainStatus) (rows [][]string) {
	differ := false
	for _, n := range nodes {
		differ = differ || n.Problem != nodes[0].Problem
	}
	for _, n := range nodes {
		if differ && n.Problem != "" {
			rows = append(rows, append([]string{"", "", "on " + nodeName(&n)}, countCells(n.DrainCounts)...))
		}
	}
	return rows
}

func nodeName(n *api.DrainStatus) string {
	if n.Name != "" {
		return n.Name
	}
	return string(n.Node)
}

func countCells(c api.DrainCounts) []string {
	return []string{fmt.Sprint(c.Sent), c.Waiting.String(), fmt.Sprint(c.Dropped), c.Problem}
}

func (s CLI) removeDrain(ctx context.Context, c shell.Call) error {
	err := s.Step("Removing log drain "+shell.OneLine(c.Args[0]), func() (string, error) {
		return "", c.Rack.RemoveDrain(ctx, c.Args[0])
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"name": c.Args[0], "removed": true}, shell.Nothing)
}

func (s CLI) testDrain(ctx context.Context, c shell.Call) error {
	nodes, err := c.Rack.TestDrain(ctx, c.Args[0])
	if err != nil {
		return err
	}
	failed := 0
	err = s.Print(nodes, func() error {
		var rows [][]string
		for _, n := range nodes {
			result := n.Problem
			if result == "" {
				result = "sent"
			}
			rows = append(rows, []string{nodeName(&n), result})
		}
		return s.Table([]string{"NODE", "RESULT"}, rows)
	})
	for _, n := range nodes {
		if n.Problem != "" {
			failed++
		}
	}
	if err == nil && failed > 0 {
		err = errors.New("not every node can send to the target")
	}
	return err
}
