package commands

import (
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
)

// nextRelease returns the newest release of an app, and what the next one starts from. The commands that use it only
// add to their output, so an error leaves both empty.
func nextRelease(ctx context.Context, rack *client.Client, app api.AppName) (api.ReleaseInfo, api.NextRelease) {
	newest, err := rack.Release(ctx, app, "")
	if err != nil || newest.Next == nil {
		return newest, api.NextRelease{}
	}
	return newest, *newest.Next
}

// sayNotLive says on standard error which of the printed variables no process has, and which changes have failed to
// deploy. If only is not empty, it speaks only of that variable.
func (s CLI) sayNotLive(ctx context.Context, rack *client.Client, app api.AppName, only string) {
	newest, next := nextRelease(ctx, rack, app)
	other := func(d api.ValueDiff) bool { return only != "" && d.Name != only }
	switch changes := slices.DeleteFunc(next.NotLive, other); {
	case len(changes) > 0 && newest.Status == "promoting":
		fmt.Fprintf(s.Err, "Not live yet, because v%d is still being deployed: %s\n", newest.Number, changedNames(changes))
	case len(changes) > 0:
		fmt.Fprintf(s.Err, "Saved, but not live until the next deployment: %s\n", changedNames(changes))
	}
	for _, failed := range next.Failed {
		if failed.Changes = slices.DeleteFunc(failed.Changes, other); len(failed.Changes) > 0 {
			fmt.Fprintln(s.Err, failedVariables(app, failed))
		}
	}
}

// failedVariables says which changes the app has not got, and how to try them again.
func failedVariables(app api.AppName, f api.FailedVariables) string {
	again := fmt.Sprintf("see their values with: slipway env --release v%d -a %s", f.Number, app)
	if f.CanPromote {
		again = fmt.Sprintf("to try again, run: slipway promote v%d -a %s", f.Number, app)
	}
	return fmt.Sprintf("v%d did not go live, so later releases leave out its changes: %s; %s",
		f.Number, changedNames(f.Changes), again)
}

// sayFailedVariables names the changes that a new release leaves out, because they have failed to deploy.
func (s CLI) sayFailedVariables(app api.AppName, next api.NextRelease) {
	for _, failed := range next.Failed {
		s.Say("%s", failedVariables(app, failed))
	}
}
