package commands

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/archive"
	"slipway/cmd/slipway/shell"
	"slipway/internal/engines"
	"slipway/manifest"
)

// planData decides which dumps of the archive are loaded, and lists the data that the archive does not have.
func (p *importPlan) planData(m *manifest.Manifest) {
	for _, r := range m.Resources {
		switch {
		case r.Service == nil || len(r.Service.Spec.Volumes) == 0:
		case engines.Of(r.Kind()).Dump.Can() && p.archive.Dumps[string(r.Name)] > 0:
			p.dumps = append(p.dumps, r.Name)
		case engines.Of(r.Kind()).Dump.Can():
			p.skip("data of resource "+string(r.Name), fmt.Sprintf("the archive has no dump, so it begins empty; "+
				"to fill it: slipway resources import %s -a %s -f FILE --replace", r.Name, p.App))
		default:
			p.skip("data of resource "+string(r.Name), "the archive does not have its files, so it begins empty")
		}
	}
	for i := range m.Services {
		if spec := &m.Services[i].Spec; len(spec.Volumes) > 0 {
			p.skip("files of service "+string(spec.Name),
				"the archive does not have its volumes, so they begin empty; to fill them: slipway ps cp")
		}
	}
}

// importData starts the resources of a release and loads their dumps, so that no service or hook ever sees an empty
// database. It returns the release with the whole app.
func (s CLI) importData(
	ctx context.Context, rack *client.Client, file string, p *importPlan, release api.ReleaseID,
) (api.ReleaseID, error) {
	loadedBefore, err := failedAfterLoading(ctx, rack, p.App)
	if err != nil {
		return "", err
	}
	err = s.LongStep("Starting the resources", func(line *shell.Activity) (string, error) {
		d, err := rack.PromoteResources(ctx, p.App, string(release))
		if err != nil {
			return "", err
		}
		return "", s.awaitOperation(ctx, rack, &api.Operation{ID: api.OperationID(d.ID), App: p.App}, line)
	})
	if err != nil {
		return "", err
	}
	for _, name := range p.dumps {
		err := s.LongStep("Loading the dump of "+string(name), func(line *shell.Activity) (detail string, _ error) {
			r, err := s.awaitResource(ctx, rack, p.App, name, line)
			if err != nil {
				return "", err
			}
			loaded, err := loadedDump(ctx, rack, p.App, &r)
			switch {
			case err != nil:
				return "", err
			case loaded == p.archive.Dumps[string(name)], r.AWS != "" && loadedBefore:
				return "kept what an earlier attempt has loaded", nil
			case loaded > 0:
				detail = "replaced the other dump of an earlier attempt; see: slipway volumes -a " + string(p.App)
			}
			return detail, s.loadExported(ctx, rack, file, p.App, &r, line)
		})
		if err != nil {
			return "", err
		}
	}
	whole, err := rack.Release(ctx, p.App, "")
	return whole.ID, err
}

// failedAfterLoading reports whether an earlier attempt has loaded the dumps, and has failed to deploy the services.
func failedAfterLoading(ctx context.Context, rack *client.Client, app api.AppName) (bool, error) {
	all, err := rack.Deployments(ctx, app)
	return slices.ContainsFunc(all, func(d api.Deployment) bool {
		return d.Previous != "" && d.Failure != nil && d.Failure.Service != ""
	}), err
}

// loadedDump returns the size of the dump from which a database in the rack got its current data; 0 if there is none.
func loadedDump(ctx context.Context, rack *client.Client, app api.AppName, r *api.ResourceInfo) (api.Bytes, error) {
	records, err := rack.VolumeRecords(ctx, app)
	for _, v := range records {
		last := v.Restore
		if v.Service == r.Service && last != nil && last.Import != nil && last.Into.Number == v.Current.Number {
			return last.Import.Size, nil
		}
	}
	return 0, err
}

// awaitResource waits while a resource starts. AWS takes minutes to create a database.
func (s CLI) awaitResource(
	ctx context.Context, rack *client.Client, app api.AppName, name api.ResourceName, line *shell.Activity,
) (r api.ResourceInfo, err error) {
	work := &shell.Work{What: "resource " + string(name), Then: "see: slipway resources -a " + string(app)}
	err = s.Await(ctx, work, time.Second, func() (_ bool, err error) {
		if r, err = rack.Resource(ctx, app, name); r.Waiting != "" {
			line.Waits(r.Waiting)
		}
		return r.Status != "starting", err
	})
	return r, err
}

// loadExported loads the dump of a resource from an archive.
func (s CLI) loadExported(
	ctx context.Context, rack *client.Client, file string, app api.AppName, r *api.ResourceInfo, line *shell.Activity,
) error {
	var op api.Operation
	err := archive.WithDump(file, string(r.Name), func(dump io.Reader) (err error) {
		op, err = rack.BeginImport(ctx, app, r.Name, api.ImportOptions{Replace: r.AWS == ""}, dump)
		return err
	})
	if err != nil || op.ID == "" {
		return err
	}
	return s.awaitOperation(ctx, rack, &op, line)
}
