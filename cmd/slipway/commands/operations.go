package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) operationsCommand() *cobra.Command {
	all := false
	list := shell.Command{
		Use: "operations", Short: "List, follow and cancel long-running operations",
		Long: "List the builds, deployments, backups, restores, moves and other operations\n" +
			"that are in progress, with how far each has got and what it is waiting for.\n" +
			"Operations run on the rack, so they finish even if no command is waiting for\n" +
			"them.\n\n" +
			"The list covers the whole rack, whichever directory you run the command in.\n" +
			"Pass -a to list only one app's operations.",
		Example: "  slipway apps operations\n  slipway apps operations --all -a shop",
		Run:     s.OnRackOrApp(func(ctx context.Context, c shell.Call) error { return s.listOperations(ctx, c, all) }),
	}
	c := s.NewCommand(list)
	list.Use, list.Short, list.Example = "list", "List operations", "  slipway apps operations list --all"
	sub := s.NewCommand(list)
	for _, one := range []*cobra.Command{c, sub} {
		one.Flags().BoolVar(&all, "all", false, "include operations that finished in the last day")
	}
	c.AddCommand(sub,
		s.NewCommand(shell.Command{
			Use: "watch ID", Short: "Follow an operation until it finishes", Args: shell.Between(1, 1),
			Long: "Follow an operation until it finishes. The exit code is 0 only if the operation\n" +
				"succeeded.",
			Example: "  slipway apps operations watch OABCDEFGHIJ", Run: s.withOperation(s.watchOperation),
		}),
		s.NewCommand(shell.Command{
			Use: "cancel ID", Short: "Cancel an operation and undo its changes", Args: shell.Between(1, 1),
			Long: "Cancel an operation, and wait until the rack has undone it. A cancelled\n" +
				"restore, move or upgrade leaves the live data unchanged. A deployment rolls\n" +
				"back, a clone is removed, a password rotation keeps the old password, and a\n" +
				"drained node accepts processes again.\n\n" +
				"Once the new data is in use, it is too late to cancel. Use\n" +
				"`slipway backups undo` instead.",
			Example: "  slipway apps operations cancel OABCDEFGHIJ", Run: s.withOperation(s.cancelOperation),
		}),
	)
	return c
}

func (s CLI) listOperations(ctx context.Context, c shell.Call, all bool) error {
	ops, err := c.Rack.Operations(ctx, c.App, all)
	if err != nil {
		return err
	}
	return s.Print(ops, func() error {
		var rows [][]string
		for i := range ops {
			op := &ops[i]
			note := cmp.Or(progressOf(op), op.Message)
			if op.WaitsFor != nil {
				note = op.WaitsFor.Text
			}
			rows = append(rows, []string{string(op.ID), string(op.App), shell.OneLine(op.Summary), string(op.Status),
				s.Ago(op.Created), shell.OneLine(note)})
		}
		return s.Table([]string{"ID", "APP", "OPERATION", "STATUS", "BEGUN", "NOTE"}, rows)
	})
}

// progressOf says how far an operation is: "2/4 loading the backup". It is "" after its end.
func progressOf(op *api.Operation) string {
	if op.Steps == 0 {
		return op.Doing
	}
	return fmt.Sprintf("%d/%d %s", op.Step, op.Steps, op.Doing)
}

// withOperation returns the Run function of a command for one operation.
func (s CLI) withOperation(
	run func(context.Context, *client.Client, api.Operation) error,
) func(context.Context, []string) error {
	return s.OnRackOrApp(func(ctx context.Context, c shell.Call) error {
		op, err := c.Rack.Operation(ctx, c.App, api.OperationID(c.Args[0]))
		if err != nil {
			return err
		}
		return run(ctx, c.Rack, op)
	})
}

func (s CLI) watchOperation(ctx context.Context, rack *client.Client, op api.Operation) error {
	err := s.LongStep(fmt.Sprintf("Following %s: %s", op.ID, shell.OneLine(op.Summary)),
		func(line *shell.Activity) (string, error) {
			err := s.awaitOperation(ctx, rack, &op, line)
			return shell.OneLine(op.Message), err
		})
	if err != nil {
		return err
	}
	return s.Print(op, shell.Nothing)
}

func (s CLI) cancelOperation(ctx context.Context, rack *client.Client, op api.Operation) error {
	err := s.LongStep("Cancelling "+string(op.ID), func(line *shell.Activity) (_ string, err error) {
		if op, err = rack.CancelOperation(ctx, &op); err != nil {
			return "", err
		}
		switch err := s.followOperation(ctx, rack, &op, line, nil); {
		case err != nil:
			return "", err
		case op.Kind == api.OpPassword:
			return op.Object + " keeps its password", nil
		case op.Status == api.OperationDone:
			return "", api.Errorf(api.CodeConflict, "operation %s has succeeded meanwhile", op.ID)
		}
		return shell.OneLine(op.Message), nil
	})
	if err != nil {
		return err
	}
	return s.Print(op, shell.Nothing)
}

// operationEvery is how often a command looks at an operation.
const operationEvery = 250 * time.Millisecond

// awaitOperation follows an operation to its end, and returns an error unless it has succeeded.
func (s CLI) awaitOperation(ctx context.Context, rack *client.Client, op *api.Operation, line *shell.Activity) error {
	if err := s.followOperation(ctx, rack, op, line, nil); err != nil {
		return err
	}
	return op.Err()
}

// followOperation keeps an operation up to date and shows its progress, until it has ended or has come far enough.
// enough may be nil.
func (s CLI) followOperation(
	ctx context.Context, rack *client.Client, op *api.Operation, line *shell.Activity, enough func() bool,
) error {
	work := operationWork(cmp.Or(op.Kind, "operation"), op.ID)
	return s.Await(ctx, work, operationEvery, func() (bool, error) {
		now, err := rack.Operation(ctx, op.Scope(), op.ID)
		if err != nil {
			return false, err
		}
		*op = now
		if op.WaitsFor != nil {
			line.Waits(op.WaitsFor.Text)
		}
		line.Show(progressOf(op))
		return op.Status.Ended() || enough != nil && enough(), nil
	})
}

// awaitChange waits for the restore, upgrade or move of a record, and returns the record then.
func (s CLI) awaitChange(
	ctx context.Context, rack *client.Client, r *api.VolumeRecord, course *api.Course, line *shell.Activity,
) (api.VolumeStatus, error) {
	op := api.Operation{ID: course.ID, App: r.App, Kind: "operation", Volumes: []api.VolumeID{r.ID}}
	return s.awaitData(ctx, rack, &op, line)
}

// awaitData is awaitOperation for one that changes one record. It returns that.
func (s CLI) awaitData(
	ctx context.Context, rack *client.Client, op *api.Operation, line *shell.Activity,
) (api.VolumeStatus, error) {
	if err := s.awaitOperation(ctx, rack, op, line); err != nil {
		return api.VolumeStatus{}, err
	}
	return s.awaitVolume(ctx, rack, &api.VolumeRecord{App: op.App, ID: op.Volumes[0], Service: api.ServiceName(op.Object)},
		func(*api.VolumeStatus) (bool, error) { return false, nil })
}

// awaitSaved waits for the backup that a restore makes first, and returns its ID. If there is none, it says why.
func (s CLI) awaitSaved(ctx context.Context, rack *client.Client, op *api.Operation) (api.BackupID, error) {
	if op.Backup != "" {
		err := s.LongStep("Backing up "+cmp.Or(op.Object, string(op.App)), func(line *shell.Activity) (string, error) {
			err := s.followOperation(ctx, rack, op, line, func() bool { return op.Step > 1 })
			if err == nil && op.Backup == "" {
				err = errUnsaved
			}
			return string(op.Backup), err
		})
		if err != nil && !errors.Is(err, errUnsaved) {
			return "", err
		}
	}
	if op.Message != "" && op.Err() == nil {
		s.Say("Note: %s", shell.OneLine(op.Message))
	}
	return op.Backup, nil
}

// errUnsaved does not end a command, because the rack decides whether the restore goes on.
var errUnsaved = errors.New("the backup has failed")
