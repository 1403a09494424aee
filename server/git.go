package server

import (
	"context"
	"crypto/subtle"
	"fmt"
	"path/filepath"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/auth"
	"slipway/server/git"
	"slipway/server/git/catalogues"
	"slipway/server/git/githosts"
	"slipway/server/secrets"
)

// newGit returns what makes apps follow their repositories.
func (s *Server) newGit(secrets *secrets.Box) *git.Runner {
	return git.New(git.Config{
		Store: s.store, Secrets: secrets, Rack: s.control, Read: s.cfg.ReadUpload, Dir: filepath.Join(s.cfg.Dir, "git"),
		Console: s.consoleURL, Dial: s.cfg.DialGit, Fetch: s.cfg.FetchCommit, Rand: randomSeed, Log: s.cfg.Log,
		As: actAs,
	})
}

// newCatalogues returns what reads the templates.
func (s *Server) newCatalogues() *catalogues.Store {
	store := &catalogues.Store{
		Dir: filepath.Join(s.cfg.Dir, "catalogues"), Version: s.cfg.Version, Fetch: s.cfg.FetchCatalogue,
	}
	if store.Fetch == nil {
		store.Fetch = githosts.FetchPublic
	}
	return store
}

// hintProof returns what only the servers can compute for a repository.
func (s *Server) hintProof(host string, repository int64) string {
	return s.keyring.Digest(fmt.Appendf(nil, "git hint %s %d", host, repository))
}

// passHint gives the leader the hint of a webhook.
func (s *Server) passHint(ctx context.Context, host string, repository int64) error {
	_, err := pb.NewMachinesClient(s.selfConn).HintGit(ctx,
		&pb.GitHint{Host: host, Repository: repository, Proof: s.hintProof(host, repository)})
	return err
}

// HintGit implements pb.MachinesServer.
func (m machines) HintGit(_ context.Context, r *pb.GitHint) (*pb.Empty, error) {
	want := m.server.hintProof(r.GetHost(), r.GetRepository())
	if subtle.ConstantTimeCompare([]byte(r.GetProof()), []byte(want)) != 1 {
		return nil, pb.Error(api.Errorf(api.CodeDenied, "only servers pass on webhooks"))
	}
	m.server.git.Hint(r.GetHost(), r.GetRepository())
	return &pb.Empty{}, nil
}

// actAs returns a context in which the rack acts for somebody, as a deployer of one app.
func actAs(ctx context.Context, actor string, app api.AppName) context.Context {
	return auth.WithIdentity(ctx, auth.Identity{Name: actor, Role: auth.RoleDeployer, Apps: []api.AppName{app}})
}
