package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// volumeBackup is a backup of volumes with what it is of, as JSON output has it.
type volumeBackup struct {
	Volume  api.VolumeID    `json:"volume"`
	Service api.ServiceName `json:"service"`
	Slot    int             `json:"slot"`
	api.VolumeBackup
	owner string
}

func (s CLI) backUpVolumesCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "backup [SERVICE|ID]", Short: "Back up services' volumes now", Args: shell.Between(0, 1),
		Long: "Back up the volumes of one service, or of all the app's services, in addition\n" +
			"to the nightly backup. Only the changes are stored. The processes are frozen\n" +
			"briefly, so that all files are captured at the same moment.\n\n" +
			"The rack tests the backup by restoring it next to the volumes and comparing\n" +
			"checksums. The backup continues even if you press Ctrl-C.",
		Example: "  slipway volumes backup\n  slipway volumes backup web",
		Run: func(ctx context.Context, args []string) error {
			rack, all, err := s.volumesNamed(ctx, args)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				all = slices.DeleteFunc(all, func(v api.VolumeStatus) bool {
					return v.Resource != "" || v.PerNode || len(v.Current.Used) == 0
				})
			}
			return s.createVolumeBackups(ctx, rack, all)
		},
	})
}

func (s CLI) createVolumeBackups(ctx context.Context, rack *client.Client, all []api.VolumeStatus) error {
	made := []volumeBackup{}
	for _, v := range all {
		b, err := s.backUpVolume(ctx, rack, &v, "")
		if err != nil {
			return err
		}
		made = append(made, volumeBackup{v.ID, v.Service, v.Slot, b, ownerOf(&v)})
	}
	if len(made) == 0 {
		return api.Errorf(api.CodeNotFound, "no service of the app has volumes with data; see: slipway volumes")
	}
	return s.Print(made, shell.Nothing)
}

// volumesNamed returns the records with an ID, or of a service or resource; without a name, all of the app.
func (s CLI) volumesNamed(ctx context.Context, name []string) (*client.Client, []api.VolumeStatus, error) {
	rack, app, err := s.Open(ctx)
	if err != nil {
		return nil, nil, err
	}
	all, err := rack.VolumeRecords(ctx, app)
	if err != nil || len(name) == 0 {
		return rack, all, err
	}
	all, err = volumesNamed(all, app, name[0])
	return rack, all, err
}

// ownerOf names the services of a record, and the copy if it is not the first.
func ownerOf(r *api.VolumeStatus) string {
	if r.Slot > 1 {
		return fmt.Sprintf("%s (copy %d)", r.Name(), r.Slot)
	}
	return strings.Join(usersOf(r), ", ")
}

// backUpVolume makes a backup of the volumes of a service, and waits for its end. If it is not usable, it returns an
// error. before is "", or the backup that is about to replace the data.
func (s CLI) backUpVolume(
	ctx context.Context, rack *client.Client, r *api.VolumeStatus, before api.BackupID,
) (b api.VolumeBackup, err error) {
	err = s.Step("Backing up the volumes of "+ownerOf(r), func() (string, error) {
		if b, err = rack.BackUpVolume(ctx, r.App, r.ID, before); err != nil {
			return "", err
		}
		_, err := s.awaitVolume(ctx, rack, &r.VolumeRecord, func(v *api.VolumeStatus) (bool, error) {
			now := v.Backup(b.ID)
			if now == nil {
				return false, api.Errorf(api.CodeNotFound, "backup %s was deleted", b.ID)
			}
			b = *now
			return b.Status == api.BackupRunning, nil
		})
		if err == nil && !b.Status.Kept() {
			err = api.Errorf(api.CodeInternal, "backup %s %s: %s", b.ID, b.Status, b.Message)
		}
		line := fmt.Sprintf("%s %s, %d files, %s, %s added", b.ID, b.Status, b.Files, b.Size, b.Added)
		if b.Frozen > 0 {
			line += ", frozen for " + b.Frozen.Round(time.Millisecond).String()
		}
		if b.Message != "" {
			line += ", " + shell.OneLine(b.Message)
		}
		return line, err
	})
	return b, err
}

func (s CLI) volumeBackupsCommand() *cobra.Command {
	const long = "List the app's volume backups. The rack backs up volumes every night, and tests\n" +
		"each backup by restoring it. For database backups, run\n" +
		"`slipway resources backups`."
	c := s.NewCommand(shell.Command{
		Use: "backups", Short: "List and remove volume backups",
		Long: long, Example: "  slipway volumes backups -a shop",
		Run: func(ctx context.Context, _ []string) error { return s.listVolumeBackups(ctx, nil) },
	})
	c.AddCommand(
		s.NewCommand(shell.Command{Use: "list [SERVICE|ID]", Short: "List volume backups", Long: long,
			Args: shell.Between(0, 1), Example: "  slipway volumes backups list web", Run: s.listVolumeBackups}),
		s.NewCommand(shell.Command{
			Use: "remove BACKUP", Short: "Remove a volume backup", Args: shell.Between(1, 1),
			Loss: s.volumeBackupLoss,
			Long: "Delete a volume backup. Its disk space is freed a few hours later. The rack\n" +
				"also deletes the oldest backups automatically.",
			Example: "  slipway volumes backups remove KABCDEFGHIJ", Run: s.deleteVolumeBackup,
		}),
	)
	return c
}

func (s CLI) listVolumeBackups(ctx context.Context, args []string) error {
	_, all, err := s.volumesNamed(ctx, args)
	if err != nil {
		return err
	}
	return s.printVolumeBackups(backupsOfVolumes(all))
}

func backupsOfVolumes(all []api.VolumeStatus) []volumeBackup {
	list := []volumeBackup{}
	for _, v := range all {
		for _, b := range v.Backups {
			list = append(list, volumeBackup{v.ID, v.Service, v.Slot, b, ownerOf(&v)})
		}
	}
	return list
}

func (s CLI) printVolumeBackups(all []volumeBackup) error {
	head := []string{"ID", "OF", "STATUS", "CREATED", "FILES", "SIZE", "ADDED", "NOTE"}
	return shell.List(s.Shell, all, nil, head, func(b volumeBackup) []string {
		note := b.Message
		if b.Before != "" {
			note = cmp.Or(note, "before the restore of "+string(b.Before))
		}
		if b.Deployment != "" {
			note = cmp.Or(note, "before deployment "+string(b.Deployment))
		}
		return []string{string(b.ID), b.owner, string(b.Status), s.Ago(b.Created), strconv.FormatInt(b.Files, 10),
			b.Size.String(), b.Added.String(), shell.OneLine(note)}
	})
}

func (s CLI) deleteVolumeBackup(ctx context.Context, args []string) error {
	rack, all, err := s.volumesNamed(ctx, nil)
	if err != nil {
		return err
	}
	id := api.BackupID(args[0])
	i := slices.IndexFunc(all, func(v api.VolumeStatus) bool { return v.Backup(id) != nil })
	if i < 0 {
		return api.NotFoundSee("backup", args[0], nil, "slipway backups")
	}
	return s.Change("Deleting "+args[0], func() (any, error) {
		return map[string]any{"id": id, "deleted": true}, rack.DeleteVolumeBackup(ctx, all[i].App, all[i].ID, id)
	})
}
