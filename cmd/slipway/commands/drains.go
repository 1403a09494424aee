package commands

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/cmd/slipway/shell"
)

func (s CLI) drainsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "drains", Short: "Send the logs of apps to other services", Run: s.listDrains,
		Long: "List the log drains, which send the logs of apps to a syslog server or a log service. If the target is\n" +
			"unreachable, the logs wait on the nodes. Passwords and tokens are never shown.",
		Example: "  slipway drains add syslog+tls://logs.example.com:6514\n  slipway drains\n" +
			"  slipway drains test logs-example-com",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List log drains", Run: s.listDrains, Example: "  slipway drains list --json",
			Long: "List the log drains. The columns say what they have sent since the agents of the nodes started, what\n" +
				"waits to be sent, and what the target will never get. If the nodes differ, those with a problem have\n" +
				"rows of their own.",
		}),
		s.addDrainCommand(),
		s.NewCommand(shell.Command{
			Use: "remove NAME", Short: "Remove a log drain", Args: shell.Between(1, 1),
			Loss:  shell.Loses("The rack forgets log drain %s with its login. Lines that wait for it are not sent."),
			Names: shell.DrainNames, Example: "  slipway drains remove logs-example-com",
			Long: "Remove a log drain. Log lines that wait for it are not sent any more.", Run: s.removeDrain,
		}),
		s.NewCommand(shell.Command{
			Use: "test NAME", Short: "Send one log line from every node", Args: shell.Between(1, 1),
			Names: shell.DrainNames, Example: "  slipway drains test logs-example-com",
			Long: "Make every node send one log line to the target of a log drain, and report any error. A syslog server\n" +
				"does not confirm what it gets, so look there for the line.",
			Run: s.testDrain,
		}),
	)
	return c
}

func (s CLI) addDrainCommand() *cobra.Command {
	var name, roots string
	var headers []string
	var own, info bool
	c := s.NewCommand(shell.Command{
		Use: "add URL", Short: "Add or replace a log drain", Args: shell.Between(1, 1),
		Long: "Send the logs of all apps to a target, or those of one app with -a. The URL is one of:\n\n" +
			"  syslog+tls://HOST:PORT   syslog (RFC 5424) over TLS, also syslog+tcp and syslog+udp\n" +
			"  https://HOST/PATH        log lines as JSON, or in the format that ?format= names:\n" +
			"                           loki, datadog, elasticsearch or otlp (OpenTelemetry)\n" +
			"  cloudwatch:///GROUP?region=REGION&access-key=AK\n" +
			"                           CloudWatch Logs of AWS, with --header Secret-Key < secret;\n" +
			"                           or with access-key=role, for the role of each node at EC2\n" +
			"  file:///var/log/slipway/NAME\n" +
			"                           a file on each node\n\n" +
			"The format is known without ?format= if the path is the usual one of the service. For a URL that\n" +
			"contains a password, write - and pass it on standard input. A header without a value is read from\n" +
			"there too.\n\n" +
			"A log drain with the same name is replaced, and the new one continues where it was.",
		Example: "  slipway drains add syslog+tls://logs.example.com:6514 -a shop\n" +
			"  slipway drains add https://http-intake.logs.datadoghq.com/api/v2/logs --header DD-API-KEY < key\n" +
			"  slipway drains add https://loki.example.com/loki/api/v1/push --name loki",
		Run: func(ctx context.Context, args []string) error {
			return s.addDrain(ctx, args[0], name, headers, roots, own, info)
		},
	})
	c.Flags().StringVar(&name, "name", "", "name of the log drain (default: from the host)")
	c.Flags().StringArrayVar(&headers, "header", nil, "header of the requests, as \"Name: value\"; may be repeated")
	c.Flags().BoolVar(&own, "rack-lines", false, "also send what the servers, agents and routers of the rack log")
	c.Flags().BoolVar(&info, "stderr-info", false, "give lines of stderr that name no level the level info, not error")
	c.Flags().StringVar(&roots, "ca", "", "file with the CA certificates, in PEM, that verify the target")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

func (s CLI) addDrain(ctx context.Context, url, name string, headers []string, roots string, own, info bool) error {
	if own && s.AppFlag != "" {
		return shell.Usage("use either --rack-lines or -a: the logs of the rack belong to no app")
	}
	target, err := s.readDrainTarget(ctx, url, headers)
	if err != nil {
		return err
	}
	target.StderrInfo = info
	if roots != "" {
		text, err := shell.ReadText(roots)
		if err != nil {
			return shell.Usage("read the certificates: %w", err)
		}
		target.Roots = string(text)
	}
	if _, err := endpoint.Of(target); err != nil {
		return shell.Usage("%w", err)
	}
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	var d api.Drain
	err = s.Step("Adding log drain to "+shell.OneLine(endpoint.Public(target)), func() (string, error) {
		if own {
			d, err = rack.PutRackDrain(ctx, name, target)
		} else {
			d, err = rack.PutDrain(ctx, name, api.AppName(s.AppFlag), target)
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

func (s CLI) listDrains(ctx context.Context, _ []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	drains, err := rack.Drains(ctx)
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

func (s CLI) removeDrain(ctx context.Context, args []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	err = s.Step("Removing log drain "+shell.OneLine(args[0]), func() (string, error) {
		return "", rack.RemoveDrain(ctx, args[0])
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"name": args[0], "removed": true}, shell.Nothing)
}

func (s CLI) testDrain(ctx context.Context, args []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	nodes, err := rack.TestDrain(ctx, args[0])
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
