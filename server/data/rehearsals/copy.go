package rehearsals

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/panics"
	"slipway/server/term"
)

// sourceMax is how long a rehearsal waits for a database that has data and is not ready.
const sourceMax = 2 * time.Minute

// copy starts a separate database, and fills it with the data of the real one.
func (r *rehearsal) copy(ctx context.Context, m member) error {
	began, tools := r.Now(), engines.Of(m.spec.Resource).Tools()
	source, err := r.source(ctx, m.spec)
	if err != nil {
		return err
	}
	ask := askOf(r.Store.View(), r.deployment.App, m.spec)
	ask.Memory, ask.Disk = ask.Memory+api.Bytes(tools.LocksMemory)*api.MiB, 0
	if source != nil {
		if ask.Disk, err = r.room(ctx, source, m.spec); err != nil {
			return err
		}
	}
	var point api.Point
	hasFiles := engines.Of(m.spec.Resource).Archive.Log == engine.WAL
	if source != nil && r.Archives != nil && hasFiles && engines.IsOfficial(m.spec.Image) { // its entrypoint is known
		point, m.files = r.Archives.Present(ctx, source.Key(), m.release)
	}
	if m.files {
		ask.Disk = max(ask.Disk, ask.Disk/2+point.Disk)
	}
	p, err := r.start(ctx, m, api.RehearsesData, ask, "copies "+string(m.spec.Name.Resource()))
	if err != nil {
		return err
	}
	needed := slices.DeleteFunc([]*api.Process{p, source}, func(p *api.Process) bool { return p == nil })
	err = r.whileLive(ctx, needed, func(ctx context.Context) error {
		if m.files {
			return r.fillWithFiles(ctx, m.spec, point, p)
		}
		return r.fill(ctx, m.spec, source, p)
	})
	if err != nil {
		return err
	}
	r.copies = append(r.copies, p)
	r.result.Copies = append(r.result.Copies,
		api.RehearsalCopy{Resource: m.spec.Name.Resource(), Empty: source == nil, Took: r.Now().Sub(began)})
	return nil
}

// source returns the process that has the data of a resource; nil if there are none.
func (r *rehearsal) source(ctx context.Context, spec *api.ServiceSpec) (*api.Process, error) {
	ctx, cancel := context.WithTimeout(ctx, sourceMax)
	defer cancel()
	k := api.ServiceKey{App: r.deployment.App, Service: spec.Name}
	if len(spec.Volumes) == 0 || spec.Database() == "" { // the copy of a bucket is empty
		return nil, nil
	}
	v, err := term.Await(ctx, r.Store, func(v *state.View) bool {
		return v.Primary(k) != nil ||
			!slices.ContainsFunc(v.VolumesOf(k), func(r *api.VolumeRecord) bool { return len(r.Current.Used) > 0 })
	})
	if err != nil {
		return nil, fmt.Errorf("it has data, and does not run; see: slipway resources -a %s", k.App)
	}
	return v.Primary(k), nil
}

// room returns the disk space for a copy: its data, and their dump or a table that a hook writes anew.
func (r *rehearsal) room(ctx context.Context, source *api.Process, spec *api.ServiceSpec) (api.Bytes, error) {
	var out bytes.Buffer
	err := r.whileLive(ctx, []*api.Process{source}, func(ctx context.Context) error {
		// du fails if a file goes while it counts.
		return helper.Shell(ctx, r.Agents, source, "du -sk "+spec.Volumes[0].Path+"/. || true", nil, &out)
	})
	var kib api.Bytes
	if err == nil {
		_, err = fmt.Sscanf(out.String(), "%d", &kib)
	}
	if err != nil {
		return 0, fmt.Errorf("measure its data: %w", err)
	}
	return 2 * kib << 10, nil
}

// fillWithFiles gives a copy the files of a point, lets its server start, and waits until that accepts connections.
func (r *rehearsal) fillWithFiles(
	ctx context.Context, spec *api.ServiceSpec, point api.Point, into *api.Process,
) error {
	if err := r.Archives.Load(ctx, point, into); err != nil {
		return fmt.Errorf("copy its files from the archive: %w", err)
	}
	e := engines.Of(spec.Resource)
	return helper.Shell(ctx, r.Agents, into, e.Archive.FilesAreThere+"\n"+e.Tools().Ready, nil, nil)
}

// fill waits until a copy accepts connections, and gives it the data of source, which may be nil. It only reads there.
func (r *rehearsal) fill(ctx context.Context, spec *api.ServiceSpec, source, into *api.Process) error {
	e := engines.Of(spec.Resource)
	tools := e.Tools()
	if e.Dump.Can() {
		if err := helper.Shell(ctx, r.Agents, into, tools.Ready, nil, nil); err != nil {
			return err
		}
	}
	switch {
	case source == nil:
		return nil
	case e.Dump.Load == engine.ByReplication:
		password, err := r.passwordOf(source)
		if err != nil {
			return err
		}
		from := fmt.Sprintln(source.Observed.Addr, spec.Port.Number, password)
		return helper.Shell(ctx, r.Agents, into, tools.Copy, strings.NewReader(from), nil)
	}
	ctx, cancel := context.WithCancel(ctx)
	dump, w := io.Pipe()
	dumped := make(chan struct{})
	go func() {
		defer close(dumped)
		err := panics.Catch(ctx, func() error { return helper.Shell(ctx, r.Agents, source, tools.Backup, nil, w) })
		if err != nil {
			w.CloseWithError(fmt.Errorf("dump it: %w", err))
		}
		w.Close()
	}()
	err := helper.Shell(ctx, r.Agents, into, tools.Rehearse, dump, nil)
	cancel()
	dump.CloseWithError(cmp.Or(err, io.ErrClosedPipe))
	<-dumped
	return err
}

// passwordOf returns the password of a real database.
func (r *rehearsal) passwordOf(source *api.Process) (string, error) {
	for _, record := range r.Store.View().RecordedVolumes(source.Key()) {
		if record.Password != nil {
			logins, err := r.Secrets.Logins(record)
			return logins.Given(record.Password.Phase).Password, err
		}
	}
	release, err := r.open(r.Store.View(), source.Release)
	if err != nil {
		return "", err
	}
	for name, password := range release.secrets.Resources {
		if name.Service() == source.Service {
			return password, nil
		}
	}
	return "", errors.New("its password is not known")
}
