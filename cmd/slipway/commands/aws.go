package commands

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/cmd/slipway/shell"
)

func (s CLI) awsCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "aws", Short: "Use AWS for apps' databases, caches, buckets, queues and topics", Run: s.OnRack(s.showAWS),
		Long: "Show the AWS account that the rack uses, and everything that the rack has\n" +
			"created there for apps.\n\n" +
			"With an AWS account, resources of type rds-postgres, elasticache-redis, efs, s3\n" +
			"or sqs in an app's manifest are created on AWS. Environment variables can refer\n" +
			"to values stored on AWS, pools can get machines from an Auto Scaling group, and\n" +
			"load balancers are kept in sync with the nodes. Without an account, the rack\n" +
			"runs databases, caches and buckets itself.",
		Example: "  slipway rack aws\n  slipway rack aws set --region eu-west-1 --access-key AK < secret",
	})
	c.AddCommand(s.setAWSCommand(), s.NewCommand(shell.Command{
		Use: "remove", Short: "Disconnect the rack from AWS",
		Args: shell.Between(0, 0), Example: "  slipway rack aws remove",
		Loss: shell.Loses("The rack forgets the account at AWS and its keys."),
		Long: "Remove the AWS account and its keys from the rack. This is refused while the\n" +
			"account still holds resources for the rack, or a pool gets its machines from\n" +
			"it.",
		Run: s.OnRack(s.removeAWS),
	}), s.policyCommand())
	return c
}

func (s CLI) policyCommand() *cobra.Command {
	region := ""
	c := s.NewCommand(shell.Command{
		Use: "policy", Short: "Print the IAM policy that the rack needs", Args: shell.Between(0, 0),
		Example: "  slipway rack aws policy > policy.json\n  slipway rack aws policy --region us-gov-west-1",
		Long: "Print an IAM policy with the minimum permissions that the rack's keys need. The\n" +
			"policy allows changes only to the following:\n\n" +
			"  resources whose names start with " + managed.Prefix + "\n" +
			"  file systems that have a rack's tag\n" +
			"  databases tagged " + managed.TagImport,
		Run: func(context.Context, []string) error { return s.PrintJSON(managed.LeastPolicyIn(region)) },
	})
	c.Flags().StringVar(&region, "region", "", "region, if it is in China, GovCloud or the European Sovereign Cloud")
	return c
}

func (s CLI) setAWSCommand() *cobra.Command {
	at, secret := managed.Account{}, ""
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "set", Short: "Set the AWS account for apps' resources", Args: shell.Between(0, 0),
		Long: "Set the AWS region and access keys that the rack uses. The secret key is read\n" +
			"from AWS_SECRET_ACCESS_KEY or from standard input; on a terminal, you are\n" +
			"prompted for it. The rack encrypts the secret key and tests the keys\n" +
			"immediately. Without --access-key, the servers look for credentials in the\n" +
			"usual places: their environment, their AWS configuration files, and their\n" +
			"instance role.\n\n" +
			"Databases and caches need a network that the rack's nodes can reach. Pass at\n" +
			"least two subnets, and security groups that allow traffic from the nodes. Both\n" +
			"settings are kept when you change the keys for the same account and region. To\n" +
			"clear them, pass none.",
		Example: "  slipway rack aws set --region eu-west-1 --access-key AK < secret\n" +
			"  slipway rack aws set --region eu-west-1 --subnets subnet-0a1b2c3d,subnet-4e5f6a7b --security-groups sg-0a1b2c3d",
		Check: func(ctx context.Context, _ []string) (err error) {
			secret, err = s.readAWS(ctx, &at)
			return err
		},
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			return s.setAWS(ctx, call, at, secret, c.Flags().Changed("default"))
		}),
	})
	c.Flags().StringVar(&at.Region, "region", "", "region such as eu-west-1")
	c.Flags().StringVar(&at.Endpoint, "endpoint", "", "URL of an AWS-compatible service (default: AWS)")
	c.Flags().StringSliceVar(&at.Subnets, "subnets", nil, "subnets for databases and caches, or none")
	c.Flags().StringSliceVar(&at.SecurityGroups, "security-groups", nil,
		"security groups for databases and caches, or none")
	c.Flags().BoolVar(&at.Default, "default", false,
		"also create new resources of generic types, such as postgres, on AWS")
	c.Flags().StringVar(&at.AccessKey, "access-key", "", "access key ID")
	return c
}

// readAWS checks and completes the account that the flags describe, and returns its secret key.
func (s CLI) readAWS(ctx context.Context, at *managed.Account) (string, error) {
	if at.Region == "" {
		return "", shell.Usage("name the region with --region, such as --region eu-west-1")
	}
	for _, list := range []*[]string{&at.Subnets, &at.SecurityGroups} {
		if slices.Equal(*list, []string{"none"}) {
			*list = []string{}
		}
	}
	if err := at.Check(); err != nil {
		return "", shell.Usage("%w", err)
	}
	secret := ""
	if at.AccessKey == api.RoleKey {
		at.AccessKey = ""
	}
	if at.AccessKey != "" {
		if secret = s.Env["AWS_SECRET_ACCESS_KEY"]; secret == "" {
			var err error
			if secret, err = s.ReadSecret(ctx, "Secret key: "); err != nil {
				return "", err
			}
		}
	}
	return secret, nil
}

// setAWS sets the account. Its default stays as it is, unless chosen is set.
func (s CLI) setAWS(ctx context.Context, c shell.Call, at managed.Account, secret string, chosen bool) error {
	now, err := c.Rack.AWS(ctx)
	if err != nil && api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	if !chosen {
		at.Default = now.Default
	}
	if err := s.Step("Trying the keys in "+at.Region, func() (string, error) {
		now, err = c.Rack.SetAWS(ctx, at, secret)
		return "", err
	}); err != nil {
		return err
	}
	return s.Print(now, shell.Nothing)
}

func (s CLI) removeAWS(ctx context.Context, c shell.Call) error {
	if err := s.Step("Removing the account", func() (string, error) { return "", c.Rack.RemoveAWS(ctx) }); err != nil {
		return err
	}
	return s.Print(map[string]any{"removed": true}, shell.Nothing)
}

func (s CLI) showAWS(ctx context.Context, c shell.Call) error {
	at, err := c.Rack.AWS(ctx)
	if err != nil {
		return err
	}
	return s.Print(at, func() error {
		if err := s.PrintFields("Region", at.Region, "Account", at.Number, "Endpoint", at.Endpoint, "Access key",
			at.AccessKey, "Subnets", fmt.Sprint(len(at.Subnets)), "Security groups", fmt.Sprint(len(at.SecurityGroups)),
			"Default", map[bool]string{true: "new databases and caches are at AWS"}[at.Default],
			"Changed", s.Ago(at.Changed)); err != nil {
			return err
		}
		var rows [][]string
		for _, r := range at.Resources {
			rows = append(rows, []string{string(r.App), string(r.Name), r.Type, r.ID, string(r.Phase),
				shell.OneLine(r.Problem)})
		}
		if len(rows) == 0 {
			return nil
		}
		err := s.Table([]string{"APP", "RESOURCE", "TYPE", "NAME AT AWS", "STATUS", "PROBLEM"}, rows)
		for _, note := range at.Notes {
			s.Say("note: %s", shell.OneLine(note))
		}
		return err
	})
}

// noteDataAtAWS says that the rack's bucket has no backups of what AWS holds.
func (s CLI) noteDataAtAWS(ctx context.Context, rack *client.Client) {
	at, err := rack.AWS(ctx)
	if err == nil && len(at.Resources) > 0 { // else there is no account, or the user may not see it
		s.Say("note: the bucket has no backups of the %s at AWS; see: slipway rack risks",
			shell.Count(len(at.Resources), "resource"))
	}
}
