package control

import (
	"cmp"
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ListAppBackups lists the backups of a whole app, newest first.
func (s *Server) ListAppBackups(ctx context.Context, r *pb.AppRequest) (*pb.Documents, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err == nil {
		err = needGenerations(v)
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	return documents(append([]api.AppBackup{}, v.AppBackups(a.Name)...), nil)
}

// BackUpApp starts a backup of all databases and volumes of an app.
func (s *Server) BackUpApp(ctx context.Context, r *pb.AppBackupRequest) (*pb.Document, error) {
	return document(s.backUpApp(ctx, r))
}

func (s *Server) backUpApp(ctx context.Context, r *pb.AppBackupRequest) (b api.AppBackup, err error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return b, err
	}
	req := s.request(ctx, r.GetRequestId())
	cmd := state.BeginAppBackup{App: a.Name,
		Set: api.BackupSet{ID: req.ids.Backup(), Name: r.GetName(), Clone: api.AppName(r.GetClone())}}
	if err := cmp.Or(needGenerations(v), checkOptionalName("backup", r.GetName()),
		checkOptionalName("app", r.GetClone())); err != nil {
		return b, err
	}
	if r.GetBackup() != "" {
		if b, err = findAppBackup(v, a.Name, r.GetBackup()); err != nil {
			return b, err
		}
		cmd.Set.Before = b.ID
	}
	databases, volumes := v.DataOf(a)
	for range len(databases) + len(volumes) {
		cmd.Parts = append(cmd.Parts, req.ids.Backup())
	}
	if _, err := s.propose(ctx, req, "backup", cmd); err != nil {
		return b, err
	}
	return findAppBackup(s.cfg.Store.View(), a.Name, string(cmd.Set.ID))
}

func checkOptionalName(kind, name string) error {
	if name == "" {
		return nil
	}
	return api.CheckName(kind, name)
}

func findAppBackup(v *state.View, app api.AppName, called string) (api.AppBackup, error) {
	b, err := v.AppBackup(app, called)
	if err != nil {
		return b, err
	}
	return b, nil
}

// DeleteAppBackup deletes all parts of a backup of an app.
func (s *Server) DeleteAppBackup(ctx context.Context, r *pb.AppBackupRequest) (*pb.Empty, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return done(err)
	}
	if err := needGenerations(v); err != nil {
		return done(err)
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "backup",
		state.DropAppBackup{App: a.Name, Backup: api.BackupID(r.GetBackup())})
	return done(err)
}

// RestoreApp starts to restore all parts of a backup of an app, and returns the records that they fill.
func (s *Server) RestoreApp(ctx context.Context, r *pb.AppBackupRequest) (*pb.Documents, error) {
	return documents(s.restoreApp(ctx, r))
}

func (s *Server) restoreApp(ctx context.Context, r *pb.AppBackupRequest) (begun []*api.VolumeRecord, err error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	into := cmp.Or(api.AppName(r.GetClone()), a.Name)
	if !s.cfg.Callers.Visible(ctx, into) {
		return nil, api.Errorf(api.CodeDenied, "your token does not reach app %q; ask an admin for one that does", into)
	}
	b, err := findAppBackup(v, a.Name, r.GetBackup())
	if err := cmp.Or(needGenerations(v), err); err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	cmd := state.BeginAppRestore{App: into, From: a.Name, Backup: b.ID}
	for range b.Members {
		cmd.Suffixes = append(cmd.Suffixes, req.ids.Suffix())
	}
	if _, err := s.propose(ctx, req, "restore", cmd); err != nil {
		return nil, err
	}
	for _, record := range s.cfg.Store.View().Volumes(into) {
		if record.Restore != nil && record.Restore.Set == b.ID {
			begun = append(begun, record)
		}
	}
	return begun, nil
}
