package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"filippo.io/age"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// verifyMax limits the verification of a backup.
const verifyMax = 12 * time.Hour

// verify loads a backup into a helper, and gives it its status. It fails only if ctx ends.
func (r *Runner) verify(ctx context.Context, b *api.Backup) error {
	b.Tables, b.Rows, b.Message = 0, 0, ""
	tried := false
	err := r.trial(ctx, b, func(ctx context.Context, p *api.Process) error {
		tried = true
		Prove(b, func(use func(io.Reader) error) error {
			_, err := r.read(ctx, b, use)
			return err
		}, r.shellOf(ctx, p))
		if b.Status == api.BackupUntried {
			return errors.New(b.Message)
		}
		return nil
	})
	if p := helper.Ended(err); tried && p != nil {
		b.Message = "the process that was to load it ended: " + p.Observed.Message
	} else if !tried {
		b.Status, b.Message = api.BackupUntried, "there was nothing to try it on: "+err.Error()
	}
	return context.Cause(ctx)
}

// read opens the file of a backup, and passes its dump to load.
func (r *Runner) read(ctx context.Context, b *api.Backup, load func(io.Reader) error) (rows, error) {
	secret, err := r.cfg.Secrets.Backup(b)
	if err != nil {
		return nil, err
	}
	key, err := age.ParseX25519Identity(secret)
	if err != nil {
		return nil, damagedError{fmt.Errorf("the key of backup %s: %w", b.ID, err)}
	}
	f, err := r.open(ctx, b)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil, damagedError{fmt.Errorf("no server has it: %w", err)}
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return read(f, key, load)
}

// trial calls work with a helper that has the image and the settings of the resource of a backup, but not its volumes.
func (r *Runner) trial(ctx context.Context, b *api.Backup, work func(context.Context, *api.Process) error) error {
	p, spec, err := r.newHelper(b.Service(), nil)
	if err != nil {
		return err
	}
	p.Ask, p.Cause, p.Run.Backup = spec.Scale.Ask, "tries backup "+string(b.ID), b.ID
	p.Ask.Disk = 3 * b.Dump // the dump, and the data loaded from it
	return r.helpers.Run(ctx, helper.Helper{ID: p.ID, Create: state.CreateProcess{Process: p}}, work)
}

// newHelper returns a one-off of a resource that runs a command; nil is its server.
func (r *Runner) newHelper(k api.ServiceKey, command []string) (api.Process, *api.ServiceSpec, error) {
	release, spec := releaseOf(r.cfg.Store.View(), k)
	if spec == nil {
		return api.Process{}, nil, api.NotFound("resource", string(k.Service.Resource()), nil)
	}
	if command == nil {
		secrets, err := r.cfg.Secrets.Release(release)
		if err != nil {
			return api.Process{}, nil, err
		}
		command = secrets.Services[spec.Name].Command
	}
	p := api.Process{
		ID: api.NewIDs(r.cfg.Rand()).Process(), App: k.App, Service: k.Service, Kind: api.KindRun, Release: release.ID,
		Run: &api.RunSpec{Timeout: verifyMax, Author: "rack"},
	}
	err := r.cfg.Secrets.SealCommand(&p, command)
	return p, spec, err
}

// releaseOf returns the release that describes a resource: the one in force, or the newest one that has it.
func releaseOf(v *state.View, k api.ServiceKey) (*api.Release, *api.ServiceSpec) {
	if a, ok := v.App(k.App); ok {
		if spec, ok := v.Spec(v.TargetRelease(a), k.Service); ok {
			r, _ := v.Release(v.TargetRelease(a))
			return r, spec
		}
	}
	for r := range v.Releases(k.App) {
		if spec, ok := v.Spec(r.ID, k.Service); ok && r.Build != "" {
			return r, spec
		}
	}
	return nil, nil
}
