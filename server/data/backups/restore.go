package backups

import (
	"context"
	"fmt"
	"io"

	"slipway/api"
	"slipway/manifest"
)

// Copy writes the whole dump of a backup, or returns an error.
func (r *Runner) Copy(ctx context.Context, b *api.Backup, w io.Writer) error {
	_, err := r.read(ctx, b, func(dump io.Reader) error {
		_, err := io.Copy(w, dump)
		return err
	})
	if err != nil {
		return fmt.Errorf("backup %s: %w", b.ID, err)
	}
	return nil
}

// Restore loads a backup into a resource that runs, and replaces the data there. It is for racks whose volumes have no
// generations.
func (r *Runner) Restore(ctx context.Context, b *api.Backup, into api.ServiceKey) error {
	p, err := running(r.cfg.Store.View(), into)
	if err != nil {
		return err
	}
	if err := r.replace(ctx, b, p); err != nil {
		return fmt.Errorf("load backup %s into %s: %w", b.ID, into.Service.Resource(), err)
	}
	return nil
}

// replace replaces the data of the database in a process with those of a backup.
func (r *Runner) replace(ctx context.Context, b *api.Backup, p *api.Process) error {
	tools := manifest.ToolsOf(b.Type)
	if tools.Replace == "" {
		return r.follow(ctx, b, p, tools)
	}
	return r.load(ctx, b, p, tools.Replace)
}

func (r *Runner) load(ctx context.Context, b *api.Backup, p *api.Process, script string) error {
	_, err := r.read(ctx, b, func(dump io.Reader) error { return r.shell(ctx, p, script, dump, nil) })
	return err
}

// follow loads a backup into a separate process, and makes the resource take over the data from there.
func (r *Runner) follow(ctx context.Context, b *api.Backup, p *api.Process, tools manifest.Tools) error {
	return r.trial(ctx, b, func(ctx context.Context, source *api.Process) error {
		if err := r.load(ctx, b, source, tools.Serve); err != nil {
			return err
		}
		return r.shell(ctx, p, "from="+source.Observed.Addr+"\n"+tools.Follow, nil, nil)
	})
}
