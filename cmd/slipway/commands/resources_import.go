package commands

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/engines"
)

const importHelp = "Import a dump into a database. The dump can be plain or gzipped SQL or, for\n" +
	"Postgres, the output of `pg_dump -Fc`.\n\n" +
	"By default, the dump is loaded into the running database, with no downtime. The\n" +
	"rack first makes sure that it can restore the previous data, and the command\n" +
	"prints how to do that. A dump of one database is loaded into the app's database,\n" +
	"whatever its name is in the dump.\n\n" +
	"With --replace, the rack loads the dump into a second, empty database, and\n" +
	"switches over if that succeeds. The only downtime is a restart, and you have a\n" +
	"day to undo the import with `slipway backups undo`. Use --replace if your\n" +
	"migrations have already created the tables.\n\n" +
	"For Redis and Valkey, pass an RDB file. Its keys replace existing keys with the\n" +
	"same names. For MongoDB, pass the output of `mongodump --archive` for one\n" +
	"database. Its collections replace existing collections with the same names.\n\n" +
	"A database on AWS does not support --replace."

func (s CLI) importResourceCommand() *cobra.Command {
	file, options := "", api.ImportOptions{}
	c := s.NewCommand(shell.Command{
		Use: "import RESOURCE", Short: "Import a dump into a database", Args: shell.Between(1, 1), Long: importHelp,
		Example: "  slipway resources import database -f latest.dump --replace\n" +
			"  slipway resources import database < orders.sql.gz",
	})
	c.Flags().StringVarP(&file, "file", "f", "", "file to read (default: standard input)")
	c.Flags().BoolVar(&options.Replace, "replace", false, "replace all existing data instead of adding to it")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		in := s.In
		switch {
		case file != "":
			f, err := os.Open(file)
			if err != nil {
				return fmt.Errorf("read the dump: %w", err)
			}
			defer f.Close()
			in = f
		case shell.Terminal(s.In) != nil:
			return shell.Usage("standard input is a terminal; name a file with -f")
		}
		return s.withResource(func(ctx context.Context, rack *client.Client, app api.AppName, r api.ResourceInfo) error {
			return s.importDump(ctx, rack, app, &r, options, bufio.NewReader(in))
		})(cmd.Context(), args)
	}
	s.AskFirst(c, func(ctx context.Context, args []string) (string, error) {
		switch {
		case file == "": // a terminal has no dump
			return "", nil
		case options.Replace:
			return s.appLoses("loses all current data in %s, including other databases and roles.")(ctx, args)
		}
		return s.appLoses("loses what the dump replaces in %s.")(ctx, args)
	})
	ask := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if options.Replace {
			if rack, app, err := s.Open(cmd.Context()); err == nil { // otherwise the import reports the error
				s.warnOfDataLosses(cmd.Context(), rack, app, api.ResourceName(args[0]), client.ReplacingImport)
			}
		}
		return ask(cmd, args)
	}
	return c
}

// importDump uploads a dump, waits for its import, and says how to undo it.
func (s CLI) importDump(
	ctx context.Context, rack *client.Client, app api.AppName, r *api.ResourceInfo, options api.ImportOptions,
	dump *bufio.Reader,
) error {
	name := r.Name
	var op api.Operation
	var now api.VolumeStatus
	err := s.LongStep("Importing into "+string(name), func(line *shell.Activity) (_ string, err error) {
		if _, err := dump.Peek(1); errors.Is(err, io.EOF) {
			return "", api.Errorf(api.CodeInvalid, "the dump is empty")
		}
		line.Show("sending and loading the dump")
		op, err = rack.BeginImport(ctx, app, name, options, dump)
		if err != nil && ctx.Err() != nil && !options.Replace {
			return "", addingWork(app, r).Abandon(ctx, err)
		}
		if err != nil || op.ID == "" {
			return "", err
		}
		now, err = s.awaitData(ctx, rack, &op, line)
		return "", err
	})
	if err != nil || op.ID == "" {
		s.sayUndo(op.Undo)
		return err
	}
	if op.Message != "" {
		s.Say("Note: %s", shell.OneLine(op.Message))
	}
	s.sayKept(&now, string(name))
	s.adviseRackBackup(ctx, rack)
	return nil
}

// sayUndo prints the command that undoes an import into a live database, if there is one.
func (s CLI) sayUndo(command string) {
	if command != "" {
		s.Say("To go back to the data from before: %s", shell.OneLine(command))
	}
}

// addingWork says what becomes of an import that adds, if its command is interrupted.
func addingWork(app api.AppName, r *api.ResourceInfo) *shell.Work {
	work := &shell.Work{What: "the import into " + string(r.Name)}
	if engines.Of(r.Type).Dump.InTransaction {
		work.Then = "the import is rolled back, unless it was about to finish"
	} else {
		work.Then = fmt.Sprintf("the import continues if the whole dump had arrived; to stop it, end its session: "+
			"slipway resources top %s -a %s", r.Name, app)
	}
	return work
}
