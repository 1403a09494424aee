package commands

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) loginsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "logins", Short: "Let people and CI jobs log in without a static token",
		Long: "Show the OpenID Connect provider of the rack, the audience for CI jobs, and the people who have\n" +
			"logged in. Rules say who gets which role.",
		Example: "  slipway logins\n  slipway logins rules set ops --group ops --role admin\n  slipway logins remove ann@example.com",
		Run:     func(ctx context.Context, _ []string) error { return s.showLogins(ctx) },
	})
	c.AddCommand(s.loginProviderCommand(), s.loginRulesCommand(),
		s.NewCommand(shell.Command{
			Use: "remove PERSON", Short: "End the logins of a person, and refuse new ones", Args: shell.Between(1, 1),
			Loss: shell.Loses("All logins and open shells of %s end, and new ones are refused."),
			Long: "Log a person out of all browsers and CLIs. Open shells and other streams end within seconds. The\n" +
				"person cannot log in again, whatever the provider says, until you run `slipway logins admit`.",
			Example: "  slipway logins remove ann@example.com",
			Run: func(ctx context.Context, args []string) error {
				return s.changeLogins(ctx, "Removing", "removed", args[0], (*client.Client).RemovePerson)
			},
		}),
		s.NewCommand(shell.Command{
			Use: "admit PERSON", Short: "Let a person who was removed log in again", Args: shell.Between(1, 1),
			Long:    "Undo `slipway logins remove`. The person must log in again, and a rule must give a role.",
			Example: "  slipway logins admit ann@example.com",
			Run: func(ctx context.Context, args []string) error {
				return s.changeLogins(ctx, "Admitting", "admitted", args[0], (*client.Client).AdmitPerson)
			},
		}))
	return c
}

// changeLogins makes a call that takes the name of a person or a rule.
func (s CLI) changeLogins(
	ctx context.Context, doing, done, name string, call func(*client.Client, context.Context, string) error,
) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	err = s.Step(doing+" "+shell.OneLine(name), func() (string, error) { return "", call(rack, ctx, name) })
	if err != nil {
		return err
	}
	return s.Print(map[string]string{done: name}, shell.Nothing)
}

func (s CLI) showLogins(ctx context.Context) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	all, err := rack.Logins(ctx)
	if err != nil {
		return err
	}
	fields := []string{"Provider", "none"}
	if p := all.Provider; p != nil {
		fields = []string{"Provider", p.Issuer, "Client", p.ClientID, "Redirect URL", p.RedirectURL(),
			"Scopes", strings.Join(p.Scopes, " "), "Groups claim", p.GroupsClaim}
	}
	var rows [][]string
	for _, p := range all.People {
		status, role, apps := "logged out", "-", "-"
		switch {
		case p.Removed:
			status = "removed"
		case p.Token != nil:
			status, role, apps = "logged in", p.Token.Role, tokenApps(*p.Token)
			if !p.Renews {
				status = "logged in, no renewal"
			}
		}
		rows = append(rows, []string{p.Name, status, role, apps, s.Ago(p.Checked), cmp.Or(strings.Join(p.Groups, ","), "-")})
	}
	return s.Print(all, func() error {
		if err := s.PrintFields(append(fields, "CI audience", all.Audience)...); err != nil || len(rows) == 0 {
			return err
		}
		if err := s.Println(""); err != nil {
			return err
		}
		return s.Table([]string{"PERSON", "STATUS", "ROLE", "APPS", "CHECKED", "GROUPS"}, rows)
	})
}

func (s CLI) loginProviderCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "provider", Short: "Show, set and remove the OpenID Connect provider", Example: "  slipway logins provider",
		Long: "Show the provider through which people log in, and who has, as `slipway logins` does.",
		Run:  func(ctx context.Context, _ []string) error { return s.showLogins(ctx) },
	})
	c.AddCommand(s.setLoginProviderCommand(), s.NewCommand(shell.Command{
		Use: "remove", Short: "Remove the provider", Example: "  slipway logins provider remove",
		Loss: shell.Loses("The rack forgets the provider, its secret and the rules for subjects. All people are logged out."),
		Long: "Remove the provider, and end the logins of all people. Rules for a subject go too.",
		Run: func(ctx context.Context, _ []string) error {
			return s.changeLogins(ctx, "Removing the", "removed", "provider",
				func(rack *client.Client, ctx context.Context, _ string) error { return rack.RemoveLoginProvider(ctx) })
		},
	}))
	return c
}

func (s CLI) setLoginProviderCommand() *cobra.Command {
	var p api.LoginProvider
	c := s.NewCommand(shell.Command{
		Use: "set ISSUER", Short: "Set the OpenID Connect provider", Args: shell.Between(1, 1),
		Long: "Let people log in through an OpenID Connect provider. Register the rack there as a confidential\n" +
			"client, with the redirect URL CONSOLE/console/login/callback. Its secret is read from standard input.\n" +
			"Another issuer or client ends the logins of all people.",
		Example: "  slipway logins provider set https://id.example.com --client-id slipway --scope email,groups < secret",
		Run: func(ctx context.Context, args []string) error {
			p.Issuer = args[0]
			if p.ClientID == "" {
				return shell.Usage("--client-id is missing; the provider shows it where you have registered the rack")
			}
			return s.setLoginProvider(ctx, p)
		},
	})
	c.Flags().StringVar(&p.ClientID, "client-id", "", "the ID of the rack at the provider")
	c.Flags().StringSliceVar(&p.Scopes, "scope", nil, "scopes to ask for beside openid (default: profile,email)")
	c.Flags().StringVar(&p.GroupsClaim, "groups-claim", "groups", "the claim with the groups; dots lead into objects")
	c.Flags().StringVar(&p.Console, "console", "", "where browsers reach the console (default: as slipway console does)")
	return c
}

func (s CLI) setLoginProvider(ctx context.Context, p api.LoginProvider) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	if p.Console == "" {
		if p.Console, err = s.consoleAddress(ctx, rack, false); err != nil {
			return err
		}
	}
	secret, err := s.ReadSecret(ctx, "Client secret: ")
	if err != nil {
		return err
	}
	text, err := shell.Decode([]byte(secret))
	if err != nil {
		return shell.Usage("read the client secret: %w", err)
	}
	err = s.Step("Setting the provider "+shell.OneLine(p.Issuer), func() (string, error) {
		p, err = rack.PutLoginProvider(ctx, p, strings.TrimSpace(string(text)))
		return "", err
	})
	if err != nil {
		return err
	}
	s.Say("The provider must know the redirect URL %s. Only a login shows whether it accepts the client.",
		shell.OneLine(p.RedirectURL()))
	s.Say("Nobody gets in without a rule; see: slipway logins rules")
	return s.Print(p, shell.Nothing)
}
