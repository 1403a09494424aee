package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) tokensCommand() *cobra.Command {
	all := false
	list := func(ctx context.Context, _ []string) error { return s.listTokens(ctx, all) }
	c := s.NewCommand(shell.Command{
		Use: "tokens", Short: "List, create and remove access tokens", Run: list,
		Long: "List the access tokens of the rack. Their secrets are not shown. An admin can do everything, a\n" +
			"deployer everything within apps, and a viewer can only read.",
		Example: "  slipway tokens\n  slipway tokens create ci --role deployer --app hello --expires 90d\n  slipway tokens remove ci",
	})
	lister := s.NewCommand(shell.Command{Use: "list", Short: "List tokens", Long: "List the access tokens of the rack.",
		Example: "  slipway tokens list --all", Run: list})
	for _, one := range []*cobra.Command{c, lister} {
		one.Flags().BoolVar(&all, "all", false, "include the tokens of machines")
	}
	c.AddCommand(lister, s.createTokenCommand(), s.NewCommand(shell.Command{
		Use: "remove TOKEN", Names: shell.TokenNames, Short: "Remove a token", Args: shell.Between(1, 1),
		Loss:    shell.Loses("Token %s stops working at once, and for good."),
		Example: "  slipway tokens remove ci",
		Long: "Delete a token, by its name or ID. It stops working at once, and open streams end within seconds.\n" +
			"You cannot delete the last admin token that does not expire.",
		Run: func(ctx context.Context, args []string) error { return s.deleteToken(ctx, args[0]) },
	}))
	return c
}

func (s CLI) createTokenCommand() *cobra.Command {
	t, expires, secretOnly := client.NewToken{}, "", false
	var apps, teams []string
	c := s.NewCommand(shell.Command{
		Use: "create NAME", Short: "Create a token", Args: shell.Between(1, 1),
		Long: "Create a token and print its secret. It is shown only once. The audit log names the holder of the\n" +
			"token by its name.",
		Example: "  slipway tokens create ann --role admin\n  slipway tokens create ci --role deployer --app hello --app shop --expires 90d\n" +
			"  slipway tokens create wall --role viewer --json",
		Run: func(ctx context.Context, args []string) error {
			t.Name = args[0]
			for _, app := range apps {
				t.Apps = append(t.Apps, api.AppName(app))
			}
			for _, team := range teams {
				t.Teams = append(t.Teams, api.TeamName(team))
			}
			var err error
			if t.Life, err = shell.ParseLife(expires); err != nil {
				return err
			}
			if t.Role == "" {
				return shell.Usage("--role is missing: admin, deployer, proposer or viewer")
			}
			return s.createToken(ctx, t, secretOnly)
		},
	})
	c.Flags().StringVar(&t.Role, "role", "", "admin, deployer, proposer or viewer")
	c.Flags().StringArrayVarP(&apps, "app", "a", nil, "limit it to this app; may be repeated (default: all apps)")
	c.Flags().StringArrayVar(&teams, "team", nil, "limit it to the apps of this team, beside --app; may be repeated")
	c.Flags().StringVar(&expires, "expires", "", "when it expires: 90d, 12h (default: never)")
	c.Flags().BoolVar(&secretOnly, "secret-only", false, "print nothing but the secret to standard output")
	return c
}

func (s CLI) listTokens(ctx context.Context, all bool) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	tokens, err := rack.Tokens(ctx)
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
	return strings.Join(names, ",")
}

func (s CLI) expiry(t api.Token) string {
	switch {
	case t.Expires.IsZero():
		return "never"
	case !s.Now().Before(t.Expires):
		return "expired"
	}
	return t.Expires.UTC().Format(shell.StampLayout)
}

func (s CLI) createToken(ctx context.Context, t client.NewToken, secretOnly bool) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	s.Quiet = s.Quiet || secretOnly
	var doc struct {
		Token  api.Token `json:"token"`
		Secret string    `json:"secret"`
	}
	err = s.Step("Creating token "+shell.OneLine(t.Name), func() (string, error) {
		doc.Token, doc.Secret, err = rack.CreateToken(ctx, t)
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

func (s CLI) deleteToken(ctx context.Context, token string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	err = s.Step("Deleting token "+shell.OneLine(token), func() (string, error) {
		return "", rack.DeleteToken(ctx, token)
	})
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"token": token, "deleted": true}, shell.Nothing)
}
