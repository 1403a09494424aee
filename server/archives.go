package server

import (
	"context"
	"time"

	"slipway/api"
	"slipway/server/data/wal"
)

// newArchives returns what keeps the archives of Postgres databases. It and the backups need each other.
func (s *Server) newArchives(secrets wal.Secrets) *wal.Runner {
	return wal.New(wal.Config{
		Store: s.store, Agents: tunnels{s}, Secrets: secrets, Vault: s.vault, Rand: randomSeed, Now: time.Now, Log: s.cfg.Log,
		Trial: func(
			ctx context.Context, k api.ServiceKey, id api.BackupID, disk api.Bytes,
			use func(context.Context, *api.Process) error,
		) error {
			return s.backups.Trial(ctx, k, id, disk, use)
		},
	})
}
