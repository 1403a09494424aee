package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/engines"
)

func (s CLI) createAppBackup(ctx context.Context, rack *client.Client, app api.AppName, name string) error {
	b, err := s.backUpApp(ctx, rack, app, api.BackupSet{Name: name})
	if err != nil {
		return err
	}
	s.noteLeftOut(ctx, rack, app, &b, "The backup does not have")
	return s.Print(b, shell.Nothing)
}

// backUpApp makes a backup of an app, and waits until all its parts have ended.
func (s CLI) backUpApp(
	ctx context.Context, rack *client.Client, app api.AppName, set api.BackupSet,
) (b api.AppBackup, err error) {
	err = s.Step("Backing up "+string(app), func() (string, error) {
		if b, err = rack.BackUpApp(ctx, app, set); err != nil {
			return "", err
		}
		if err := s.awaitAppBackup(ctx, rack, &b); err != nil {
			return "", err
		}
		if !b.Status.Kept() {
			return "", api.Errorf(api.CodeInternal, "backup %s of %s is not whole: %s", b.ID, app, partsLine(&b))
		}
		return fmt.Sprintf("%s %s: %s", b.ID, b.Status, partsLine(&b)), nil
	})
	return b, err
}

func (s CLI) awaitAppBackup(ctx context.Context, rack *client.Client, b *api.AppBackup) error {
	work := operationWork(api.OpBackup, api.OperationID(b.ID))
	return s.Await(ctx, work, backupEvery, func() (bool, error) {
		now, err := findAppBackup(ctx, rack, b.App, string(b.ID))
		if err == nil {
			*b = now
		}
		return b.Status != api.BackupRunning, err
	})
}

// findAppBackup returns a backup by its ID or name. "" is the newest that can be restored, of those that
// users have asked for.
func findAppBackup(ctx context.Context, rack *client.Client, app api.AppName, called string) (api.AppBackup, error) {
	all, err := rack.AppBackups(ctx, app)
	if err != nil {
		return api.AppBackup{}, err
	}
	for _, b := range all {
		if called == "" && b.Status.Kept() && b.Before == "" && b.Clone == "" ||
			called != "" && (string(b.ID) == called || b.Name == called) {
			return b, nil
		}
	}
	if called == "" {
		return api.AppBackup{}, api.Errorf(api.CodeNotFound,
			"app %s has no backup of its own; to restore one part, see: slipway backups restore --help", app)
	}
	return api.AppBackup{}, api.NotFoundSee("backup", called, nil, "slipway backups -a "+string(app))
}

// partsLine names the parts of a backup, and says what is wrong with any.
func partsLine(b *api.AppBackup) string {
	var parts []string
	for _, p := range b.Members {
		text := p.Called()
		if p.Status != api.BackupProved {
			text += " (" + strings.TrimSuffix(fmt.Sprintf("%s: %s", p.Status, shell.OneLine(p.Message)), ": ") + ")"
		}
		parts = append(parts, text)
	}
	parts = slices.Compact(parts) // a service has a part for each copy with its own volumes
	if lacks := b.Parts - len(b.Members); lacks > 0 {
		parts = append(parts, shell.Count(lacks, "deleted part"))
	}
	return strings.Join(parts, ", ")
}

// noteLeftOut names the data of an app that are in no part of a backup.
func (s CLI) noteLeftOut(ctx context.Context, rack *client.Client, app api.AppName, b *api.AppBackup, what string) {
	has := func(service api.ServiceName) bool {
		return slices.ContainsFunc(b.Members, func(p api.BackupPart) bool { return p.Service == service })
	}
	var names []string
	resources, _ := rack.Resources(ctx, app) // the command has done its work
	for _, r := range resources {
		e, known := engines.ByType(r.Type)
		if !has(r.Home()) && (!known || e.Stores()) && r.Type != "syslog" &&
			!(r.Place == api.PlaceRack && r.Service == "") { // a file system in the rack is among the volumes
			names = append(names, fmt.Sprintf("%s (%s)", r.Name, r.Type))
		}
	}
	records, _ := rack.VolumeRecords(ctx, app)
	for _, r := range records {
		isPart := slices.ContainsFunc(b.Members, func(p api.BackupPart) bool { return p.Volume == r.ID })
		switch {
		case r.Serves() || len(r.Current.Used) == 0:
		case !has(r.Service):
			names = append(names, "volumes of "+string(r.Service))
		case r.PerNode && !isPart: // its node was away, or has joined since
			names = append(names, "volumes of "+ownerOf(&r))
		}
	}
	if len(names) > 0 {
		s.Say("%s: %s", what, shell.OneLine(strings.Join(slices.Compact(names), ", ")))
	}
}

func (s CLI) printAppBackups(all []api.AppBackup) error {
	head := []string{"ID", "NAME", "STATUS", "CREATED", "RELEASE", "PARTS"}
	return shell.List(s.Shell, all, nil, head, func(b api.AppBackup) []string {
		name := b.Name
		switch {
		case b.Before != "":
			name = "(before the restore of " + string(b.Before) + ")"
		case b.Clone != "":
			name = "(for the clone " + string(b.Clone) + ")"
		}
		return []string{string(b.ID), name, string(b.Status), s.Ago(b.Created), string(b.Release), partsLine(&b)}
	})
}
