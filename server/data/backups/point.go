package backups

import (
	"context"
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// Archives reads the archives of Postgres databases.
type Archives interface {
	// Load puts the data of a point into a process in which no server runs.
	Load(ctx context.Context, p api.Point, into *api.Process) error
}

// idleCommand is the command of a process that gets its work from the leader. It ends with 0 when it is stopped.
var idleCommand = []string{"sh", "-c", `trap 'exit 0' INT TERM; while :; do sleep 1 & wait $!; done`}

// fillFromArchive is fill for a restore to a point.
func (r *Runner) fillFromArchive(ctx context.Context, record *api.VolumeRecord) error {
	point := *record.Restore.Point
	v := r.cfg.Store.View()
	p, spec, err := r.idleProcess(v, record.Key())
	if err != nil {
		return err
	}
	p.Ask = fillingAsk(v, record.Key(), spec, point.Disk)
	p.Cause, p.Run.Restore = "restores "+record.Restore.Source(), point.Base
	started, err := r.startIdle(ctx, p.ID,
		state.FillVolume{Volume: record.ID, Generation: record.Restore.Into.Number, Process: p})
	if err != nil {
		return err
	}
	ctx, ended := r.whileLive(ctx, p.ID)
	defer ended()
	if err := r.cfg.Archives.Load(ctx, point, started); err != nil {
		return r.orEnded(p.ID, err)
	}
	return r.shutDown(ctx, p.ID)
}

// Trial runs use with a separate process of a resource, without its volumes, in which no server runs. id is the backup
// that it tries, and disk the space that it needs.
func (r *Runner) Trial(
	ctx context.Context, k api.ServiceKey, id api.BackupID, disk api.Bytes, use func(context.Context, *api.Process) error,
) error {
	r.stopStale(ctx, &api.Backup{ID: id, App: k.App, Resource: k.Service.Resource()})
	p, spec, err := r.idleProcess(r.cfg.Store.View(), k)
	if err != nil {
		return err
	}
	p.Ask, p.Cause, p.Run.Backup = spec.Scale.Ask, "tries base backup "+string(id), id
	p.Ask.Disk = disk
	defer r.stop(ctx, p.ID)
	started, err := r.startIdle(ctx, p.ID, state.CreateProcess{Process: p})
	if err != nil {
		return err
	}
	live, ended := r.whileLive(ctx, p.ID)
	defer ended()
	if err := use(live, started); err != nil {
		return r.orEnded(p.ID, err)
	}
	return nil
}

// idleProcess returns a one-off of a resource with idleCommand.
func (r *Runner) idleProcess(v *state.View, k api.ServiceKey) (api.Process, *api.ServiceSpec, error) {
	release, spec := releaseOf(v, k)
	if spec == nil {
		return api.Process{}, nil, api.NotFound("resource", string(k.Service.Resource()), nil)
	}
	p := api.Process{
		ID: api.NewIDs(r.cfg.Rand()).Process(), App: k.App, Service: k.Service, Kind: api.KindRun, Release: release.ID,
		Run: &api.RunSpec{Timeout: restoreMax, Author: "rack"},
	}
	err := r.cfg.Secrets.SealCommand(&p, idleCommand)
	return p, spec, err
}

// startIdle proposes the command that creates a process, and waits until that runs.
func (r *Runner) startIdle(ctx context.Context, id api.ProcessID, create state.Command) (p *api.Process, err error) {
	res, err := r.propose(ctx, create)
	if err == nil && res.Err != nil {
		err = res.Err
	}
	if err == nil {
		p, err = r.awaitStart(ctx, id)
	}
	if err != nil {
		return nil, fmt.Errorf("start a process to load the data into: %w", err)
	}
	return p, nil
}

// orEnded returns why a process has ended, or else the error of the work in it.
func (r *Runner) orEnded(id api.ProcessID, err error) error {
	if p, ok := r.cfg.Store.View().Process(id); ok && !p.Live() {
		return fmt.Errorf("process %s, which loaded the data, ended: %s", id, p.Observed.Message)
	}
	return err
}
