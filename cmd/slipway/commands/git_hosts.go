package commands

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) gitHostsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "hosts", Short: "List the git hosts", Run: s.OnRack(s.listGitHosts), Example: "  slipway git hosts",
		Long: "List the git hosts, such as GitHub or GitLab, whose repositories you can\n" +
			"connect apps to. Tokens and keys are never shown.",
	})
	c.AddCommand(s.addGitHostCommand(),
		s.NewCommand(shell.Command{
			Use: "allow NAME [RULE...]", Short: "Set which repositories non-admins can connect",
			Args: shell.Between(1, 1000),
			Long: "Add rules that let non-admins connect apps to a host's repositories:\n\n" +
				"  acme/*            any deployer can connect these repositories\n" +
				"  acme/shop=shop-*  only to apps whose names match shop-*\n" +
				"  acme/*=team:web   only to the apps of the team web\n\n" +
				"If you pass no rules, all existing rules are removed. Apps that are already\n" +
				"connected stay connected.",
			Example: "  slipway git hosts allow github 'acme/*=team:web'", Run: s.OnRack(s.allowAtGitHost),
		}),
		s.NewCommand(shell.Command{
			Use: "remove NAME", Short: "Remove a git host", Args: shell.Between(1, 1),
			Loss:    shell.Loses("The rack forgets git host %s with its token and its rules."),
			Long:    "Remove a git host and its token. Disconnect all apps from the host first.",
			Example: "  slipway git hosts remove gitlab",
			Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
				err := s.Step("Removing git host", func() (string, error) {
					return "", c.Rack.RemoveGitHost(ctx, c.Args[0])
				})
				if err != nil {
					return err
				}
				return s.Print(map[string]string{"removed": c.Args[0]}, shell.Nothing)
			}),
		}))
	return c
}

func (s CLI) addGitHostCommand() *cobra.Command {
	credential := ""
	var h api.GitHost
	roots := ""
	c := s.NewCommand(shell.Command{
		Use: "add URL", Short: "Add or replace a git host", Args: shell.Between(1, 1),
		Long: "Give the rack access to repositories on GitHub, GitLab, Gitea or Forgejo. On\n" +
			"standard input, pass the access token of the account that the rack should use\n" +
			"or, with --app-id, a GitHub App's private key. docs/guides/git.md lists the\n" +
			"required permissions.\n\n" +
			"If a host with the same name exists, it is replaced along with all its\n" +
			"settings.",
		Example: "  slipway git hosts add https://github.com --app-id 123456 < key.pem\n" +
			"  slipway git hosts add https://git.example.com --kind gitea --allow 'acme/*' < token",
		Check: func(ctx context.Context, args []string) (err error) {
			h.URL = args[0]
			if roots != "" {
				text, err := shell.ReadText(roots)
				h.Roots = string(text)
				if err != nil {
					return shell.Usage("read the certificates: %w", err)
				}
			}
			if h.AppID != 0 {
				credential, err = s.ReadInput(ctx, 64<<10)
			} else {
				credential, err = s.ReadSecret(ctx, "Token: ")
			}
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error { return s.putGitHost(ctx, c, h, credential) }),
	})
	f := c.Flags()
	f.StringVar((*string)(&h.Kind), "kind", "", "github, gitlab, gitea or forgejo (default: from the URL)")
	f.StringVar(&h.Name, "name", "", "name of the host (default: its kind)")
	f.Int64Var(&h.AppID, "app-id", 0, "the ID of the GitHub App")
	f.StringArrayVar(&h.Allow, "allow", nil, "repositories that deployers may connect, such as acme/*; may be repeated")
	shell.DurationVar(f, &h.Poll, "poll", 0, "how often the rack polls each repository (default 1m)")
	f.StringVar(&h.HookURL, "hook-url", "",
		"URL at which the host can send webhooks to the rack (default: the published console)")
	f.StringVar(&roots, "ca", "", "PEM file with the CA certificates that verify the host")
	return c
}

func (s CLI) putGitHost(ctx context.Context, c shell.Call, h api.GitHost, credential string) error {
	err := s.Step("Storing git host", func() (_ string, err error) {
		h, err = c.Rack.PutGitHost(ctx, h, credential)
		return h.Name + ", as " + shell.OneLine(h.Account), err
	})
	if err != nil {
		return err
	}
	return s.Print(h, shell.Nothing)
}

func (s CLI) allowAtGitHost(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.GitHosts(ctx)
	i := slices.IndexFunc(all, func(h api.GitHost) bool { return h.Name == c.Args[0] })
	if i < 0 {
		return cmp.Or[error](err, api.NotFoundSee("git host", c.Args[0], nil, "slipway git hosts"))
	}
	h := all[i]
	h.Allow = slices.Compact(slices.Sorted(slices.Values(append(h.Allow, c.Args[1:]...))))
	if len(c.Args) == 1 {
		h.Allow = nil
	}
	return s.putGitHost(ctx, c, h, "")
}

func (s CLI) listGitHosts(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.GitHosts(ctx)
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for _, h := range all {
			rows = append(rows, []string{h.Name, string(h.Kind), h.URL, h.Account, strings.Join(h.Allow, " ")})
		}
		return s.Table([]string{"NAME", "KIND", "URL", "ACCOUNT", "ALLOW"}, rows)
	})
}
