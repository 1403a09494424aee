package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) tokensCommand() *cobra.Command {
	all := false
	list := s.OnRack(func(ctx context.Context, c shell.Call) error { return s.listTokens(ctx, c, all) })
	c := s.NewCommand(shell.Command{
		Use: "tokens", Short: "List, create and remove access tokens", Run: list,
		Long: "List the rack's access tokens. Their secrets are never shown.\n\n" +
			"Each token has a role. An admin can do everything, a deployer can do everything\n" +
			"within apps, and a viewer can only read.",
		Example: "  slipway rack tokens\n  slipway rack tokens create ci --role deployer --app hello --expires 90d\n" +
			"  slipway rack tokens remove ci",
	})
	lister := s.NewCommand(shell.Command{Use: "list", Short: "List tokens", Long: "List the rack's access tokens.",
		Example: "  slipway rack tokens list --all", Run: list})
	for _, one := range []*cobra.Command{c, lister} {
		one.Flags().BoolVar(&all, "all", false, "include the machines' tokens")
	}
	c.AddCommand(lister, s.createTokenCommand(), s.inviteCommand(), s.NewCommand(shell.Command{
		Use: "remove TOKEN", Names: shell.TokenNames, Short: "Remove a token", Args: shell.Between(1, 1),
		Loss:    shell.Loses("Token %s stops working at once, and for good."),
		Example: "  slipway rack tokens remove ci",
		Long: "Revoke a token, by its name or ID. The token stops working immediately, and its\n" +
			"open streams are closed within seconds. You cannot remove the last admin token\n" +
			"that never expires.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.deleteToken(ctx, c, c.Args[0]) }),
	}))
	return c
}

// tokenFlags are the flags that describe a new token.
type tokenFlags struct {
	role, expires     string
	apps, teams, also []string
}

func (f *tokenFlags) add(flags *pflag.FlagSet) {
	flags.StringVar(&f.role, "role", "", "admin, team-admin, deployer, proposer or viewer")
	flags.StringArrayVarP(&f.apps, "app", "a", nil, "limit the token to this app; may be repeated (default: all apps)")
	flags.StringArrayVar(&f.teams, "team", nil,
		"limit the token to this team's apps, in addition to any --app; may be repeated")
	flags.StringArrayVar(&f.also, "also", nil,
		"additional role, as ROLE=APP, ROLE=team:TEAM, or ROLE for all apps; may be repeated")
	flags.StringVar(&f.expires, "expires", "", "how long the token lasts, such as 90d or 12h (default: never expires)")
}

func (f *tokenFlags) token(name string) (t client.NewToken, err error) {
	t.Name, t.Role = name, f.role
	for _, app := range f.apps {
		t.Apps = append(t.Apps, api.AppName(app))
	}
	for _, team := range f.teams {
		t.Teams = append(t.Teams, api.TeamName(team))
	}
	for _, text := range f.also {
		role, where, limited := strings.Cut(text, "=")
		g := api.Access{Role: role}
		if team, ok := strings.CutPrefix(where, "team:"); ok {
			g.Teams = []api.TeamName{api.TeamName(team)}
		} else if limited {
			g.Apps = []api.AppName{api.AppName(where)}
		}
		t.Also = append(t.Also, g)
	}
	if t.Life, err = shell.ParseLife(f.expires); err == nil && t.Role == "" {
		err = shell.Usage("--role is missing: admin, team-admin, deployer, proposer or viewer")
	}
	return t, err
}

func (s CLI) createTokenCommand() *cobra.Command {
	f, secretOnly := tokenFlags{}, false
	var t client.NewToken
	c := s.NewCommand(shell.Command{
		Use: "create NAME", Short: "Create a token", Args: shell.Between(1, 1),
		Long: "Create an access token and print its secret, which is shown only once. The\n" +
			"audit log records the token's actions under NAME.",
		Example: "  slipway rack tokens create ann --role admin\n  slipway rack tokens create ci --role deployer --app hello --app shop --expires 90d\n" +
			"  slipway rack tokens create bob --role deployer --app staging --also proposer=production --also viewer\n" +
			"  slipway rack tokens create wall --role viewer --json",
		Check: func(_ context.Context, args []string) (err error) {
			t, err = f.token(args[0])
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.createToken(ctx, c, t, secretOnly)
		}),
	})
	f.add(c.Flags())
	c.Flags().BoolVar(&secretOnly, "secret-only", false, "print only the secret to standard output")
	return c
}

func (s CLI) inviteCommand() *cobra.Command {
	f := tokenFlags{}
	var t client.NewToken
	c := s.NewCommand(shell.Command{
		Use: "invite NAME", Short: "Invite a colleague with a link", Args: shell.Between(1, 1),
		Long: "Print an invitation link to send to a colleague. The link works once, and\n" +
			"expires after seven days. It signs your colleague in to the console, and shows\n" +
			"a command that logs in their CLI. Only your colleague sees the token.\n\n" +
			"A new invitation with the same name replaces the previous one.",
		Example: "  slipway rack tokens invite ann --role deployer --team shop",
		Check: func(_ context.Context, args []string) (err error) {
			t, err = f.token(args[0])
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.invite(ctx, c, t)
		}),
	})
	f.add(c.Flags())
	return c
}

func (s CLI) invite(ctx context.Context, c shell.Call, t client.NewToken) error {
	address, err := s.consoleAddress(ctx, c.Rack, false)
	if err != nil {
		return err
	}
	link, err := c.Rack.Invite(ctx, t)
	if err != nil {
		return err
	}
	at := address + "/console/sign-in#" + link.Secret
	return s.Print(map[string]any{"url": at, "expires": link.Expires.UTC()}, func() error {
		fmt.Fprintf(s.Err, "Send this link to %s. It works once, until %s.\n", t.Name,
			link.Expires.UTC().Format(shell.StampLayout))
		return s.Println(at)
	})
}

func (s CLI) listTokens(ctx context.Context, c shell.Call, all bool) error {
	tokens, err := c.Rack.Tokens(ctx)
	if err != nil {
		return err
	}
	shown, rows := []api.Token{}, [][]string{}
	for _, t := range tokens {
		if all || api.UserRole(t.Role) {
			shown = append(shown, t)
			rows = append(rows, []string{t.Name, t.Role, tokenApps(t), cmp.Or(s.Ago(t.Created), "-"), s.expiry(t), t.ID})
		}
	}
	return s.Print(shown, func() error {
		return s.Table([]string{"NAME", "ROLE", "APPS", "CREATED", "EXPIRES", "ID"}, rows)
	})
}

func tokenApps(t api.Token) string {
	if !t.Limited() {
		return "all apps"
	}
	names := t.Scope()
	for i, a := range t.Apps {
		if slices.Contains(t.Deleted, a) {
			names[i] += " (deleted)"
		}
	}
	text := strings.Join(names, ",")
	for _, g := range t.Also {
		text += "; " + g.String()
	}
	return text
}

func (s CLI) expiry(t api.Token) string {
	switch {
	case !t.Invited.IsZero() && s.Now().Before(t.Invited):
		return "invited"
	case !t.Invited.IsZero():
		return "invitation expired"
	case t.Expires.IsZero():
		return "never"
	case !s.Now().Before(t.Expires):
		return "expired"
	}
	return t.Expires.UTC().Format(shell.StampLayout)
}

func (s CLI) createToken(ctx context.Context, c shell.Call, t client.NewToken, secretOnly bool) error {
	s.Quiet = s.Quiet || secretOnly
	var doc struct {
		Token  api.Token `json:"token"`
		Secret string    `json:"secret"`
	}
	err := s.Step("Creating token "+shell.OneLine(t.Name), func() (_ string, err error) {
		doc.Token, doc.Secret, err = c.Rack.CreateToken(ctx, t)
		return fmt.Sprintf("%s of %s, expires %s", doc.Token.Role, tokenApps(doc.Token), s.expiry(doc.Token)), err
	})
	if err != nil {
		return err
	}
	return s.Print(doc, func() error {
		if err := s.Println(doc.Secret); err != nil || secretOnly {
			return err
		}
		return s.Println("The secret is shown only once. Log in with it: slipway login ADDRESS --ca FILE")
	})
}

func (s CLI) deleteToken(ctx context.Context, c shell.Call, token string) error {
	err := s.Step("Deleting token "+shell.OneLine(token), func() (string, error) {
		return "", c.Rack.DeleteToken(ctx, token)
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"token": token, "deleted": true}, shell.Nothing)
}
