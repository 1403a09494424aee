package commands

import (
	"context"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func (s CLI) bucketCommand() *cobra.Command {
	c := s.NewCommand(shell.Command{
		Use: "bucket", Short: "Copy database backups to an S3 bucket", Run: s.showBucket,
		Long: "Show the S3-compatible bucket that gets a copy of every database backup. `slipway resources backups`\n" +
			"shows which backups are in it.",
		Example: "  slipway rack bucket\n  slipway rack bucket set backups --endpoint https://s3.example.com --access-key ann < secret",
	})
	at := api.BackupStore{}
	set := s.NewCommand(shell.Command{
		Use: "set BUCKET", Short: "Copy database backups to a bucket", Args: shell.Between(1, 1),
		Long: "Copy all database backups to a bucket, old and new ones. They are encrypted. The secret key is read\n" +
			"from standard input; on a terminal, you are asked for it. The key needs permission to read, write\n" +
			"and delete, which is tested at once.",
		Example: "  slipway rack bucket set backups --endpoint https://s3.eu-west-1.amazonaws.com --region eu-west-1 --access-key AK < secret",
		Run: func(ctx context.Context, args []string) error {
			if at.Bucket = args[0]; at.Endpoint == "" || at.AccessKey == "" {
				return shell.Usage("a bucket needs --endpoint and --access-key")
			}
			secret, err := s.ReadSecret(ctx, "Secret key: ")
			if err != nil {
				return err
			}
			rack, err := s.Connect(ctx)
			if err != nil {
				return err
			}
			err = s.Step("Trying bucket "+shell.OneLine(at.Bucket), func() (string, error) {
				at, err = rack.SetBackupStore(ctx, at, secret)
				return "", err
			})
			if err != nil {
				return err
			}
			for _, note := range at.Notes {
				s.Say("NOTE: %s", shell.OneLine(note))
			}
			return s.Print(at, shell.Nothing)
		},
	})
	set.Flags().StringVar(&at.Endpoint, "endpoint", "", "URL of the service")
	set.Flags().StringVar(&at.Region, "region", "", "region of the bucket, if the service has regions")
	set.Flags().StringVar(&at.AccessKey, "access-key", "", "ID of the access key")
	c.AddCommand(set, s.NewCommand(shell.Command{
		Use: "remove", Short: "Stop copying backups to the bucket", Args: shell.Between(0, 0),
		Example: "  slipway rack bucket remove",
		Long: "Stop copying backups to the bucket. Those in the bucket stay there, but the rack no longer uses\n" +
			"them.",
		Run: func(ctx context.Context, _ []string) error {
			rack, err := s.Connect(ctx)
			if err != nil {
				return err
			}
			if err := s.Step("Removing the bucket", func() (string, error) {
				return "", rack.RemoveBackupStore(ctx)
			}); err != nil {
				return err
			}
			return s.Print(map[string]any{"removed": true}, shell.Nothing)
		},
	}))
	return c
}

func (s CLI) showBucket(ctx context.Context, _ []string) error {
	rack, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	at, err := rack.BackupStore(ctx)
	if err != nil {
		return err
	}
	return s.Print(at, func() error {
		return s.PrintFields("Bucket", at.Bucket, "Endpoint", at.Endpoint, "Region", at.Region, "Access key", at.AccessKey,
			"Changed", s.Ago(at.Changed))
	})
}
