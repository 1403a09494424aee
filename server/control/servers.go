package control

import (
	"bufio"
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// ListServers describes the servers, sorted by name.
func (s *Server) ListServers(ctx context.Context, _ *pb.ListServersRequest) ([]api.Server, error) {
	if _, err := s.read(ctx); err != nil {
		return nil, err
	}
	servers, err := s.servers()
	if len(servers) > 0 {
		s.cfg.Members.ServerFiles(ctx, servers)
	}
	return servers, err
}

func (s *Server) servers() ([]api.Server, error) {
	if s.cfg.Members == nil {
		return []api.Server{}, nil
	}
	servers, err := s.cfg.Members.Servers()
	slices.SortFunc(servers, func(a, b api.Server) int { return strings.Compare(a.Name+" "+a.ID, b.Name+" "+b.ID) })
	return servers, err
}

// RemoveServer removes a server, given by its ID or its name, from the rack.
func (s *Server) RemoveServer(ctx context.Context, r *pb.ServerRequest) error {
	servers, err := s.servers()
	if err != nil {
		return err
	}
	req := s.request(ctx, r.GetRequestId())
	var found []string
	var known []string
	for _, one := range servers {
		known = append(known, one.ID, one.Name)
		if one.ID == r.GetServer() || one.Name == r.GetServer() {
			found = append(found, one.ID)
		}
	}
	switch {
	case len(found) == 0:
		return s.repeated(req, "server", api.NotFound("server", r.GetServer(), known))
	case len(found) > 1:
		return api.Errorf(api.CodeConflict, "%d servers are called %q; use the ID: %s", len(found),
			r.GetServer(), strings.Join(found, ", "))
	}
	return s.cfg.Members.RemoveServer(ctx, found[0], r.GetForce(),
		state.Entry{Request: req.commandID("server"), At: s.cfg.Now(), Actor: req.actor, Reason: req.reason})
}

// RotateJoinToken replaces the token that machines of a role join with. The previous one is invalid from then on.
// Machines that have joined are not affected.
func (s *Server) RotateJoinToken(ctx context.Context, r *pb.RotateJoinTokenRequest) (*pb.CreateTokenReply, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	if r.GetRole() != machine.RoleServer && r.GetRole() != machine.RoleAgent {
		return nil, api.Errorf(api.CodeInvalid, "machines join as server or agent, not as %.40q", r.GetRole())
	}
	authority, ok := v.Authority()
	if !ok {
		return nil, api.Errorf(api.CodeUnavailable, "the rack has no CA yet; try again in a moment")
	}
	name := "join-" + r.GetRole()
	secret, hash := s.cfg.Callers.NewToken()
	t := state.Token{ID: name, Name: name, Role: name, Hash: hash, Created: s.cfg.Now().UTC(), Pins: authority.Fingerprint}
	res, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "token", state.PutToken{Token: t})
	if err != nil {
		return nil, err
	}
	if res.Duplicate {
		return nil, api.Errorf(api.CodeConflict,
			"this request has already created a token, which is shown only once; create another: slipway rack join-token %s",
			r.GetRole())
	}
	return &pb.CreateTokenReply{Token: pb.Marshal(tokenInfo(&t)),
		Secret: machine.JoinToken(secret, authority.Fingerprint)}, nil
}

// Backup streams everything that is needed to restore the rack.
func (s *Server) Backup(r *pb.BackupRequest, stream grpc.ServerStreamingServer[pb.BackupChunk]) error {
	if s.cfg.Backup == nil {
		return api.Errorf(api.CodeUnavailable, "this server cannot make backups")
	}
	out := bufio.NewWriterSize(chunkWriter(func(b []byte) error { return stream.Send(&pb.BackupChunk{Data: b}) }),
		chunkSize)
	if err := s.cfg.Backup(stream.Context(), out, r.GetPassphrase()); err != nil {
		return err
	}
	return out.Flush()
}
