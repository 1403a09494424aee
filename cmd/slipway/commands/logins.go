package commands

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/textfile"
)

func (s CLI) loginsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "logins", Short: "Manage single sign-on for people and CI jobs",
		Long: "Show the rack's OpenID Connect provider, the audience that CI jobs must use,\n" +
			"and the people who have logged in. With a provider, people and CI jobs can log\n" +
			"in without a static token. Use `slipway rack logins rules` to decide who gets\n" +
			"which role.",
		Example: "  slipway rack logins\n  slipway rack logins rules set ops --group ops --role admin\n" +
			"  slipway rack logins remove ann@example.com",
		Run: s.OnRack(s.showLogins),
	})
	c.AddCommand(s.loginProviderCommand(), s.loginRulesCommand(),
		s.removePersonCommand(),
		s.NewCommand(shell.Command{
			Use: "admit PERSON", Short: "Allow a removed person to log in again", Args: shell.Between(1, 1),
			Long: "Undo `slipway rack logins remove`. The person then has to log in again, and\n" +
				"needs a rule that gives them a role.",
			Example: "  slipway rack logins admit ann@example.com",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				return s.changeLogins(ctx, c, "Admitting", "admitted", c.Args[0], (*client.Client).AdmitPerson)
			}),
		}))
	return c
}

func (s CLI) removePersonCommand() *cobra.Command {
	block := false
	c := s.NewCommand(shell.Command{
		Use: "remove PERSON", Short: "Remove a person's logins, tokens and pending approvals",
		Args: shell.Between(1, 1),
		Long: "Log a person out of every browser and CLI, and refuse their new logins until\n" +
			"you run `slipway rack logins admit`. Their open shells and other streams are\n" +
			"closed within seconds.\n\n" +
			"The static token with the person's name is revoked. So are the tokens that it\n" +
			"created, because the person has seen their secrets. The person's open proposals\n" +
			"are rejected, and proposals that they approved need a new approval.",
		Example: "  slipway rack logins remove ann@example.com\n  slipway rack logins remove bob@example.com --block",
		Loss: shell.AskRack(s.OnRack, func(ctx context.Context, c shell.Call) (string, error) {
			known, err := s.tokensKnownTo(ctx, c, c.Args[0])
			return "All logins, open shells and approvals of " + c.Args[0] + " end, and new ones are refused. " +
				"Tokens that are revoked: " + cmp.Or(strings.Join(known, ", "), "none") + ".", err
		}),
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			known, err := s.tokensKnownTo(ctx, c, c.Args[0])
			remove := (*client.Client).RemovePerson
			if block {
				remove = (*client.Client).BlockPerson
			}
			if err == nil {
				err = s.changeLogins(ctx, c, "Removing", "removed", c.Args[0], remove)
			}
			if err == nil && len(known) > 0 {
				s.Say("These tokens were revoked: %s", strings.Join(known, ", "))
			}
			return err
		}),
	})
	c.Flags().BoolVar(&block, "block", false, "block an email address even if it has never logged in")
	return c
}

// tokensKnownTo returns the static tokens whose secrets a person knows.
func (s CLI) tokensKnownTo(ctx context.Context, c shell.Call, person string) (names []string, err error) {
	tokens, err := c.Rack.Tokens(ctx)
	for _, t := range tokens {
		if api.UserRole(t.Role) && t.Person == nil && t.Job == nil && (t.Name == person || t.Creator == person) {
			names = append(names, t.Name)
		}
	}
	return names, err
}

// changeLogins makes a call that takes the name of a person or a rule.
func (s CLI) changeLogins(
	ctx context.Context, c shell.Call, doing, done, name string, call func(*client.Client, context.Context, string) error,
) error {
	err := s.Step(doing+" "+shell.OneLine(name), func() (string, error) { return "", call(c.Rack, ctx, name) })
	if err != nil {
		return err
	}
	return s.Print(map[string]string{done: name}, shell.Nothing)
}

func (s CLI) showLogins(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.Logins(ctx)
	if err != nil {
		return err
	}
	fields := []string{"Provider", "none"}
	if p := all.Provider; p != nil {
		fields = []string{"Provider", p.Issuer, "Client", p.ClientID, "Redirect URL", p.RedirectURL(),
			"Scopes", strings.Join(p.Scopes, " "), "Groups claim", p.GroupsClaim}
		if p.Parameters != "" {
			fields = append(fields, "Parameters", p.Parameters)
		}
		if p.TrustEmail {
			fields = append(fields, "Addresses", "trusted")
		}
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
		Use: "provider", Short: "Show, set and remove the OpenID Connect provider", Example: "  slipway rack logins provider",
		Long: "Show the provider that people log in through, and who has logged in. This is\n" +
			"the same as `slipway rack logins`.",
		Run: s.OnRack(s.showLogins),
	})
	c.AddCommand(s.setLoginProviderCommand(), s.NewCommand(shell.Command{
		Use: "remove", Short: "Remove the provider", Example: "  slipway rack logins provider remove",
		Loss: shell.Loses("The rack forgets the provider, its secret and the rules for subjects. All people are logged out."),
		Long: "Remove the provider and log out everyone who logged in through it. Rules that\n" +
			"match a subject are removed too.",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.changeLogins(ctx, c, "Removing the", "removed", "provider",
				func(rack *client.Client, ctx context.Context, _ string) error { return rack.RemoveLoginProvider(ctx) })
		}),
	}))
	return c
}

func (s CLI) setLoginProviderCommand() *cobra.Command {
	var p api.LoginProvider
	var parameters []string
	c := s.NewCommand(shell.Command{
		Use: "set ISSUER", Short: "Set the OpenID Connect provider", Args: shell.Between(1, 1),
		Long: "Let people log in through an OpenID Connect provider. First register the rack\n" +
			"with the provider as a confidential client, with the redirect URL\n" +
			"CONSOLE/console/login/callback. The client secret is read from standard input.\n\n" +
			"Changing the issuer or the client logs out everyone who logged in through the\n" +
			"provider.",
		Example: "  slipway rack logins provider set https://id.example.com --client-id slipway --scope email,groups < secret",
		Check: func(_ context.Context, args []string) error {
			p.Issuer = args[0]
			if p.ClientID == "" {
				return shell.Usage("--client-id is missing; the provider shows it where you have registered the rack")
			}
			query := url.Values{}
			for _, text := range parameters {
				name, value, ok := strings.Cut(text, "=")
				query.Add(name, value)
				if !ok {
					return shell.Usage("write --param as NAME=VALUE, such as prompt=consent")
				}
			}
			p.Parameters = query.Encode()
			return nil
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.setLoginProvider(ctx, c, p)
		}),
	})
	c.Flags().StringVar(&p.ClientID, "client-id", "", "the rack's client ID at the provider")
	c.Flags().StringSliceVar(&p.Scopes, "scope", nil,
		"scopes to request in addition to openid (default: profile,email)")
	c.Flags().StringVar(&p.GroupsClaim, "groups-claim", "groups",
		"claim that contains the groups; use dots for nested claims")
	c.Flags().StringArrayVar(&parameters, "param", nil,
		"query parameter for the provider's login page, as NAME=VALUE; may be repeated")
	c.Flags().BoolVar(&p.TrustEmail, "trust-email", false,
		"treat email addresses as verified if the provider does not say; safe only if users cannot set their own")
	c.Flags().StringVar(&p.Console, "console", "",
		"URL at which browsers reach the console (default: the same as slipway console)")
	return c
}

func (s CLI) setLoginProvider(ctx context.Context, c shell.Call, p api.LoginProvider) (err error) {
	if p.Console == "" {
		if p.Console, err = s.consoleAddress(ctx, c.Rack, false); err != nil {
			return err
		}
	}
	secret, err := s.ReadSecret(ctx, "Client secret: ")
	if err != nil {
		return err
	}
	err = s.Step("Setting the provider "+shell.OneLine(p.Issuer), func() (string, error) {
		p, err = c.Rack.PutLoginProvider(ctx, p, strings.TrimSpace(textfile.Decode(secret)))
		return "", err
	})
	if err != nil {
		return err
	}
	s.Say("The provider must know the redirect URL %s. Only a login shows whether it accepts the client.",
		shell.OneLine(p.RedirectURL()))
	if slices.Contains(p.Scopes, "offline_access") && !strings.Contains(p.Parameters, "prompt=") {
		s.Say("Many providers give a refresh token only with --param prompt=consent. Entra needs none.")
	}
	s.Say("Nobody gets in without a rule; see: slipway rack logins rules")
	return s.Print(p, shell.Nothing)
}
