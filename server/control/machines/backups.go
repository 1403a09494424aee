package machines

import (
	"bufio"
	"context"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control/core"
	"slipway/server/control/processes"
)

// ListBackups lists the backups of an app.
func (s Machines) ListBackups(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	out := []api.Backup{}
	for _, b := range v.Backups(a.Name, "") {
		out = append(out, *processes.PublicBackup(b))
	}
	return core.Docs(out, nil)
}

// backupResource returns the service of a resource that the rack runs and that has data.
func backupResource(v *state.View, a *api.App, name string) (*api.ServiceSpec, error) {
	var known []string
	r, _ := v.Release(v.TargetRelease(a))
	if r != nil {
		for i := range r.Services {
			spec := &r.Services[i]
			if spec.Resource == "" || len(spec.Volumes) == 0 {
				continue
			}
			if spec.Name == api.ResourceName(name).Service() {
				return spec, nil
			}
			known = append(known, string(spec.Name.Resource()))
		}
	}
	if _, asked := v.Managed(a, v.TargetRelease(a), api.ResourceName(name)); asked {
		return nil, api.Errorf(api.CodeInvalid,
			"resource %s is at AWS, where the rack makes no backups; AWS makes its own of databases", name)
	}
	return nil, api.NotFoundSee("database", name, known, "slipway resources -a "+string(a.Name))
}

// CreateBackup starts a backup now.
func (s Machines) CreateBackup(ctx context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	if v.Format() < state.FormatBackups {
		return nil, pb.Error(api.Errorf(api.CodeConflict,
			"the rack has format %d, and backups need format %d; finish the upgrade first: slipway rack upgrade", v.Format(),
			state.FormatBackups))
	}
	spec, err := backupResource(v, a, r.GetId())
	if err != nil {
		return nil, pb.Error(err)
	}
	req := s.Request(ctx, r.GetRequestId())
	b := api.Backup{
		ID: req.Ids.Backup(), App: a.Name, Resource: api.ResourceName(r.GetId()), Status: api.BackupRunning,
		Author: req.Actor, Created: s.Cfg.Now(), Type: spec.Resource, Image: spec.Image,
	}
	_, err = s.Propose(ctx, req, "backup", state.PutBackup{Backup: b})
	return core.Doc(processes.PublicBackup(&b), err)
}

// findBackup returns a backup of an app.
func (s Machines) findBackup(ctx context.Context, app, id string) (*api.Backup, error) {
	v, a, err := s.ReadApp(ctx, app)
	if err != nil {
		return nil, err
	}
	var known []string
	for _, b := range v.Backups(a.Name, "") {
		if string(b.ID) == id {
			return b, nil
		}
		known = append(known, string(b.ID))
	}
	return nil, api.NotFoundSee("backup", id, known, "slipway resources backups -a "+string(a.Name))
}

// keptBackup returns a backup that has ended and has data.
func (s Machines) keptBackup(ctx context.Context, app, id string) (*api.Backup, error) {
	b, err := s.findBackup(ctx, app, id)
	if err == nil && (b.Digest == "" || b.Status == api.BackupRunning) {
		err = api.Errorf(api.CodeConflict, "backup %s is %s; wait until it has ended", b.ID, b.Status)
		if b.Status == api.BackupFailed {
			err = api.Errorf(api.CodeConflict, "backup %s failed and has no data: %s", b.ID, b.Message)
		}
	}
	return b, err
}

// TryBackup verifies a backup again: it is loaded into a new process and compared.
func (s Machines) TryBackup(ctx context.Context, r *pb.ObjectRequest) (*pb.Document, error) {
	kept, err := s.keptBackup(ctx, r.GetApp(), r.GetId())
	if err != nil {
		return nil, pb.Error(err)
	}
	b := *kept
	b.Status, b.Message, b.Ended = api.BackupRunning, "", time.Time{}
	_, err = s.Propose(ctx, s.Request(ctx, r.GetRequestId()), "try", state.PutBackup{Backup: b})
	return core.Doc(processes.PublicBackup(&b), err)
}

// DeleteBackup removes a backup.
func (s Machines) DeleteBackup(ctx context.Context, r *pb.ObjectRequest) (*pb.Empty, error) {
	req := s.Request(ctx, r.GetRequestId())
	b, err := s.findBackup(ctx, r.GetApp(), r.GetId())
	if err != nil {
		return core.Done(s.Repeated(req, "backup", err))
	}
	_, err = s.Propose(ctx, req, "backup", state.DropBackup{App: b.App, Backup: b.ID})
	return core.Done(err)
}

// ReadBackup sends the dump of a backup.
func (s Machines) ReadBackup(r *pb.ObjectRequest, stream grpc.ServerStreamingServer[pb.BuildChunk]) error {
	b, err := s.keptBackup(stream.Context(), r.GetApp(), r.GetId())
	if err != nil {
		return pb.Error(err)
	}
	out := bufio.NewWriterSize(core.ChunkWriter(func(b []byte) error { return stream.Send(&pb.BuildChunk{Data: b}) }),
		core.ChunkSize)
	if err := s.Cfg.Backups.Copy(stream.Context(), b, out); err != nil {
		return pb.Error(err)
	}
	return pb.Error(out.Flush())
}
