package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) alertsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "alerts", Short: "Send alerts to chat, a pager or email", Run: s.OnRack(s.listChannels),
		Long: "List the alert channels and silences. A channel is a chat, pager, mailbox or\n" +
			"webhook. It gets one message when a trouble in `slipway status` has lasted for\n" +
			"a minute, and another when the trouble is resolved. Channel URLs are never\n" +
			"shown.",
		Example: "  slipway rack alerts add - < url\n  slipway rack alerts test\n" +
			"  slipway rack alerts silence --for 2h -a shop",
	})
	c.AddCommand(
		s.NewCommand(shell.Command{
			Use: "list", Short: "List channels and silences", Run: s.OnRack(s.listChannels),
			Example: "  slipway rack alerts list --json",
			Long: "List the alert channels, or only one app's channels with -a. The columns show\n" +
				"how many messages were delivered to each channel, how many are queued, and how\n" +
				"many were dropped.",
		}),
		s.addChannelCommand(),
		s.channelCommand(s.removeChannel, shell.Command{
			Use: "remove NAME", Short: "Remove a channel", Args: shell.Between(1, 1), Names: shell.ChannelNames,
			Loss:    shell.Loses("The rack forgets channel %s with its URL, and the messages that wait for it."),
			Long:    "Remove an alert channel. Messages that are still queued for it are not sent.",
			Example: "  slipway rack alerts remove slack",
		}),
		s.channelCommand(s.testChannels, shell.Command{
			Use: "test [NAME]", Short: "Send a test message", Args: shell.Between(0, 1), Names: shell.ChannelNames,
			Long: "Send a test message to one channel, or to every channel that\n" +
				"`slipway rack alerts` lists. The command fails if a receiver does not accept the\n" +
				"message. For PagerDuty, it triggers an alert and then resolves it.",
			Example: "  slipway rack alerts test slack",
		}),
		s.silenceCommand(),
	)
	return c
}

// channelCommand returns a command for channels, which may be those of a team.
func (s CLI) channelCommand(run func(context.Context, shell.Call, api.TeamName) error, v shell.Command) *cobra.Command {
	team := ""
	v.Run = s.OnRack(func(ctx context.Context, c shell.Call) error { return run(ctx, c, api.TeamName(team)) })
	c := s.NewCommand(v)
	c.Flags().StringVar(&team, "team", "", "team that the channel belongs to")
	return c
}

// channelFlags are the flags of `slipway rack alerts add`.
type channelFlags struct {
	name, kind, secretFile, roots, team string
	deployments                         bool
}

func (s CLI) addChannelCommand() *cobra.Command {
	var f channelFlags
	var target api.ChannelTarget
	c := s.NewCommand(shell.Command{
		Use: "add URL", Short: "Add or replace a channel", Args: shell.Between(1, 1),
		Long: "Send a message to a URL whenever there is a trouble. To cover only certain\n" +
			"apps, pass -a or --team. The URL can be:\n\n" +
			"  https://hooks.slack.com/services/...\n" +
			"      Slack; Mattermost, Discord and Teams webhooks work too\n" +
			"  https://api.telegram.org/botTOKEN?chat_id=ID\n" +
			"  https://ntfy.sh/TOPIC\n" +
			"  https://events.pagerduty.com/integration/KEY/enqueue\n" +
			"  smtp://USER:PASSWORD@HOST?from=ADDRESS&to=ADDRESS\n" +
			"      email, with STARTTLS; smtps:// works too\n" +
			"  https://HOST/PATH\n" +
			"      a signed JSON webhook; with --kind heartbeat, a request every minute\n\n" +
			"For a self-hosted service, such as your own ntfy server, pass --kind. To keep\n" +
			"the URL out of your shell history, pass - and provide the URL on standard\n" +
			"input.\n\n" +
			"If a channel with the same name exists, it is replaced, and its queued messages\n" +
			"go to the new URL. At the same host, a webhook keeps its secret.",
		Example: "  slipway rack alerts add - --deployments -a shop < url\n" +
			"  slipway rack alerts add https://ntfy.example.com/rack --kind ntfy\n" +
			"  slipway rack alerts add https://watch.example.com/ping/rack --kind heartbeat",
		Check: func(ctx context.Context, args []string) (err error) {
			target, err = s.readChannelTarget(ctx, args[0], f)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.addChannel(ctx, c, target, f) }),
	})
	c.Flags().StringVar(&f.name, "name", "", "name of the channel (default: its kind)")
	c.Flags().StringVar(&f.team, "team", "", "cover only this team's apps, including apps added later")
	c.Flags().StringVar(&f.kind, "kind", "",
		"webhook, slack, mattermost, discord, teams, telegram, ntfy, pagerduty, mail or heartbeat (default: from the URL)")
	c.Flags().BoolVar(&f.deployments, "deployments", false, "also send a message when a deployment finishes")
	c.Flags().StringVar(&f.secretFile, "secret-file", "",
		"file with the secret for signing a webhook (default: generate a secret)")
	c.Flags().StringVar(&f.roots, "ca", "", "PEM file with the CA certificates that verify the receiver")
	c.ValidArgsFunction = cobra.NoFileCompletions
	return c
}

func (s CLI) addChannel(ctx context.Context, c shell.Call, target api.ChannelTarget, f channelFlags) error {
	var added api.StoredChannel
	err := s.Step("Adding channel", func() (_ string, err error) {
		added, err = c.Rack.PutChannel(ctx, client.NewChannel{
			ChannelKey: api.ChannelKey{App: api.AppName(s.AppFlag), Name: f.name, Team: api.TeamName(f.team)},
			Target:     target, Deployments: f.deployments, KeepSecret: f.secretFile == "",
		})
		return fmt.Sprintf("%s (%s at %s)", added.Name, added.Kind, shell.OneLine(added.To)), err
	})
	if err != nil {
		return err
	}
	if added.Kind == api.ChannelWebhook && f.secretFile == "" && !added.SecretKept {
		added.Secret = target.Secret
	}
	s.Say("Nothing was sent yet. Try it: %s", added.Command("test"))
	return s.Print(added, func() error {
		if added.Secret == "" {
			return nil
		}
		s.Say("Requests are signed with this secret. It is not shown again.")
		return s.Println(added.Secret)
	})
}

func (s CLI) readChannelTarget(ctx context.Context, url string, f channelFlags) (t api.ChannelTarget, err error) {
	t = api.ChannelTarget{URL: url, Kind: api.ChannelKind(f.kind), Secret: client.NewWebhookSecret()}
	if url == "-" {
		if t.URL, err = s.ReadSecret(ctx, "URL: "); err != nil {
			return t, err
		}
	}
	if f.secretFile != "" {
		text, err := shell.ReadText(f.secretFile)
		if err != nil {
			return t, shell.Usage("read the secret of the webhook: %w", err)
		}
		t.Secret = string(text)
	}
	if f.roots != "" {
		text, err := shell.ReadText(f.roots)
		if err != nil {
			return t, shell.Usage("read the certificates: %w", err)
		}
		t.Roots = string(text)
	}
	return t, nil
}

func (s CLI) listChannels(ctx context.Context, call shell.Call) error {
	all, err := call.Rack.Channels(ctx, api.AppName(s.AppFlag))
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for _, c := range all.Channels {
			about := cmp.Or(c.Owner(), "all")
			if c.Deployments {
				about += ", with deployments"
			}
			rows = append(rows, []string{c.Name, about, string(c.Kind), c.To, fmt.Sprint(c.Sent), fmt.Sprint(c.Waiting),
				fmt.Sprint(c.Dropped), c.Problem})
		}
		head := []string{"NAME", "APP", "KIND", "TO", "SENT", "WAITING", "DROPPED", "PROBLEM"}
		if err := s.Table(head, rows); err != nil {
			return err
		}
		return s.printSilences(all.Silences)
	})
}

// findChannels returns the channels with a name, or all for "". A name needs no -a if only one channel has it.
func (s CLI) findChannels(
	ctx context.Context, rack *client.Client, name string, team api.TeamName,
) ([]api.Channel, error) {
	all, err := rack.Channels(ctx, api.AppName(s.AppFlag))
	all.Channels = slices.DeleteFunc(all.Channels, func(c api.Channel) bool { return team != "" && c.Team != team })
	if err != nil || name == "" {
		return all.Channels, err
	}
	var known []string
	for _, c := range all.Channels {
		known = append(known, c.Name)
	}
	named := slices.DeleteFunc(all.Channels, func(c api.Channel) bool { return c.Name != name })
	switch {
	case len(named) == 0:
		return nil, api.NotFoundSee("channel", name, known, "slipway rack alerts")
	case len(named) > 1 && named[0].Owner() != "":
		return nil, shell.Usage("%d apps have a channel %s; name one with -a, or a team with --team", len(named), name)
	}
	return named[:1], nil
}

func (s CLI) removeChannel(ctx context.Context, c shell.Call, team api.TeamName) error {
	if c.Args[0] == "" {
		return shell.Usage("name the channel to remove; see: slipway rack alerts")
	}
	found, err := s.findChannels(ctx, c.Rack, c.Args[0], team)
	if err != nil {
		return err
	}
	k := found[0].ChannelKey
	err = s.Step("Removing "+channelName(k), func() (string, error) { return "", c.Rack.RemoveChannel(ctx, k) })
	if err != nil {
		return err
	}
	return s.Print(struct {
		api.ChannelKey
		Removed bool `json:"removed"`
	}{k, true}, shell.Nothing)
}

func channelName(k api.ChannelKey) string {
	if k.Owner() == "" {
		return "channel " + k.Name
	}
	return fmt.Sprintf("channel %s of %s", k.Name, k.Owner())
}

func (s CLI) testChannels(ctx context.Context, call shell.Call, team api.TeamName) error {
	found, err := s.findChannels(ctx, call.Rack, shell.First(call.Args), team)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return api.Errorf(api.CodeNotFound, "there is no channel to test; add one: slipway rack alerts add URL")
	}
	var sent []api.ChannelKey
	var failures []error
	for _, c := range found {
		err := s.Step("Sending to "+channelName(c.ChannelKey), func() (string, error) {
			return "", call.Rack.TestChannel(ctx, c.ChannelKey)
		})
		sent, failures = append(sent, c.ChannelKey), append(failures, err)
	}
	if err := errors.Join(failures...); err != nil {
		return err
	}
	return s.Print(sent, shell.Nothing)
}
