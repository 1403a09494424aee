package control

import (
	"context"

	"slipway/api"
	"slipway/server/auth/logins"
	"slipway/server/builds"
	"slipway/server/clones"
	"slipway/server/cloud/moves"
	"slipway/server/develop"
	"slipway/server/metrics"
	"slipway/server/migrate"
	"slipway/server/proposals"
	"slipway/server/releases"
	"slipway/server/renames"
	"slipway/server/secrets"
	"slipway/server/sharedenv"
	"slipway/server/watch"
)

// Parts are the components that share memory or rules with the calls. A Server never starts their loops: the leader
// does, in server/leader.go.
type Parts struct {
	Releases   *releases.Maker
	Metrics    *metrics.Engine
	Troubles   *watch.Watcher
	Builds     *builds.Finisher
	Proposals  *proposals.Runner
	Clones     *clones.Runner
	Develop    *develop.Sessions
	SharedEnv  *sharedenv.Runner
	Renames    renames.Runner
	Moves      moves.Runner
	Logins     logins.Renewer
	Migrations migrate.Config
	// CloseApps and WatchRefusals are loops.
	CloseApps, WatchRefusals func(context.Context) error
}

// Parts returns the components that are connected to this Server.
func (s *Server) Parts() Parts {
	c := &s.cfg
	return Parts{
		Releases: s.releases, Metrics: s.metrics, Troubles: s.troubles,
		Proposals: s.proposals, Develop: s.develop, SharedEnv: s.sharedEnv, Migrations: s.migrations(),
		CloseApps: s.closeApps, WatchRefusals: s.watchRefusals,
		Builds: &builds.Finisher{
			Store: c.Store, Secrets: s.secrets, Releases: s.releases, Content: s.content,
			Rand: c.Rand, Now: c.Now, Log: c.Log, Hold: s.proposals.HoldBuild,
		},
		Clones: &clones.Runner{
			Store: c.Store, Secrets: s.secrets, Rand: c.Rand, Now: c.Now, Log: c.Log,
			As: c.As, FillCopy: s.fillCopy, Promote: s.Promote,
		},
		Renames: renames.Runner{Store: c.Store, Apps: renameSteps{s}, As: c.As, Now: c.Now, Log: c.Log},
		Moves: moves.Runner{
			Store: c.Store, Agents: c.Agents, Steps: moveSteps{s}, Epoch: c.Epoch, Now: c.Now, Log: c.Log,
		},
		Logins: logins.Renewer{Store: c.Store, Secrets: s.secrets, Issuers: s.issuers, Log: c.Log},
	}
}

// connect creates the components that calls use.
func (s *Server) connect() {
	c := s.cfg
	s.secrets = secrets.New(c.Keyring)
	s.issuers = logins.NewIssuers(c.Now)
	s.releases = releases.New(releases.Config{
		Store: c.Store, Secrets: s.secrets, Now: c.Now, Log: c.Log,
		AllowPrivileged: c.AllowPrivileged, ImageEnv: c.ImageEnv, ImageVolumes: c.ImageVolumes,
		SwitchLosses: s.switchLosses, Development: c.Development,
		SharedImages: func(ctx context.Context) ([]api.SharedImage, error) { return s.ListImages(ctx, nil) },
	})
	s.content = &builds.Content{
		Objects: c.Objects, Images: c.Images, SpreadImage: c.SpreadImage, CopyImage: c.CopyImage, Log: c.Log,
	}
	s.metrics = metrics.New(metrics.Config{
		Store: c.Store, Agents: c.Agents, Callers: metricsCallers{s}, Now: c.Now, History: c.History, Members: c.Members,
		OpenText: s.secrets.OpenText,
	})
	s.troubles = watch.New(watch.Config{
		Store: c.Store, Metrics: s.metrics, Issuers: s.issuers, Now: c.Now, Drains: s.drainReports,
		Members: c.Members, Disks: c.Disks, Panics: c.Panics, Files: c.Files, Seen: c.Seen, NeedsBucket: c.NeedsBucket,
		Unprotected: s.releases.Unprotected,
		Secrets:     s.secrets.Release,
	})
	s.proposals = proposals.New(proposals.Config{
		Store: c.Store, Secrets: s.secrets, Releases: s.releases, Content: s.content, Agents: c.Agents,
		Scheduler: c.Scheduler, Calls: proposalCalls{s}, Rand: c.Rand, Now: c.Now, Log: c.Log, Confirmed: c.Confirmed,
	})
	s.develop = &develop.Sessions{Store: c.Store, Secrets: s.secrets, Now: c.Now, Log: c.Log, End: s.endAbandoned}
	s.sharedEnv = &sharedenv.Runner{
		Store: c.Store, Secrets: s.secrets, Now: c.Now, Log: c.Log,
		As: c.As, ReadStore: c.ReadStore, Deploy: s.deployShared,
	}
}

func (s *Server) migrations() migrate.Config {
	return migrate.Config{Store: s.cfg.Store, Releases: s.releases, Now: s.cfg.Now, Log: s.cfg.Log}
}
