package develop

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/commands"
	"slipway/cmd/slipway/shell"
)

// confirm returns an error unless an app may get the code of a developer. One that others may use needs a yes, and must
// not be locked.
func (s CLI) confirm(ctx context.Context, rack *client.Client, app api.AppInfo, yes bool) error {
	number, err := liveRelease(ctx, rack, app)
	runs := fmt.Sprintf("%s runs release v%d on this rack", app.Name, number)
	own := fmt.Sprintf("to work on an app of your own, run: slipway start -a %s-dev", app.Name)
	switch {
	case err != nil || number == 0:
		return err
	case app.Locked:
		return api.Errorf(api.CodeConflict, "%s, and is locked; %s; to replace it, first run: slipway apps unlock %s", runs,
			own, app.Name)
	case yes:
		return nil
	case shell.Terminal(s.In) == nil:
		return shell.Usage("%s; %s; to replace it while you work, add --yes", runs, own)
	}
	return s.Confirm(ctx, runs+". Replace it while you work?")
}

// liveRelease returns the number of the release that an app runs or is being deployed with; 0 if there is none, if it
// is that of a developer, or if it is stopped. Copies that crash or sleep count, and so do timers.
func liveRelease(ctx context.Context, rack *client.Client, app api.AppInfo) (int, error) {
	if app.Deployment == "" {
		return 0, nil
	}
	d, err := rack.Deployment(ctx, app.Name, string(app.Deployment))
	if err != nil {
		return 0, err
	}
	var coming api.ReleaseID
	if d.Status == api.DeployRunning {
		coming = d.Release
	}
	for _, id := range []api.ReleaseID{app.Release, coming} {
		if id == "" {
			continue
		}
		release, err := rack.Release(ctx, app.Name, string(id))
		if err != nil || release.Build == "" {
			return 0, err
		}
		b, err := rack.Build(ctx, app.Name, string(release.Build))
		if err != nil {
			return 0, err
		}
		if b.Description == commands.ForDevelopment {
			continue
		}
		if works, err := hasWork(ctx, rack, app); err != nil || works || id == coming {
			return release.Number, err
		}
	}
	return 0, nil
}

// hasWork reports whether an app should have processes, now or later.
func hasWork(ctx context.Context, rack *client.Client, app api.AppInfo) (bool, error) {
	services, err := rack.Services(ctx, app.Name)
	timers, timersErr := rack.Timers(ctx, app.Name)
	wanted := slices.ContainsFunc(services, func(s api.ServiceInfo) bool { return s.Count+s.Ready+s.Max > 0 })
	return wanted || len(timers) > 0 || app.Resource != "", cmp.Or(err, timersErr)
}
