package server

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/term"
)

// machines is the gRPC service with which machines join and renew their certificates.
type machines struct {
	pb.UnimplementedMachinesServer
	server *Server
}

// Join admits a machine that has the join token of its role. When it returns, a new server is a member of the quorum,
// but has no vote yet.
func (m machines) Join(ctx context.Context, r *pb.JoinRequest) (*pb.JoinReply, error) {
	reply, err := m.join(ctx, r)
	if err != nil {
		m.server.cfg.Log.Warn("a machine was not let in", "role", r.Role, "id", r.Id, "err", err)
		return nil, pb.Error(err)
	}
	m.server.cfg.Log.Info("a machine has joined", "role", r.Role, "id", r.Id)
	return reply, nil
}

func (m machines) join(ctx context.Context, r *pb.JoinRequest) (*pb.JoinReply, error) {
	s := m.server
	id, err := s.guard.Joining(r)
	if err != nil {
		return nil, err
	}
	v := s.store.View()
	r.Id = id
	if n, known := v.Node(api.NodeID(r.Id)); known && r.Role == machine.RoleAgent && r.Proof != "" {
		err = checkReturn(n, r.Proof, s.tokenCreated(r.Token))
	} else {
		err = checkNewID(v, r)
	}
	if err != nil {
		return nil, err
	}
	name := machine.Name{Cluster: v.Rack().ClusterID, Role: r.Role, ID: r.Id}
	cert, err := s.authority.certify(name, r.Host, r.Request)
	if err != nil {
		return nil, err
	}
	reply := &pb.JoinReply{Certificate: cert, Rack: v.Rack().Name, ClusterId: v.Rack().ClusterID,
		Servers: serverAddresses(v, s.leaderID())}
	if r.Role == machine.RoleServer {
		err = s.admitServer(ctx, r, reply)
	}
	return reply, err
}

// validID matches valid IDs of machines.
var validID = regexp.MustCompile(`^[a-zA-Z0-9-]{1,64}$`)

// checkNewID returns an error if a machine must not have the ID that it asks for. An ID that is in use is refused, so
// that a stolen token cannot be used to impersonate an existing machine.
func checkNewID(v *state.View, r *pb.JoinRequest) error {
	if !validID.MatchString(r.Id) {
		return api.Errorf(api.CodeInvalid, "the identity of a machine is letters, digits and dashes, not %.80q", r.Id)
	}
	_, known := v.Node(api.NodeID(r.Id))
	if r.Role == machine.RoleServer {
		_, known = v.Server(r.Id)
	}
	switch {
	case known:
		return api.Errorf(api.CodeConflict,
			"%s %s is part of the rack already; empty the data directory of the new machine, so that it gets an identity of its own", r.Role, r.Id)
	case r.Role == machine.RoleAgent && v.Removed(api.NodeID(r.Id)):
		return api.Errorf(api.CodeDenied, "node %s was removed from the rack; empty its data directory and let it join anew",
			r.Id)
	}
	return nil
}

// checkReturn returns an error if a machine must not join again as a node that the rack has. A join token alone is not
// enough, because it may be stolen: the machine must have the secret of the node. If the node has none, because its
// agent was older, it must be down, and an admin must have created the token since.
func checkReturn(n *api.Node, proof string, tokenCreated time.Time) error {
	switch {
	case n.ProofHash != "" && subtle.ConstantTimeCompare([]byte(n.ProofHash), []byte(machine.ProofHash(proof))) == 1:
		return nil
	case n.ProofHash != "":
		return api.Errorf(api.CodeDenied, "this machine does not have the data directory of node %s (%s); "+
			"empty its data directory to make it a new node", n.Name, n.ID)
	case n.Status == api.NodeReady:
		return api.Errorf(api.CodeConflict, "node %s (%s) is ready, and this machine cannot prove that it is that node; "+
			"wait until the node is down, or empty the data directory of this machine to make it a new node", n.Name, n.ID)
	case !tokenCreated.After(n.Since):
		return api.Errorf(api.CodeDenied, "node %s (%s) can join again only with a token that is newer than its last "+
			"contact; create one: slipway rack join-token agent", n.Name, n.ID)
	}
	return nil
}

// tokenCreated returns when the token with a secret was created; zero if the rack has none such.
func (s *Server) tokenCreated(secret string) time.Time {
	who, err := s.guard.Identify(secret)
	if t, ok := s.store.View().Token(who.Token); err == nil && ok {
		return t.Created
	}
	return time.Time{}
}

// admitServer makes a server a member, and adds the secrets that servers share to the reply.
func (s *Server) admitServer(ctx context.Context, r *pb.JoinRequest, reply *pb.JoinReply) (err error) {
	if s.cfg.GossipAddr == "" {
		return api.Errorf(api.CodeConflict,
			"this rack was made for one server: its addresses lead nowhere else; make it with: slipwayd server --bootstrap --advertise IP")
	}
	var about api.Server
	if err := json.Unmarshal(r.Server, &about); err != nil || about.Raft == "" {
		return api.Errorf(api.CodeInvalid, "the server does not say where it is reached")
	}
	about.ID = r.Id
	if api.Level(about.Formats.Upto()).TooOld() {
		return api.Errorf(api.CodeConflict, "the new server runs slipway %s, and this rack needs %s or newer; "+
			"install version %s there", about.Version, api.OldestVersion, s.cfg.Version)
	}
	if format := s.store.View().Format(); !about.Formats.Reads(format) {
		return api.Errorf(api.CodeConflict,
			"the rack has format %d, and slipway %s of the new server reads formats %s; install version %s there", format,
			about.Version, about.Formats, s.cfg.Version)
	}
	if reply.Keyring, err = s.keyring.Export(); err != nil {
		return err
	}
	if reply.Epoch, err = raftstore.Epoch(raftDir(s.cfg)); err != nil {
		return err
	}
	if err := s.store.Admit(raftstore.Member{ID: about.ID, Addr: about.Raft}); err != nil {
		return fmt.Errorf("admit server %s: %w", about.Name, err)
	}
	err = term.Try(ctx, s.store, time.Now, state.PutServer{Server: about})
	if term.Refused(err) { // the format was raised in the meantime
		return errors.Join(err, s.store.Remove(about.ID))
	}
	return err
}

// Renew signs a new certificate for the machine that calls, or for the node that a server asks for.
func (m machines) Renew(ctx context.Context, r *pb.RenewRequest) (*pb.Certificate, error) {
	who, _ := auth.Caller(ctx)
	role, id, _ := strings.Cut(who.Name, "/")
	name := machine.Name{Cluster: m.server.store.View().Rack().ClusterID, Role: machine.RoleAgent, ID: id}
	if role == "server" {
		name.Role = machine.RoleServer
	}
	if wanted, ok := machine.RequestedName(r.Request); ok && wanted != name {
		if err := m.server.checkReissue(ctx, name, wanted); err != nil {
			return nil, pb.Error(err)
		}
		name = wanted
	}
	if m.server.removed(name) {
		return nil, pb.Error(api.Errorf(api.CodeDenied, "%s was removed from the rack", name))
	}
	cert, err := m.server.authority.certify(name, r.Host, r.Request)
	if err != nil {
		return nil, pb.Error(err)
	}
	return cert, nil
}

// CreateAdminToken creates an admin token for root on the server that calls. It is the way back if all admins have lost
// their tokens.
func (m machines) CreateAdminToken(ctx context.Context, r *pb.AdminTokenRequest) (*pb.CreateTokenReply, error) {
	if err := m.server.forward.Redirect(ctx); err != nil {
		return nil, err
	}
	who, _ := auth.Caller(ctx)
	reply, err := m.server.control.CreateAdminToken(ctx, strings.TrimPrefix(who.Name, "server/"), r)
	return reply, pb.Error(err)
}

// removed reports whether a machine was removed, and must not get a new certificate.
func (s *Server) removed(name machine.Name) bool {
	v := s.store.View()
	if name.Role == machine.RoleServer {
		_, known := v.Server(name.ID)
		return !known
	}
	return v.Removed(api.NodeID(name.ID))
}

// serverAddresses lists the servers for agents and clients, the leader first.
func serverAddresses(v *state.View, leader string) *pb.Servers {
	out := &pb.Servers{}
	for s := range v.Servers() {
		a := &pb.ServerAddress{Addr: s.Addr, Registry: s.Registry}
		if s.ID == leader {
			out.Server = append([]*pb.ServerAddress{a}, out.Server...)
			continue
		}
		out.Server = append(out.Server, a)
	}
	return out
}

// leaderID returns the ID of the leader, or "" if none is known.
func (s *Server) leaderID() string {
	id, _ := s.store.Leader()
	return id
}
