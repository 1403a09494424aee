package commands

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/manifest"
)

func (s CLI) copyResourceCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "copy FROM TO", Short: "Copy one database's data into another", Args: shell.Between(2, 2),
		Loss: func(ctx context.Context, args []string) (string, error) {
			return s.appLoses("can lose what %s has now: MySQL and MariaDB replace tables of the same name.")(ctx, args[1:])
		},
		Long: "Copy the data from one of the app's databases into another, for example to move\n" +
			"it to AWS. This is like running `slipway resources export` and then\n" +
			"`slipway resources import`, but needs no file on your machine. If the copy\n" +
			"fails, the target keeps the data that it had before. MySQL and MariaDB in the\n" +
			"rack may keep a part of the copy, and the error says how to undo that.\n\n" +
			"The target should be empty. Postgres refuses tables that already exist, MySQL\n" +
			"and MariaDB replace them, and Redis and Valkey refuse a target that has any\n" +
			"data. Redis and Valkey can be copied within the rack.\n\n" +
			"Writes made during the copy may be missing from the target, so run\n" +
			"`slipway apps pause` first.",
		Example: "  slipway resources copy database database-aws",
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			done := copied{From: api.ResourceName(c.Args[0]), To: api.ResourceName(c.Args[1])}
			began := s.Now()
			if err := s.Step("Copying "+c.Args[0]+" to "+c.Args[1], func() (string, error) {
				result, err := s.copyResource(ctx, c.Rack, c.App, done.From, done.To)
				done.Bytes, done.Undo, done.Took = result.Size, result.Undo, s.Now().Sub(began)
				if done.Bytes == 0 {
					return shell.FormatDuration(done.Took), err
				}
				return done.Bytes.String() + " in " + shell.FormatDuration(done.Took), err
			}); err != nil {
				return err
			}
			s.sayUndo(done.Undo)
			s.noteOthers(ctx, c.Rack, c.App, done.From)
			return s.Print(done, func() error {
				from := manifest.Resource{Name: done.From}
				return s.Println(fmt.Sprintf("To use %s, write \"%s:%s\" under resources of your services, and deploy.", done.To,
					done.To, from.Variable()))
			})
		}),
	})
}

// noteOthers names the databases of a resource in the rack that an export leaves out. Standard output may have
// the dump.
func (s CLI) noteOthers(ctx context.Context, rack *client.Client, app api.AppName, name api.ResourceName) {
	fmt.Fprint(s.Err, othersNote(ctx, rack, app, name))
}

// othersNote returns the line of noteOthers; "" if nothing is left out.
func othersNote(ctx context.Context, rack *client.Client, app api.AppName, name api.ResourceName) string {
	r, err := rack.Resource(ctx, app, name)
	e := engines.Of(r.Type)
	if err == nil && (r.Process == "" || !e.Dump.OneDatabase) {
		return ""
	}
	script := e.Tools().Others
	var names strings.Builder
	code := 0
	if err == nil {
		code, err = rack.Exec(ctx, app, client.Exec{Process: r.Process, Command: []string{"sh", "-c", script}},
			client.Streams{Out: &names, Err: io.Discard})
	}
	const note = "Note: this takes only the database of the app"
	switch others := strings.TrimSpace(names.String()); {
	case err != nil || code != 0:
		return fmt.Sprintf("%s; whether %s has others could not be read\n", note, name)
	case others != "":
		return fmt.Sprintf("%s, and leaves out %s; a backup has them: slipway backups create %s -a %s\n", note,
			shell.OneLine(strings.ReplaceAll(others, "\n", ", ")), name, app)
	}
	return ""
}

// copied is the result of a copy.
type copied struct {
	From  api.ResourceName `json:"from"`
	To    api.ResourceName `json:"to"`
	Bytes api.Bytes        `json:"bytes"` // of the dump
	Took  time.Duration    `json:"took"`
	Undo  string           `json:"undo,omitempty"` // the command that brings back what the target had
}

// copyResource copies the data of one resource into another.
func (s CLI) copyResource(
	ctx context.Context, rack *client.Client, app api.AppName, from, to api.ResourceName,
) (client.Copied, error) {
	source, err := rack.Resource(ctx, app, from)
	if err != nil {
		return client.Copied{}, err
	}
	target, err := rack.Resource(ctx, app, to)
	if err != nil {
		return client.Copied{}, err
	}
	if leftBehind(&source) && source.Type == target.Type && target.Process != "" {
		return s.copyLeftBehind(ctx, rack, app, &source, &target)
	}
	runs := func(r *api.ResourceInfo) bool {
		return r.Process != "" && engines.Of(r.Type).Dump.Load == engine.ByReplication
	}
	if from != to && runs(&source) && runs(&target) {
		if err := checkEmptyCache(ctx, rack, app, &target); err != nil {
			return client.Copied{}, err
		}
	}
	return rack.CopyData(ctx, app, from, to)
}

// checkEmptyCache returns an error if a cache has any keys.
func checkEmptyCache(ctx context.Context, rack *client.Client, app api.AppName, r *api.ResourceInfo) error {
	var out bytes.Buffer
	count := client.Exec{Process: r.Process, Command: []string{"sh", "-c", engines.Of(r.Type).Tools().Count}}
	switch code, err := rack.Exec(ctx, app, count, client.Streams{Out: &out}); {
	case err != nil:
		return err
	case code != 0:
		return api.Errorf(api.CodeUnavailable, "resource %s does not answer; see: slipway resources info %[1]s -a %s",
			r.Name, app)
	case out.Len() > 0:
		return api.Errorf(api.CodeConflict,
			"nothing was copied to %s, because it has data already; to delete it, type FLUSHALL in its console", r.Name)
	}
	return nil
}
