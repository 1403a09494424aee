package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) networkCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "network", Short: "Show and restrict traffic between apps",
		Long: "Show which services are closed to other apps, and which services have called\n" +
			"other apps in the last 90 days. You also see the lines to add to your manifests\n" +
			"so that those calls keep working after you close the apps. Pass -a to show only\n" +
			"one app.\n\n" +
			"PASSED and REFUSED count both connections and requests that go through the\n" +
			"routers.",
		Example: "  slipway apps network\n  slipway apps network -a shop --json",
		Run:     s.OnRack(s.showNetwork),
	})
	c.AddCommand(
		s.closeCommand(true, shell.Command{
			Use: "close [APP...]", Short: "Block calls from other apps, for some apps or the whole rack",
			Long: "Close the apps that you list, or all apps with --all. Their services then\n" +
				"accept calls only from the apps listed under `allow` in the manifest, and open\n" +
				"connections from other apps are cut. Apps that link a shared resource can still\n" +
				"reach it.\n\n" +
				"The command exits when every node is enforcing the change.",
			Example: "  slipway apps network close billing\n  slipway apps network close --all\n" +
				"  slipway apps network close shop-test --outgoing",
		}),
		s.closeCommand(false, shell.Command{
			Use: "open [APP...]", Short: "Reopen apps, or the rack, after an admin closed them",
			Long: "Undo `slipway apps network close`. A service that has an `allow` list stays\n" +
				"closed, and every app stays closed while the whole rack is closed. --all reopens\n" +
				"the rack, but not the apps that were closed individually.",
			Example: "  slipway apps network open billing\n  slipway apps network open shop-test --outgoing",
		}))
	return c
}

// closeCommand completes the command that closes, or the one that opens.
func (s CLI) closeCommand(closed bool, command shell.Command) *cobra.Command {
	var all, outgoing bool
	command.Names, command.Args = shell.AppNames, cobra.ArbitraryArgs
	command.Check = func(_ context.Context, args []string) error {
		if all == (len(args) > 0) || all && outgoing {
			return shell.Usage("name some apps, or write only --all")
		}
		return nil
	}
	command.Run = s.OnRack(func(ctx context.Context, c shell.Call) error {
		if err := s.closeNetwork(ctx, c.Rack, c.Args, outgoing, closed); err != nil {
			return err
		}
		var n api.Network
		if err := s.Step("Waiting for the nodes", func() (_ string, err error) {
			n, err = s.awaitRules(ctx, c.Rack)
			return "", err
		}); err != nil {
			return err
		}
		s.noteClosed(&n, c.Args, outgoing, closed)
		return s.Print(n, shell.Nothing)
	})
	c := s.NewCommand(command)
	c.Flags().BoolVar(&all, "all", false, "apply to the whole rack, including apps created later")
	c.Flags().BoolVar(&outgoing, "outgoing", false, "apply to the apps' outgoing calls instead of their incoming calls")
	return c
}

// closeNetwork closes or opens some apps; without any, the rack.
func (s CLI) closeNetwork(ctx context.Context, rack *client.Client, apps []string, outgoing, closed bool) error {
	verb, change := "Opening ", rack.CloseApp
	if closed {
		verb = "Closing "
	}
	if outgoing {
		verb, change = verb+"the outgoing calls of ", rack.ConfineApp
	}
	if len(apps) == 0 {
		return s.Step(verb+"the rack", func() (string, error) { return "", rack.CloseRack(ctx, closed) })
	}
	for _, app := range apps {
		if err := s.Step(verb+app, func() (string, error) { return "", change(ctx, api.AppName(app), closed) }); err != nil {
			return err
		}
	}
	return nil
}

// noteClosed says what a change leaves to do.
func (s CLI) noteClosed(n *api.Network, apps []string, outgoing, closed bool) {
	named := func(app api.AppName) bool { return len(apps) == 0 || slices.Contains(apps, string(app)) }
	if !closed && !outgoing && slices.ContainsFunc(n.Rules, func(r api.AllowRule) bool { return named(r.App) }) {
		s.Say("note: some services are still closed; see: slipway apps network")
	}
	for _, c := range n.Calls {
		if closed && c.Passed > 0 && c.Refusal != "" && (outgoing && named(c.FromApp) || !outgoing && named(c.App)) {
			s.Say("note: %s has called %s, and is refused now; see: slipway apps network", caller(c.FromApp, c.FromService),
				caller(c.App, c.Service))
		}
	}
}

// rulesTries is how often the nodes are asked whether they have the newest rules, with rulesPause in between.
const rulesTries, rulesPause = 40, 250 * time.Millisecond

// awaitRules waits until all nodes enforce the newest rules.
func (s CLI) awaitRules(ctx context.Context, rack *client.Client) (n api.Network, err error) {
	tries := 0
	work := rackWork("network change", "apps network")
	err = s.Await(ctx, work, rulesPause, func() (_ bool, err error) {
		if n, err = rack.Network(ctx, ""); err != nil || len(n.Behind) == 0 {
			return err == nil, err
		}
		tries++
		if tries < rulesTries {
			return false, nil
		}
		return true, api.Errorf(api.CodeUnavailable, "the rack has the change, but not every node enforces it yet: %s; "+
			"a node does as soon as it is back, see: slipway nodes", nodesBehindText(n.Behind))
	})
	return n, err
}

// namedNodesMax is how many nodes a text names.
const namedNodesMax = 3

func nodesBehindText(behind map[string]string) string {
	var parts []string
	for _, node := range slices.Sorted(maps.Keys(behind))[:min(len(behind), namedNodesMax)] {
		parts = append(parts, fmt.Sprintf("%s (%s)", node, behind[node]))
	}
	if len(behind) > namedNodesMax {
		parts = append(parts, fmt.Sprintf("and %d more", len(behind)-namedNodesMax))
	}
	return shell.Clean(strings.Join(parts, ", "))
}

func (s CLI) showNetwork(ctx context.Context, c shell.Call) error {
	n, err := c.Rack.Network(ctx, api.AppName(s.AppFlag))
	if err != nil {
		return err
	}
	if len(n.Behind) > 0 {
		s.Say("warning: on some nodes the rules may not hold, and calls may be missing: %s", nodesBehindText(n.Behind))
	}
	return s.Print(n, func() error {
		if err := s.printRules(&n); err != nil {
			return err
		}
		if err := s.printCalls(n.Calls); err != nil || len(n.Needed) == 0 {
			return err
		}
		return s.Println("\nSo that these calls go on when their apps are closed, add to the manifests:\n" +
			neededText(n.Needed))
	})
}

func (s CLI) printRules(n *api.Network) error {
	text := "Apps can call each other, unless they are closed."
	if n.Closed {
		text = "The rack is closed: apps can call only the services that allow them."
	}
	if len(n.Confined) > 0 {
		text += "\nThese can call no other app: " + appList(n.Confined, 0)
	}
	if err := s.Println(text + "\n"); err != nil || len(n.Rules) == 0 {
		return err
	}
	var rows [][]string
	for _, r := range n.Rules {
		allowed := appList(slices.Concat(r.Allow, r.Linked), r.Hidden)
		if allowed == "" {
			allowed = "no other app"
		}
		rows = append(rows, []string{caller(r.App, r.Service), r.By, allowed})
	}
	if err := s.Table([]string{"SERVICE", "CLOSED BY", "ALLOWS"}, rows); err != nil {
		return err
	}
	return s.Println("")
}

func (s CLI) printCalls(calls []api.Call) error {
	if len(calls) == 0 {
		return s.Println("No calls between apps were counted.")
	}
	var rows [][]string
	for _, c := range calls {
		now := "allowed"
		if c.Refusal != "" {
			now = "refused"
		}
		rows = append(rows, []string{caller(c.FromApp, c.FromService), caller(c.App, c.Service),
			strconv.FormatUint(c.Passed, 10), strconv.FormatUint(c.Refused, 10), s.Ago(c.Last()), now})
	}
	return s.Table([]string{"FROM", "TO", "PASSED", "REFUSED", "LAST", "NOW"}, rows)
}

func caller(app api.AppName, service api.ServiceName) string {
	if app == "" {
		return "another app"
	}
	return api.ServiceKey{App: app, Service: service}.String()
}

func appList(apps []api.AppName, hidden int) string {
	var names []string
	for _, app := range apps {
		names = append(names, string(app))
	}
	if hidden > 0 {
		names = append(names, fmt.Sprintf("%d that your token cannot see", hidden))
	}
	return strings.Join(names, ", ")
}

// neededText returns the lines for the manifests. The rules are sorted by app.
func neededText(rules []api.AllowRule) string {
	sections := map[api.AppName]map[string]string{}
	for _, r := range rules {
		section, name := "services", string(r.Service)
		if r.Service.Resource().Service() == r.Service {
			section, name = "resources", string(r.Service.Resource())
		}
		line := fmt.Sprintf("  %s:\n    allow: [%s]", name, appList(r.Allow, 0))
		if r.Hidden > 0 {
			line += " # and " + appList(nil, r.Hidden) + "; ask an admin"
		}
		if sections[r.App] == nil {
			sections[r.App] = map[string]string{}
		}
		sections[r.App][section] += line + "\n"
	}
	var b strings.Builder
	for _, app := range slices.Sorted(maps.Keys(sections)) {
		fmt.Fprintf(&b, "\n# %s\n", app)
		for _, section := range slices.Sorted(maps.Keys(sections[app])) {
			fmt.Fprintf(&b, "%s:\n%s", section, sections[app][section])
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// closedText says in which directions an admin has closed an app.
func closedText(a *api.AppInfo) string {
	var parts []string
	if a.Closed {
		parts = append(parts, "to calls of other apps")
	}
	if a.Confined {
		parts = append(parts, "calls no other app")
	}
	return strings.Join(parts, ", ")
}
