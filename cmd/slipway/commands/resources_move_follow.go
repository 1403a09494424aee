package commands

import (
	"context"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/cmd/slipway/shell"
)

// followMove asks the rack to move a database to or from AWS, and prints a line for each stage.
func (s CLI) followMove(
	ctx context.Context, rack *client.Client, app api.AppName, plan *managed.Move, to string,
) (client.Moved, error) {
	record, err := rack.BeginMove(ctx, app, plan.Name, to)
	if err != nil {
		return client.Moved{}, err
	}
	titles := map[api.AppStage]string{
		api.AppPreparing: "Creating the new database",
		api.AppStopping:  "Stopping " + string(app),
		api.AppCopying:   "Copying the data of " + string(plan.Name),
		api.AppComparing: "Comparing",
		api.AppStarting:  "Deploying " + string(app) + " with the new database",
	}
	op := api.Operation{ID: record.ID, Kind: record.Kind, App: app}
	for i, stage := range record.Stages() {
		passed := func() bool { return slices.Index(record.Stages(), op.Record.Stage) > i }
		err := s.LongStep(titles[stage], func(line *shell.Activity) (string, error) {
			switch err := s.followOperation(ctx, rack, &op, line, passed); {
			case err != nil:
				return "", err
			case !passed():
				return "", op.Err()
			case stage == api.AppComparing:
				return fmt.Sprintf("%d tables with %d rows in both", op.Record.Tables, op.Record.Rows), nil
			}
			return "", nil
		})
		if err != nil {
			return client.Moved{}, err
		}
	}
	return client.Moved{
		Name: plan.Name, Type: plan.Becomes, Tables: op.Record.Tables, Rows: op.Record.Rows, Kept: op.Record.Kept,
		Stopped: op.Ended.Sub(op.Record.Stopped),
	}, nil
}
