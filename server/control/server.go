package control

import (
	"sync"

	"slipway/api"
	"slipway/server/auth/logins"
)

// sourceMaxDefault limits the size of an uploaded source.
const sourceMaxDefault = 2 * api.GiB

// Server answers the calls of the control API.
type Server struct {
	promQL     promQL
	cfg        Config
	secrets    *Secrets
	summaries  summaryCache
	compares   compareCache
	developers presences
	// movers knows when clients last worked on the move of a database.
	movers presences
	// troubleWatch has what the leader remembers to find troubles.
	troubleWatch troubleWatch
	issuers      *logins.Issuers
	refusals     logins.Refusals
	// stalled has why the last step of a proposal has failed, by its state.ProposalKey.
	stalled sync.Map
}

// New returns a Server.
func New(cfg Config) *Server {
	if cfg.SourceMax == 0 {
		cfg.SourceMax = sourceMaxDefault
	}
	if cfg.Servers == nil {
		cfg.Servers = func() int { return 1 }
	}
	secrets := NewSecrets(cfg.Keyring)
	secrets.format = func() uint32 { return cfg.Store.View().Format() }
	return &Server{cfg: cfg, secrets: secrets, promQL: newPromQL(), issuers: logins.NewIssuers(cfg.Now)}
}
