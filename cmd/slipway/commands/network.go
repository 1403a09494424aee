package commands

import (
	"cmp"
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
		Use: "network", Short: "Show and control the calls between apps",
		Long: "Show which apps may call which services, and which services have called other\n" +
			"apps in the last 90 days. Pass -a to show only one app.\n\n" +
			"An allowance lets an app call every port of a service although no manifest says\n" +
			"so. It comes from an upgrade or from an admin, and is listed with the manifest\n" +
			"line that replaces it.\n\n" +
			"PASSED and REFUSED count both connections and requests that go through the\n" +
			"routers.",
		Example: "  slipway apps network\n  slipway apps network -a shop --json",
		Run:     s.OnRack(s.showNetwork),
	})
	c.AddCommand(
		s.closeCommand(true, shell.Command{
			Use: "close APP[/SERVICE]...", Short: "Block calls from other apps, or remove one allowance",
			Long: "Close the apps that you list. They lose their allowances, and even their\n" +
				"declared ports accept calls only from the apps listed under `allow` in the\n" +
				"manifest. Open connections from other apps are cut. Apps that link a shared\n" +
				"resource can still reach it.\n\n" +
				"With --from, remove only that app's allowance for the services that you list.\n\n" +
				"The command exits when every node is enforcing the change.",
			Example: "  slipway apps network close billing\n  slipway apps network close billing/worker --from shop\n" +
				"  slipway apps network close shop-test --outgoing",
		}),
		s.closeCommand(false, shell.Command{
			Use: "open APP[/SERVICE]...", Short: "Let one app call a service, or undo close",
			Long: "With --from, give that app an allowance for the services that you list. It can\n" +
				"then call all their ports, until their manifest has an `allow` list for them.\n\n" +
				"Without --from, undo `slipway apps network close`: the app's team can call its\n" +
				"declared ports again. Its allowances do not come back.",
			Example: "  slipway apps network open billing/worker --from shop\n  slipway apps network open billing\n" +
				"  slipway apps network open shop-test --outgoing",
		}))
	return c
}

// networkChange is what the flags of close and open say.
type networkChange struct {
	closed, all, outgoing bool
	from                  string
}

func (n *networkChange) check(_ context.Context, args []string) error {
	if n.all == (len(args) > 0) || n.all && (n.outgoing || n.from != "") {
		return shell.Usage("name some apps, or some services with --from")
	}
	for _, arg := range args {
		if strings.Contains(arg, "/") != (n.from != "") || n.from != "" && n.outgoing {
			return shell.Usage("write either APP, or APP/SERVICE with --from CALLER")
		}
	}
	return nil
}

// closeCommand completes the command that closes, or the one that opens.
func (s CLI) closeCommand(closed bool, command shell.Command) *cobra.Command {
	change := &networkChange{closed: closed}
	command.Names, command.Args, command.Check = shell.AppNames, cobra.ArbitraryArgs, change.check
	command.Run = s.OnRack(func(ctx context.Context, c shell.Call) error {
		apply := s.closeNetwork
		if change.from != "" {
			apply = s.setAllowances
		}
		if err := apply(ctx, c.Rack, c.Args, change); err != nil {
			return err
		}
		var n api.Network
		if err := s.Step("Waiting for the nodes", func() (_ string, err error) {
			n, err = s.awaitRules(ctx, c.Rack)
			return "", err
		}); err != nil {
			return err
		}
		s.noteClosed(&n, c.Args, change.outgoing, closed)
		return s.Print(n, shell.Nothing)
	})
	c := s.NewCommand(command)
	c.Flags().StringVar(&change.from, "from", "", "app whose allowance to change")
	c.Flags().BoolVar(&change.outgoing, "outgoing", false,
		"apply to the apps' outgoing calls instead of their incoming calls")
	c.Flags().BoolVar(&change.all, "all", false, "apply to the whole rack, including apps created later")
	c.Flags().Lookup("all").Hidden = true // from before apps were closed by default
	return c
}

// setAllowances adds or removes the allowances of one app for some services, each written as APP/SERVICE.
func (s CLI) setAllowances(ctx context.Context, rack *client.Client, services []string, change *networkChange) error {
	verb := "Opening %s to %s"
	if change.closed {
		verb = "Closing %s to %s"
	}
	for _, name := range services {
		app, service, _ := strings.Cut(name, "/")
		allowance := api.Allowance{From: api.AppName(change.from), Service: api.ServiceName(service)}
		if err := s.Step(fmt.Sprintf(verb, name, change.from), func() (string, error) {
			return "", rack.SetAllowance(ctx, api.AppName(app), allowance, !change.closed)
		}); err != nil {
			return err
		}
	}
	return nil
}

// closeNetwork closes or opens some apps; without any, the rack.
func (s CLI) closeNetwork(ctx context.Context, rack *client.Client, apps []string, n *networkChange) error {
	verb, change, closed := "Opening ", rack.CloseApp, n.closed
	if closed {
		verb = "Closing "
	}
	if n.outgoing {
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
		return s.Println("\nTo replace the allowances, add to the manifests:\n" + neededText(n.Needed))
	})
}

func (s CLI) printRules(n *api.Network) error {
	text := "An app can call the declared ports of its team's apps, and the services that allow it."
	if n.Closed {
		text = "The rack is closed: apps can call only the services that allow them."
	} else if !n.ClosedByDefault {
		text = "Until the rack's upgrade is complete, apps can call each other unless they are closed."
	}
	if len(n.Confined) > 0 {
		text += "\nThese can call no other app: " + appList(n.Confined, 0)
	}
	if err := s.Println(text + "\n"); err != nil {
		return err
	}
	var rules, allowances [][]string
	for _, r := range n.Rules {
		allowed := cmp.Or(appList(slices.Concat(r.Allow, r.Linked), r.Hidden), "no other app")
		rules = append(rules, []string{caller(r.App, r.Service), r.By, allowed})
	}
	for _, r := range n.Allowances {
		allowances = append(allowances, []string{caller(r.App, r.Service), appList(r.Allow, r.Hidden)})
	}
	if err := s.printSection([]string{"SERVICE", "CLOSED BY", "ALLOWS"}, rules); err != nil {
		return err
	}
	return s.printSection([]string{"SERVICE", "ALLOWANCE FOR"}, allowances)
}

// printSection prints a table and an empty line, or nothing if there are no rows.
func (s CLI) printSection(head []string, rows [][]string) error {
	if len(rows) == 0 {
		return nil
	}
	if err := s.Table(head, rows); err != nil {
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
		section, name := r.Service.InManifest()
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
