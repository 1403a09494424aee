package commands

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) upgradeResourceCommand() *cobra.Command {
	version, image, yes := "", "", false
	c := s.NewCommand(shell.Command{
		Use: "upgrade RESOURCE", Short: "Upgrade a database to a patch release or a new major version",
		Args: shell.Between(1, 1),
		Long: "Upgrade a database in place. Its name, URL and password stay the same.\n\n" +
			"Without flags, or with the database's current tag, the database gets the newest\n" +
			"patch release of that tag. The rack takes a backup and restarts the database on\n" +
			"the same files. If there is no newer image, nothing restarts.\n\n" +
			"With a different --version or --image, the data is copied. While the old\n" +
			"version keeps running, the rack starts the new version on a new volume and\n" +
			"checks that it accepts your extensions and schema. The database then refuses\n" +
			"connections while the data is copied, which takes about as long as creating and\n" +
			"testing a backup. If anything fails, the old version keeps running with all its\n" +
			"data. The upgrade continues even if you press Ctrl-C.\n\n" +
			"The old version and its data are kept for a day, so you can undo the upgrade\n" +
			"with `slipway backups undo`. Deploying or rolling back to a manifest that\n" +
			"still has the old version does not downgrade the database.",
		Example: "  slipway resources upgrade database\n" +
			"  slipway resources upgrade database --version 18\n" +
			"  slipway resources upgrade database --image pgvector/pgvector:pg18",
		Run: func(ctx context.Context, args []string) error {
			if version != "" && image != "" {
				return shell.Usage("name the new version with either --version or --image")
			}
			return s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
				named := version != "" || image != ""
				if !named || image != "" && image == r.Image || strings.HasSuffix(r.Image, ":"+version) {
					return s.patchResource(ctx, rack, app, r, patchOptions{yes: yes, named: named})
				}
				s.warnOfDataLosses(ctx, rack, app, r.Name, client.MajorUpgrade)
				if !yes {
					if err := s.Confirm(ctx, fmt.Sprintf("Upgrade %s of %s to %s? It is down while its data is copied.", r.Name,
						app, cmp.Or(image, "version "+version))); err != nil {
						return err
					}
				}
				begun, err := rack.UpgradeResource(confirmed(ctx), app, r.Name, version, image)
				if err != nil {
					return err
				}
				return s.followUpgrade(ctx, rack, &begun)
			})(ctx, args)
		},
	})
	c.Flags().StringVar(&version, "version", "", "image tag to upgrade to")
	c.Flags().StringVar(&image, "image", "", "switch to this image")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "do not ask for confirmation")
	return c
}

// upgraded is the JSON output of an upgrade.
type upgraded struct {
	Resource   string `json:"resource"`
	From       string `json:"from"`
	To         string `json:"to"`
	Generation int32  `json:"generation"`
	// Pause is how long the database was down.
	Pause time.Duration `json:"pause"`
	Notes string        `json:"notes,omitempty"`
}

// followUpgrade waits for the check, and then until the new version is ready.
func (s CLI) followUpgrade(ctx context.Context, rack *client.Client, begun *api.VolumeRecord) error {
	up := begun.Restore.Upgrade
	done := upgraded{Resource: begun.Name(), From: up.From, To: up.To.Image, Generation: begun.Restore.Into.Number}
	err := s.Step("Checking "+done.Resource+" with "+done.To, func() (string, error) {
		_, err := s.awaitVolume(ctx, rack, begun, func(v *api.VolumeStatus) (bool, error) {
			again, err := v.AwaitRestore(done.Generation, v.Ready, s.Now())
			return again && v.Restoring() && !v.Isolated(), err
		})
		return "", err
	})
	if err != nil {
		return err
	}
	var now api.VolumeStatus
	seen := s.Now()
	err = s.LongStep("Copying its data", func(line *shell.Activity) (_ string, err error) {
		now, err = s.awaitChange(ctx, rack, begun, begun.Restore.Course, line)
		done.Pause = s.Now().Sub(seen)
		return "it was down for about " + shell.FormatDuration(done.Pause), err
	})
	if err != nil {
		return err
	}
	if done.Notes = now.Restore.Message; done.Notes != "" {
		s.Say("Note: %s", shell.OneLine(done.Notes))
	}
	s.Say("Write %s into the manifest. Until then, deployments keep it running and say so.", done.To)
	if old := now.Replaced(); old != nil {
		s.Say("%s and its data are kept for a day; to go back, without what is written from now on: %s", done.From,
			undoCommand(begun.App, done.Resource, old.Number))
	}
	s.adviseRackBackup(ctx, rack)
	return s.Print(done, shell.Nothing)
}
