package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) connectionCommands() []*cobra.Command {
	return []*cobra.Command{s.connectCommand(), s.gitDeployCommand(),
		s.pauseGitCommand(true, "pause", "Pause automatic deployments",
			"Stop deploying new commits until you run `slipway git resume`. The pause stays\n"+
				"in effect after a rollback.\n\n"+
				"A commit that is already being deployed continues. Previews and\n"+
				"`slipway git deploy` keep working."),
		s.pauseGitCommand(false, "resume", "Resume automatic deployments",
			"Resume automatic deployments after `slipway git pause`. If commits were pushed\n"+
				"during the pause, the newest one is deployed."),
		s.NewCommand(shell.Command{
			Use: "disconnect", Short: "Disconnect an app from its repository",
			Example: "  slipway git disconnect -a shop",
			Loss:    s.appLoses("stops following its repository, and loses its previews with their data."),
			Long: "Stop deploying from the app's git repository, and remove the app's previews.\n" +
				"The app itself keeps running.",
			Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
				return s.changeGit(ctx, c, "Disconnecting", (*client.Client).DisconnectGit)
			}),
		}),
		s.NewCommand(shell.Command{
			Use: "list", Short: "List the apps that are connected to a repository",
			Example: "  slipway git list", Run: s.OnRack(s.listGit),
			Long: "List the apps that are connected to a git repository, with each app's latest\n" +
				"commit and whether it was deployed.",
		}),
		s.NewCommand(shell.Command{
			Use: "runs", Short: "Show the deployment result of recent commits",
			Example: "  slipway git runs -a shop", Run: s.OnApp(s.listRuns),
			Long: "Show the app's git connection, and what happened to the recent commits on its\n" +
				"branch and in its pull requests.",
		}),
	}
}

func (s CLI) pauseGitCommand(paused bool, verb, short, long string) *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: verb, Short: short, Long: long, Example: "  slipway git " + verb + " -a shop",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			return s.changeGit(ctx, c, map[bool]string{true: "Pausing the pushes of", false: "Resuming the pushes of"}[paused],
				func(rack *client.Client, ctx context.Context, app api.AppName) error {
					return rack.PauseGit(ctx, app, paused)
				})
		}),
	})
}

// changeGit makes a call for the app that has no answer.
func (s CLI) changeGit(
	ctx context.Context, c shell.Call, what string, call func(*client.Client, context.Context, api.AppName) error,
) error {
	err := s.Step(what+" "+string(c.App), func() (string, error) { return "", call(c.Rack, ctx, c.App) })
	if err != nil {
		return err
	}
	return s.Print(map[string]api.AppName{"app": c.App}, shell.Nothing)
}

func (s CLI) connectCommand() *cobra.Command {
	var set api.GitSettings
	withToken := false
	c := s.NewCommand(shell.Command{
		Use: "connect REPOSITORY", Short: "Connect an app to a git repository", Args: shell.Between(1, 1),
		Long: "Connect an app to a branch of a git repository. The rack deploys the branch's\n" +
			"latest commit now, and deploys again whenever you push. The app is created if\n" +
			"it does not exist.\n\n" +
			"REPOSITORY is any HTTPS or SSH URL, or OWNER/NAME on one of the hosts in\n" +
			"`slipway git hosts`. For an SSH URL, the command prints a deploy key that you\n" +
			"need to add to the repository. For a private repository with an HTTPS URL, pass\n" +
			"an access token with --token-stdin. Commit statuses, checks and previews require\n" +
			"a git host.\n\n" +
			"To change a setting later, run the command again with all the settings that you\n" +
			"want to keep. The rack keeps the token until you pass a new one.",
		Example: "  slipway git connect https://git.example.com/acme/shop.git -a shop\n" +
			"  slipway git connect git@git.example.com:acme/shop.git -a shop\n" +
			"  slipway git connect https://git.example.com/acme/shop.git -a shop --token-stdin < token\n" +
			"  slipway git connect acme/all -a api -m services/api/slipway.yml --path services/api --path lib\n" +
			"  slipway git connect acme/shop -a production --tag 'v*' --wait-for-checks",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			err := s.CheckGuess(ctx, c.Rack, c.App, ".")
			token := ""
			if err == nil && withToken {
				token, err = s.ReadSecret(ctx, "Token: ")
			}
			if err == nil {
				err = s.EnsureApp(ctx, c.Rack, c.App)
			}
			if err != nil {
				return err
			}
			var info api.GitInfo
			set.Repository = c.Args[0]
			if err := s.Step("Connecting "+string(c.App), func() (string, error) {
				info, err = c.Rack.ConnectGit(ctx, c.App, set, token)
				return shell.OneLine(info.URL + ", " + info.Follows()), err
			}); err != nil {
				return err
			}
			s.sayConnected(&info)
			return s.Print(info, shell.Nothing)
		}),
	})
	f := c.Flags()
	f.StringVar(&set.Host, "host", "", "git host to use, if the rack has several")
	f.StringVar(&set.HostKey, "host-key", "", "the SSH server's fingerprint, as SHA256:... (default: the first one seen)")
	f.BoolVar(&withToken, "token-stdin", false, "read TOKEN or USER:TOKEN for an HTTPS URL from standard input")
	f.StringVar(&set.Branch, "branch", "", "branch to deploy (default: the repository's default branch)")
	f.StringVar(&set.Tag, "tag", "", "deploy the highest tag that matches this pattern instead of a branch")
	f.StringVar(&set.Dir, "dir", "", "the app's directory in the repository")
	f.StringVarP(&set.Manifest, "manifest", "m", "", "the manifest or Compose file in that directory")
	f.StringArrayVar(&set.Paths, "path", nil,
		"deploy only when a file matching this path changes; may be repeated (default: --dir)")
	f.BoolVar(&set.Wait, "wait-for-checks", false, "deploy a commit only after its CI checks have passed")
	f.StringArrayVar(&set.Checks, "check", nil, "check that must be present and pass; may be repeated")
	f.StringArrayVar(&set.Ignore, "ignore-check", nil, "check to ignore; may be repeated")
	return c
}

// sayConnected says what happens next with a new connection.
func (s CLI) sayConnected(g *api.GitInfo) {
	s.sayKeys(g)
	if g.Reason == api.ReasonDeployKey {
		s.Say("Nothing is deployed yet: %s.", shell.OneLine(g.Problem))
		s.Say("The rack tries again every minute. To see how far it is: slipway git runs -a %s", g.App)
		return
	}
	s.Say("The rack now deploys %s. To see how far it is: slipway git runs -a %s",
		map[bool]string{true: "this branch", false: "the highest of these tags"}[g.Tag == ""], g.App)
	if g.Remote != nil {
		s.Say("Without a git host, the rack polls once a minute, and commits get no status.")
	}
}

// sayKeys prints the keys of a connection over SSH, or says that it has a token.
func (s CLI) sayKeys(g *api.GitInfo) {
	if g.Remote != nil && g.Remote.DeployKey != "" {
		s.Say("Host key:   %s", g.Remote.HostKey)
		s.Say("Deploy key: %s", g.Remote.DeployKey)
	}
	if g.Remote != nil && g.Remote.HasToken {
		s.Say("The rack reads the repository with a stored token.")
	}
}

func (s CLI) gitDeployCommand() *cobra.Command {
	branch, pull := "", 0
	c := s.NewCommand(shell.Command{
		Use: "deploy", Short: "Deploy a branch's latest commit now",
		Long: "Deploy the latest commit of the app's branch without waiting for a push. Use\n" +
			"--branch to deploy a different branch, or --pull to deploy a pull request's\n" +
			"preview.\n\n" +
			"The connection's --path filters are ignored, but checks, gates and approvals\n" +
			"still apply. The command succeeds only if the commit goes live.",
		Example: "  slipway git deploy -a shop\n  slipway git deploy -a shop --pull 12",
		Check: func(context.Context, []string) error {
			if branch != "" && pull != 0 {
				return shell.Usage("name a branch or a pull request, not both")
			}
			return nil
		},
		Run: s.OnApp(func(ctx context.Context, c shell.Call) (err error) {
			var run api.GitRun
			if pull != 0 {
				run, err = c.Rack.DeployPull(ctx, c.App, pull)
			} else {
				run, err = c.Rack.DeployBranch(ctx, c.App, branch)
			}
			if err != nil {
				return err
			}
			return s.followRun(ctx, c.Rack, run)
		}),
	})
	c.Flags().StringVar(&branch, "branch", "", "deploy this branch instead of the connected branch")
	c.Flags().IntVar(&pull, "pull", 0, "deploy the preview of this pull request number")
	return c
}

// followRun prints each status of a run, and returns an error unless it ends as live.
func (s CLI) followRun(ctx context.Context, rack *client.Client, run api.GitRun) error {
	told := ""
	work := appWork(run.App, "deployment", "git runs", "apps cancel")
	err := s.Await(ctx, work, operationEvery, func() (bool, error) {
		info, err := connectionOf(ctx, rack, run.App)
		if err != nil {
			return false, err
		}
		for _, r := range info.Runs {
			if r.Number == run.Number {
				run = r
			}
		}
		if now := strings.TrimSpace(run.Stage() + " " + shell.OneLine(run.Message)); now != told {
			told = now
			s.Say("Commit %.10s: %s", run.Commit, now)
		}
		return run.Status.Ended(), nil
	})
	if err != nil {
		return err
	}
	if run.Status != api.RunLive {
		return &shell.ExitError{Code: shell.ExitRolledBack,
			Err: fmt.Errorf("commit %.10s is not live: %s", run.Commit, shell.OneLine(run.Message))}
	}
	if build, err := rack.Build(ctx, run.Target, string(run.Build)); err == nil && build.Unconfirmed {
		s.Say("warning: an image of this commit may be out of date, because only the mirror answered for its tag")
	}
	return s.Print(run, shell.Nothing)
}

func connectionOf(ctx context.Context, rack *client.Client, app api.AppName) (api.GitInfo, error) {
	all, err := rack.GitConnections(ctx, app)
	if err != nil || len(all) == 0 {
		return api.GitInfo{}, cmp.Or[error](err, api.Errorf(api.CodeNotFound,
			"app %s is not connected to a repository; connect it: slipway git connect OWNER/NAME -a %[1]s", app))
	}
	return all[0], nil
}

func (s CLI) listGit(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.GitConnections(ctx, "")
	if err != nil {
		return err
	}
	return s.Print(all, func() error {
		var rows [][]string
		for _, g := range all {
			var last api.GitRun
			if len(g.Runs) > 0 {
				last = g.Runs[0]
			}
			rows = append(rows, []string{string(g.App), g.Host, g.Repository, shell.OneLine(cmp.Or(g.Tag, g.Branch)),
				fmt.Sprintf("%.10s", last.Commit), last.Stage(), fmt.Sprint(len(g.Pulls)), shell.OneLine(g.Problem)})
		}
		return s.Table([]string{"APP", "HOST", "REPOSITORY", "BRANCH", "COMMIT", "STATUS", "PULLS", "PROBLEM"}, rows)
	})
}

func (s CLI) listRuns(ctx context.Context, c shell.Call) error {
	g, err := connectionOf(ctx, c.Rack, c.App)
	if err != nil {
		return err
	}
	return s.Print(g, func() error {
		s.Say("%s follows %s of %s", c.App, shell.OneLine(g.Follows()), g.URL)
		s.sayKeys(&g)
		if g.PausedBy != "" {
			s.Say("note: %s has paused that; to go on: slipway git resume -a %s", shell.OneLine(g.PausedBy), c.App)
		}
		if g.Problem != "" {
			s.Say("warning: %s", shell.OneLine(g.Problem))
		}
		if g.NoHook != "" {
			s.Say("note: there is no webhook, so the rack finds pushes later: %s", shell.OneLine(g.NoHook))
		}
		var rows [][]string
		for _, r := range g.Runs {
			rows = append(rows, []string{fmt.Sprint(r.Number), string(r.Target), fmt.Sprintf("%.10s", r.Commit),
				r.Stage(), s.Ago(r.Created), shell.OneLine(r.Author), shell.OneLine(cmp.Or(r.Message, r.Title))})
		}
		return s.Table([]string{"RUN", "APP", "COMMIT", "STATUS", "STARTED", "AUTHOR", "ABOUT"}, rows)
	})
}
