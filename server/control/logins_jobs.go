package control

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/auth/logins"
)

// jobExtendAfter is the age from which another login extends the token of a job. So a job, or whoever has its ID
// token, writes at most one entry in this time.
const jobExtendAfter = time.Minute

// LogInJob exchanges the ID token of a CI job for a token of the rack. It needs no token.
func (s *Server) LogInJob(ctx context.Context, r *pb.LogInJobRequest) (*pb.LoginReply, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	job, err := s.issuers.Job(ctx, v, r.GetIdToken())
	if err != nil {
		return nil, err
	}
	id, secret := logins.JobToken(s.cfg.Keyring, job)
	hash := sha256.Sum256([]byte(secret))
	cmd := state.LogInJob{Job: job, Token: id, Hash: hash[:]}
	v = s.cfg.Store.View()
	if err := cmd.Check(v); err != nil {
		return nil, err
	}
	if t, ok := v.Token(id); !ok || t.Expires.Sub(s.cfg.Now()) <= state.JobLife-jobExtendAfter {
		if _, err := s.propose(ctx, request{actor: cmd.NameOf(v)}, "login", cmd); err != nil {
			return nil, err
		}
	}
	t, ok := s.cfg.Store.View().Token(id)
	if !ok {
		return nil, api.Errorf(api.CodeDenied, "an admin has just ended the login")
	}
	return &pb.LoginReply{Token: pb.Marshal(tokenInfo(t)), Secret: secret}, nil
}

// withJob adds the repository, the commit and the run to the reason of a change, if the caller is a CI job.
func (s *Server) withJob(ctx context.Context, reason string) string {
	id, _, _ := s.cfg.Callers.Pass(ctx)
	if t, ok := s.cfg.Store.View().Token(id); ok && t.Job != nil {
		return strings.TrimSuffix(t.Job.String()+": "+reason, ": ")
	}
	return reason
}
