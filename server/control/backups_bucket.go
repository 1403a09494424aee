package control

import (
	"context"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// GetBackupStore describes the bucket that gets every backup.
func (s *Server) GetBackupStore(ctx context.Context, _ *pb.GetBackupStoreRequest) (*pb.Document, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	store, ok := v.BackupStore()
	if !ok {
		return nil, pb.Error(api.Errorf(api.CodeNotFound,
			"the rack has no bucket for backups; set one with: slipway rack bucket set"))
	}
	return document(store.Info(), nil)
}

// PutBackupStore sets the bucket, after a check that it can be written and read.
func (s *Server) PutBackupStore(ctx context.Context, r *pb.PutBackupStoreRequest) (*pb.Document, error) {
	if v := s.cfg.Store.View(); v.Format() < state.FormatStores {
		return nil, pb.Error(api.Errorf(api.CodeConflict,
			"the rack has format %d, and a bucket for backups needs format %d; finish the upgrade first: slipway rack upgrade",
			v.Format(), state.FormatStores))
	}
	store := state.BackupStore{Endpoint: strings.TrimRight(r.GetEndpoint(), "/"), Bucket: r.GetBucket(),
		Region: r.GetRegion(), AccessKey: r.GetAccessKey()}
	for _, given := range [][2]string{{"endpoint", store.Endpoint}, {"name", store.Bucket},
		{"access key", store.AccessKey}, {"secret key", r.GetSecretKey()}} {
		if n := len(given[1]); n == 0 || n > usernameMax {
			return nil, pb.Error(api.Errorf(api.CodeInvalid, "the %s of a bucket must have 1 to %d bytes, not %d", given[0],
				usernameMax, n))
		}
	}
	if err := s.secrets.SealStore(&store, r.GetSecretKey()); err != nil {
		return nil, pb.Error(err)
	}
	notes, err := s.cfg.Backups.CheckStore(ctx, &store)
	if err != nil {
		return nil, pb.Error(err)
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "bucket",
		state.PutBackupStore{Store: store}); err != nil {
		return nil, pb.Error(err)
	}
	if set, ok := s.cfg.Store.View().BackupStore(); ok {
		store = *set
	}
	info := store.Info()
	info.Notes = notes
	return document(info, nil)
}

// RemoveBackupStore removes the bucket. From then on, only the servers store backups.
func (s *Server) RemoveBackupStore(ctx context.Context, r *pb.RemoveBackupStoreRequest) (*pb.Empty, error) {
	_, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "bucket", state.RemoveBackupStore{})
	return done(err)
}
