package control

import (
	"sync"

	"slipway/api"
	"slipway/server/auth/logins"
	"slipway/server/builds"
	"slipway/server/develop"
	"slipway/server/metrics"
	"slipway/server/proposals"
	"slipway/server/releases"
	"slipway/server/secrets"
	"slipway/server/sharedenv"
	"slipway/server/watch"
	"slipway/source/uploads"
)

// sourceMaxDefault limits the size of an uploaded source.
const sourceMaxDefault = 2 * api.GiB

// Server answers the calls of the control API.
type Server struct {
	cfg       Config
	secrets   *secrets.Box
	releases  *releases.Maker
	content   *builds.Content
	metrics   *metrics.Engine
	proposals *proposals.Runner
	develop   *develop.Sessions
	sharedEnv *sharedenv.Runner
	troubles  *watch.Watcher
	issuers   *logins.Issuers
	refusals  logins.Refusals
	compares  compareCache
	// unpacking has an entry for each upload that is on the disk.
	unpacking chan struct{}
	// claims has the request IDs of the commands that claimCommand is recording right now.
	claims sync.Map
}

// New returns a Server.
func New(cfg Config) *Server {
	if cfg.SourceMax == 0 {
		cfg.SourceMax = sourceMaxDefault
	}
	if cfg.Servers == nil {
		cfg.Servers = func() int { return 1 }
	}
	s := &Server{cfg: cfg, unpacking: make(chan struct{}, uploads.ConcurrentMax)}
	s.connect()
	return s
}
