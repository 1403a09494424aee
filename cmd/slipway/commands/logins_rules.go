package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) loginRulesCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "rules", Short: "Manage the rules that assign roles",
		Long: "List the rules that assign roles to people and CI jobs. If several rules match,\n" +
			"the highest role that they grant for each app applies. Anyone who matches no\n" +
			"rule cannot log in.",
		Example: "  slipway rack logins rules",
		Run:     s.OnRack(s.listLoginRules),
	})
	c.AddCommand(s.setLoginRuleCommand(), s.NewCommand(shell.Command{
		Use: "remove NAME", Short: "Remove a rule", Args: shell.Between(1, 1),
		Loss: shell.Loses("People and jobs lose at once what rule %s has given them."),
		Long: "Remove a rule. People and CI jobs immediately lose the access that the rule\n" +
			"gave them.",
		Example: "  slipway rack logins rules remove ops",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.changeLogins(ctx, c, "Removing rule", "removed", c.Args[0], (*client.Client).RemoveLoginRule)
		}),
	}))
	return c
}

// ruleFlags are the flags of `slipway rack logins rules set`.
type ruleFlags struct {
	rule                        api.LoginRule
	jobs                        api.JobRule
	github, gitlab              string
	apps, teams, branches, tags []string
}

func (s CLI) setLoginRuleCommand() *cobra.Command {
	var f ruleFlags
	var r api.LoginRule
	c := s.NewCommand(shell.Command{
		Use: "set NAME", Short: "Add or replace a rule", Args: shell.Between(1, 1),
		Long: "Assign a role to the members of a group, to everyone with a verified email\n" +
			"address at a domain, to one person (a subject), or to a repository's CI jobs.\n\n" +
			"A rule with the same name is replaced. The rule takes effect immediately, even\n" +
			"for people who are already logged in.",
		Example: "  slipway rack logins rules set ops --group ops --role admin\n" +
			"  slipway rack logins rules set staff --domain example.com --role viewer\n" +
			"  slipway rack logins rules set ci --github 123456 --branch main --role deployer --app hello",
		Check: func(_ context.Context, args []string) (err error) {
			r, err = f.read(args[0])
			return err
		},
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			return s.setLoginRule(ctx, c, r)
		}),
	})
	flags := c.Flags()
	flags.StringVar(&f.rule.Role, "role", "", "role to assign, as for slipway rack tokens create")
	flags.StringArrayVarP(&f.apps, "app", "a", nil, "limit the role to this app; may be repeated (default: all apps)")
	flags.StringArrayVar(&f.teams, "team", nil, "limit the role to this team's apps; may be repeated")
	flags.StringVar(&f.rule.Group, "group", "", "match the members of this group at the provider")
	flags.StringVar(&f.rule.Domain, "domain", "", "match people with a verified email address at this domain")
	flags.StringVar(&f.rule.Subject, "subject", "", "match the person with this subject at the provider")
	flags.StringVar(&f.github, "github", "", "match CI jobs of the GitHub repository with this numeric ID")
	flags.StringVar(&f.gitlab, "gitlab", "", "match CI jobs of the GitLab project with this numeric ID")
	flags.StringVar(&f.jobs.Issuer, "issuer", "", "for CI jobs: the issuer of your own GitHub Enterprise or GitLab")
	flags.StringArrayVar(&f.branches, "branch", nil,
		"match CI jobs on this branch, which can contain *; may be repeated")
	flags.StringArrayVar(&f.tags, "tag", nil, "match CI jobs on this tag, which can contain *; may be repeated")
	flags.StringArrayVar(&f.jobs.Refs, "ref", nil,
		"match CI jobs on another ref, such as refs/pull/*/merge; may be repeated")
	flags.StringSliceVar(&f.jobs.Events, "event", nil,
		"match CI jobs triggered by these events (default: a push or a manual run)")
	flags.StringVar(&f.jobs.Environment, "environment", "", "match only CI jobs in this GitHub or GitLab environment")
	flags.BoolVar(&f.jobs.Unprotected, "unprotected", false,
		"also match CI jobs on refs that are not protected in GitLab")
	return c
}

// read returns the rule that the flags describe.
func (f *ruleFlags) read(name string) (api.LoginRule, error) {
	r, jobs := f.rule, f.jobs
	r.Name = name
	for _, app := range f.apps {
		r.Apps = append(r.Apps, api.AppName(app))
	}
	for _, team := range f.teams {
		r.Teams = append(r.Teams, api.TeamName(team))
	}
	for _, branch := range f.branches {
		jobs.Refs = append(jobs.Refs, "refs/heads/"+branch)
	}
	for _, tag := range f.tags {
		jobs.Refs = append(jobs.Refs, "refs/tags/"+tag)
	}
	switch {
	case r.Role == "":
		return r, shell.Usage("--role is missing; the roles are those of: slipway rack tokens create --help")
	case f.github != "" && f.gitlab != "":
		return r, shell.Usage("a rule is for --github or for --gitlab; set one for each")
	case f.github != "":
		jobs.Host, jobs.RepositoryID, r.Jobs = api.JobGitHub, f.github, &jobs
	case f.gitlab != "":
		jobs.Host, jobs.RepositoryID, r.Jobs = api.JobGitLab, f.gitlab, &jobs
	case len(jobs.Refs)+len(jobs.Events) > 0 || jobs.Issuer+jobs.Environment != "" || jobs.Unprotected:
		return r, shell.Usage("the flags for jobs need a repository; name it with --github ID or --gitlab ID")
	}
	return r, nil
}

func ruleApps(r api.LoginRule) string { return tokenApps(api.Token{Apps: r.Apps, Teams: r.Teams}) }

func (s CLI) setLoginRule(ctx context.Context, c shell.Call, r api.LoginRule) error {
	err := s.Step("Setting rule "+shell.OneLine(r.Name), func() (_ string, err error) {
		r, err = c.Rack.PutLoginRule(ctx, r)
		return r.Role + " of " + ruleApps(r) + " for " + shell.OneLine(r.Who()), err
	})
	if err != nil {
		return err
	}
	return s.Print(r, shell.Nothing)
}

func (s CLI) listLoginRules(ctx context.Context, c shell.Call) error {
	all, err := c.Rack.Logins(ctx)
	if err != nil {
		return err
	}
	var rows [][]string
	for _, r := range all.Rules {
		rows = append(rows, []string{r.Name, r.Role, ruleApps(r), r.Who()})
	}
	return s.Print(all.Rules, func() error { return s.Table([]string{"NAME", "ROLE", "APPS", "FOR"}, rows) })
}
