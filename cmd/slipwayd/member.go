package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"slipway/agent"
	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/internal/damage"
)

// member is a node as a member of its rack: its identity, and its connection to the servers.
type member struct {
	dir      string // of the identity
	identity *machine.Identity
	conn     *client.Conn
	hosts    []string
	log      *slog.Logger

	paths     paths
	joining   joinFlags
	proof     string // the node's secret; "" if its store is new
	localAddr string // of the server on this machine when conn was prepared; "" for none
	repairs   *damage.Repairs

	mu   sync.Mutex
	rack machine.Rack
}

// joinRetry is the wait before the next attempt to join.
const joinRetry = 2 * time.Second

// enter makes this machine a member of its rack. If it is not one yet, it joins with an ID, and retries until a server
// answers. A machine that has been a node keeps the ID of that node.
func (m *member) enter(ctx context.Context, id api.NodeID) error {
	was, proof, err := agent.StoredNode(m.paths.data("node"))
	if err != nil {
		return err
	}
	m.proof = proof
	m.identity, err = machine.Open(m.dir)
	// An older version has given such a machine the certificate of a new node.
	foreign := err == nil && was != "" && m.identity.Name().ID != string(was)
	damaged := errors.Is(err, machine.ErrDamaged)
	was = cmp.Or(was, m.notedID())
	switch {
	case api.CodeOf(err) != api.CodeNotFound && !foreign && !(damaged && was != ""):
	case was != "":
		err = m.replaceIdentity(ctx, was)
	case len(m.joining.servers) > 0:
		err = m.retry(ctx, func() error { return m.join(ctx, id) })
	default:
		err = api.Errorf(api.CodeInvalid, "this machine is not part of a rack; use --join HOST:PORT and --token-file FILE")
	}
	if err != nil {
		return err
	}
	if err := errors.Join(m.identity.Reload(), m.restoreRack(ctx)); err != nil {
		return err
	}
	m.noteID()
	m.localAddr = m.paths.localServerAddr()
	return m.connect(m.joining.servers)
}

// openMember returns a machine that has joined, beside its agent.
func openMember(p paths, log *slog.Logger) (m *member, err error) {
	m = &member{dir: p.data("machine"), log: log}
	if m.identity, err = machine.Open(m.dir); err != nil {
		return nil, err
	}
	return m, m.connect(nil)
}

// connect prepares the connection to the servers that the machine knows, and to some more.
func (m *member) connect(more []string) (err error) {
	if m.rack, err = machine.LoadRack(m.dir); err != nil {
		return err
	}
	addrs := m.rack.Grpc()
	if m.localAddr != "" && !slices.Contains(addrs, m.localAddr) { // it has moved
		addrs = slices.Insert(addrs, 0, m.localAddr)
	}
	for _, a := range more {
		if !slices.Contains(addrs, a) {
			addrs = append(addrs, a)
		}
	}
	m.conn, err = client.NewConn(addrs,
		grpc.WithTransportCredentials(credentials.NewTLS(m.identity.Client(machine.RoleServer))), grpc.WithNoProxy(),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithContextDialer(dialServer))
	return err
}

// join asks each server once to admit the node with the join token, and stores its identity.
func (m *member) join(ctx context.Context, id api.NodeID) error {
	identity, reply, err := machine.Join(ctx, m.dir, machine.Joining{
		Servers: m.joining.servers, Token: m.joining.token,
		Request: &pb.JoinRequest{Role: machine.RoleAgent, Id: string(id), Host: m.hosts, Proof: m.proof},
		Taken: func(reply *pb.JoinReply) error {
			if err := os.MkdirAll(m.dir, 0o700); err != nil {
				return err
			}
			return machine.Rack{Name: reply.Rack, Servers: machine.Addresses(reply.Servers)}.Keep(m.dir)
		},
	})
	if err == nil {
		m.log.Info("joined", "rack", reply.Rack, "node", identity.Name().ID)
	}
	return err
}

// retry repeats an attempt until a server answers. A refusal is final.
func (m *member) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if code := api.CodeOf(err); code != api.CodeUnavailable && code != api.CodeNotLeader || ctx.Err() != nil {
			return err
		}
		m.log.Warn("not joined yet", "err", err, "retry_in", joinRetry.String())
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(joinRetry):
		}
	}
}

// nodeHosts returns the host names for the node's certificate, besides its identity.
func nodeHosts(f agentFlags) []string {
	var out []string
	if net.ParseIP(f.addr) != nil {
		out = append(out, f.addr)
	}
	if name, err := os.Hostname(); err == nil {
		out = append(out, name)
	}
	return out
}

// setServers stores the current addresses of the servers.
func (m *member) setServers(s *pb.Servers) {
	list := machine.Addresses(s)
	if len(list) == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.Equal(list, m.rack.Servers) {
		return
	}
	m.rack.Servers = list
	m.conn.SetServers(m.rack.Grpc())
	if err := m.rack.Keep(m.dir); err != nil {
		m.log.Error("servers not remembered", "err", err)
	}
}

// renew gets a new certificate and uses it for new connections. It closes the old ones if a CA is no longer
// trusted.
func (m *member) renew(ctx context.Context) error {
	if !m.identity.Valid(time.Now()) && (m.paths.hasServer() || m.hasToken() && m.proof != "") {
		return m.replaceInvalid(ctx)
	}
	_, before := m.identity.Holds()
	if err := m.identity.Renew(ctx, m.conn, m.hosts); err != nil {
		return err
	}
	_, now := m.identity.Holds()
	return m.conn.Redial(slices.ContainsFunc(before, func(a string) bool { return !slices.Contains(now, a) }))
}

func (m *member) logFollowError(err error) {
	m.log.Warn("CAs that this node trusts not reported to the servers", "err", err)
}

func (m *member) logRenewError(err error) {
	m.log.Warn("certificate of this node not renewed", "err", err)
}

// reportMax is the time limit for reporting why a node does not run.
const reportMax = 5 * time.Second

// report tells the servers why this node does not run, so that users see the reason there.
func (m *member) report(ctx context.Context, f agentFlags, why error) {
	ctx, cancel := context.WithTimeout(ctx, reportMax)
	defer cancel()
	id := m.identity.Name().ID
	node := api.Node{ID: api.NodeID(id), Name: id, Addr: f.addr, Version: version, Problem: why.Error()}
	if name, err := os.Hostname(); err == nil {
		node.Name = name
	}
	if _, err := pb.NewAgentsClient(m.conn).Register(ctx, &pb.RegisterRequest{Node: pb.Marshal(node)}); err != nil {
		m.log.Warn("the servers do not know why this node does not run", "err", pb.FromError(err))
	}
}
