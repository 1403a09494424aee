package commands

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// rescued is a stray, and where it goes.
type rescued struct {
	api.Stray
	To string `json:"to"`
}

// rescue moves the strays of a process into the volumes of its service.
func (r *volumeRestore) rescue(
	ctx context.Context, rack *client.Client, app api.AppName, service api.ServiceName, id api.ProcessID,
) error {
	all, err := r.toRescue(ctx, rack, app, service, id)
	if err != nil {
		return err
	}
	var names []string
	for _, one := range all {
		names = append(names, one.To)
	}
	if !r.yes {
		if err := r.cli.Confirm(ctx, fmt.Sprintf("Put %s of process %s into the volumes of %s, and restart it? A database "+
			"replaces the one that is there.", shell.OneLine(strings.Join(names, " and ")), id, service)); err != nil {
			return err
		}
	}
	for i, one := range all {
		op, err := r.cli.beginRestore(ctx, rack, app,
			client.RestoreRequest{Process: id, Stray: one.Path, Path: one.To, Save: i == 0 && !r.noBackup}, r.yes)
		var before api.BackupID
		if err == nil {
			before, err = r.cli.awaitSaved(ctx, rack, &op)
		}
		if err == nil {
			err = r.cli.LongStep("Moving "+shell.OneLine(one.Path), func(line *shell.Activity) (string, error) {
				_, err := r.cli.awaitData(ctx, rack, &op, line)
				if one.Size == 0 {
					return "at " + shell.OneLine(one.To), err
				}
				return fmt.Sprintf("%s, at %s", one.Size, shell.OneLine(one.To)), err
			})
		}
		if before != "" {
			defer r.cli.Say("What was there before is in backup %s.", before)
		}
		if err != nil {
			return err
		}
	}
	return r.cli.Print(all, shell.Nothing)
}

// toRescue returns the strays of a process that the flags choose, if the service has a volume for each.
func (r *volumeRestore) toRescue(
	ctx context.Context, rack *client.Client, app api.AppName, service api.ServiceName, id api.ProcessID,
) (all []rescued, err error) {
	if r.from != "" {
		return nil, shell.Usage("--from is for backups; the files of a process stay in their app")
	}
	p, err := rack.Process(ctx, app, id)
	if err != nil {
		return nil, err
	}
	services, err := rack.Services(ctx, app)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(services, func(s api.ServiceInfo) bool { return s.Name == service })
	if i < 0 || p.Service != service || p.Ended.IsZero() {
		return nil, api.Errorf(api.CodeConflict, "process %s is no copy of %s that has ended; see: slipway status -a %s",
			id, service, app)
	}
	inVolume := func(at string) bool {
		return slices.ContainsFunc(services[i].Volumes, func(v string) bool { return strings.HasPrefix(at+"/", v+"/") })
	}
	strays := p.Seen.AllStrays()
	if r.path != "" && !slices.ContainsFunc(strays, func(s api.Stray) bool { return s.Path == path.Clean(r.path) }) {
		strays = []api.Stray{{Path: path.Clean(r.path)}} // the node keeps more than it reports
	}
	for _, s := range strays {
		one := rescued{s, s.Path}
		if s.Beside && !inVolume(s.Path) {
			one.To = path.Join(api.StrayHome, path.Base(s.Path))
		}
		switch {
		case s.Lost != "" || r.path != "" && path.Clean(r.path) != s.Path:
		case !inVolume(one.To):
			return nil, api.Errorf(api.CodeConflict, "%s has no volume at %s, so nothing was moved; add one with slipway "+
				"volumes add %[2]s --service %[1]s, or move the others with --path", service, s.Home())
		default:
			all = append(all, one)
		}
	}
	if len(all) == 0 {
		return nil, api.Errorf(api.CodeNotFound, "the rack keeps no such files of process %s; see: slipway status -a %s, or "+
			"name other files that it wrote with --path", id, app)
	}
	return all, nil
}
