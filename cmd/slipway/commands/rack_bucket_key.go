package commands

import (
	"context"
	"fmt"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// keyedBucket is a bucket with the recovery key that was just made.
type keyedBucket struct {
	api.BackupStore
	RecoveryKey string `json:"recovery_key,omitempty"`
}

// oldKeyNote says what a new recovery key does not do.
const oldKeyNote = "The old key still opens the states of former lives, and copies or old versions of states.\n" +
	"With one of them, it opens the WAL, volumes and images in the bucket, also later ones: the keys inside the\n" +
	"state never change. If others know it, change the keys of the bucket too, and delete those states."

// finishBucket gives a rack whose bucket was just set its recovery key, unless it has one.
func (s CLI) finishBucket(ctx context.Context, c shell.Call, at api.BackupStore) error {
	if at.Recovery == nil || at.Recovery.Key != "" {
		return s.Print(at, shell.Nothing)
	}
	return s.createRecoveryKey(ctx, c, at, false)
}

// createRecoveryKey makes a key, gives its public part to the rack, and prints it.
func (s CLI) createRecoveryKey(ctx context.Context, c shell.Call, at api.BackupStore, replace bool) error {
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	if err := c.Rack.SetRecoveryKey(ctx, key.Recipient().String(), replace); err != nil {
		return err
	}
	id, region := api.RecoveryKeyID(key.Recipient().String()), ""
	if at.Region != "" {
		region = " --region " + at.Region
	}
	fmt.Fprintf(s.Err, "If all machines are lost, this brings the rack back on an empty one:\n  %s\n"+
		"It needs recovery key %s, which follows. It is shown only once, and the rack does not have it.\n"+
		"Keep it outside the rack, with the keys of the bucket.\n",
		shell.OneLine(fmt.Sprintf("slipwayd restore --bucket %s --endpoint %s%s --access-key %s", at.Bucket, at.Endpoint,
			region, at.AccessKey)), id)
	if at.Recovery != nil {
		if old := at.Recovery.Key; old != "" {
			fmt.Fprintf(s.Err, "Keep key %s as long as `slipway rack bucket` names it.\n%s\n", old, oldKeyNote)
		}
		at.Recovery.Key = id
	}
	return s.Print(keyedBucket{at, key.String()}, func() error { return s.Println(key.String()) })
}

func (s CLI) recoveryKeyCommand() *cobra.Command {
	replace := false
	c := s.NewCommand(shell.Command{
		Use: "key", Short: "Create a recovery key", Args: shell.Between(0, 0),
		Loss: lossIf(&replace, "The states in the bucket that the old key opens are removed."),
		Long: "Create the recovery key that you need to restore the rack from its bucket. The\n" +
			"key is printed only once, and the rack keeps only the half that encrypts.\n\n" +
			"With --replace, the rack stores its state encrypted for the new key. It then\n" +
			"deletes the snapshots of its state that the old key can decrypt, but only in\n" +
			"its current life (its own folder in the bucket).\n\n" +
			"The old key can still decrypt the state of earlier lives, and any copies or old\n" +
			"versions of the state. The keys inside the state never change, so anyone who\n" +
			"has decrypted it can also read the bucket's WAL, volume backups and images,\n" +
			"even those uploaded later. If the old key has leaked, also change the bucket's\n" +
			"access keys and delete those old copies of the state.",
		Example: "  slipway rack bucket key > recovery.key\n  slipway rack bucket key --replace",
		Run: s.OnRack(func(ctx context.Context, c shell.Call) error {
			at, err := c.Rack.BackupStore(ctx)
			if err != nil {
				return err
			}
			return s.createRecoveryKey(ctx, c, at, replace)
		}),
	})
	c.Flags().BoolVar(&replace, "replace", false, "replace the existing key, for example because it was lost or leaked")
	return c
}
