package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/ports"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/blobs/objects"
	"slipway/server/blobs/registry"
	"slipway/server/peers/gossip"
)

// clientTLS returns the configuration of an attacker's client. It accepts any server, and shows its certificate
// whatever the server asks for. With nil it shows none.
func clientTLS(cert *tls.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, NextProtos: []string{"h2"}, // an attacker accepts any server
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if cert == nil {
				return &tls.Certificate{}, nil
			}
			return cert, nil
		},
	}
}

// forge returns a certificate for name, as anyone with the key of the CA can make it.
func forge(t *testing.T, ca *auth.CA, name machine.Name, from time.Time, life time.Duration) *tls.Certificate {
	t.Helper()
	key, request, err := machine.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := ca.Machine(from, life, name, nil, request)
	if err != nil {
		t.Fatal(err)
	}
	cert := &tls.Certificate{PrivateKey: key}
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		cert.Certificate = append(cert.Certificate, block.Bytes)
	}
	return cert
}

// dialer has the connections of one client to a server. They stay open between its calls.
type dialer struct {
	grpc *grpc.ClientConn
	http *http.Client
}

func (d *dialer) close() {
	d.grpc.Close()
	d.http.CloseIdleConnections()
}

func dialAs(t *testing.T, m *member, cert *tls.Certificate) *dialer {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:///"+m.cfg.GRPCAddr, append(m.cfg.dialOptions(),
		grpc.WithTransportCredentials(credentials.NewTLS(clientTLS(cert))), grpc.WithNoProxy())...)
	if err != nil {
		t.Fatal(err)
	}
	conf := clientTLS(cert)
	conf.NextProtos = nil
	d := &dialer{grpc: conn, http: &http.Client{Transport: &http.Transport{TLSClientConfig: conf}, Timeout: 10 * time.Second}}
	t.Cleanup(d.close)
	return d
}

// door is an interface of a server that callers enter with a certificate. try returns why the server refuses the
// caller, or nil if it does not.
type door struct {
	name string
	role string // the role that it admits
	try  func(ctx context.Context, m *member, d *dialer, id string, cert *tls.Certificate) error
}

// doors returns all interfaces that need a certificate.
func doors(t *testing.T) []door {
	web := func(path string) func(context.Context, *member, *dialer, string, *tls.Certificate) error {
		return func(ctx context.Context, m *member, d *dialer, _ string, _ *tls.Certificate) error {
			r, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+m.cfg.HTTPAddr+path, nil)
			if err != nil {
				return err
			}
			reply, err := d.http.Do(r)
			if err != nil {
				return err
			}
			defer reply.Body.Close()
			body, _ := io.ReadAll(io.LimitReader(reply.Body, 300)) // only for the error
			if reply.StatusCode == http.StatusUnauthorized || reply.StatusCode == http.StatusForbidden {
				return fmt.Errorf("%s: %s", reply.Status, body)
			}
			return nil
		}
	}
	renew := func(ctx context.Context, _ *member, d *dialer, _ string, _ *tls.Certificate) error {
		_, request, err := machine.NewRequest()
		if err == nil {
			_, err = pb.NewMachinesClient(d.grpc).Renew(ctx, &pb.RenewRequest{Request: request})
		}
		return err
	}
	sha := "sha256:" + strings.Repeat("0", 64)
	return []door{
		{"dispatch", machine.RoleAgent, func(ctx context.Context, _ *member, d *dialer, id string, _ *tls.Certificate) error {
			_, err := pb.NewAgentsClient(d.grpc).Register(ctx, &pb.RegisterRequest{Node: pb.Marshal(api.Node{
				ID: api.NodeID(id), Name: id, Capacity: api.Amount{CPU: 1, Memory: 1},
				Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()},
			})})
			return err
		}},
		{"exec", machine.RoleAgent, func(ctx context.Context, _ *member, d *dialer, _ string, _ *tls.Certificate) error {
			stream, err := pb.NewAgentsClient(d.grpc).Tunnel(ctx)
			if err != nil {
				return err
			}
			_ = stream.Send(&pb.Frame{}) // its error comes with Recv
			if _, err = stream.Recv(); api.CodeOf(pb.FromError(err)) != api.CodeDenied {
				return nil // admitted: the error is only that the frame names no tunnel
			}
			return err
		}},
		{"renewal", machine.RoleAgent, renew},
		{"renewal", machine.RoleServer, renew},
		{"registry", machine.RoleAgent, web("/v2/")},
		{"images", machine.RoleServer, web(registry.PeerPath + "library/x/blobs/" + sha)},
		{"objects", machine.RoleServer, web(objects.PeerPath + sha)},
		{"raft", machine.RoleServer, func(_ context.Context, m *member, _ *dialer, _ string, cert *tls.Certificate) error {
			conn, err := raftAs(m, cert)
			if err == nil {
				conn.Close()
			}
			return err
		}},
	}
}

// raftAs connects to the Raft port of a server as another server does.
func raftAs(m *member, cert *tls.Certificate) (*tls.Conn, error) {
	epoch, err := raftstore.Epoch(raftDir(m.cfg))
	if err != nil {
		return nil, err
	}
	conf := clientTLS(cert)
	conf.NextProtos = nil
	conn, err := tls.Dial("tcp", m.cfg.RaftAddr, conf)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(conn, "slipway-raft/1 %s\n", epoch)
	_ = conn.SetReadDeadline(time.Now().Add(10 * time.Second)) // does not fail on an open connection
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err == nil && line != "ok\n" {
		err = fmt.Errorf("answered %q", line)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// early has the connections of a machine from the time when its CA was still trusted.
type early struct {
	d    *dialer
	cert *tls.Certificate
	raft *tls.Conn // only for a server
}

// connect opens the connections of a machine, and uses each interface of its role once.
func connect(t *testing.T, m *member, ca *auth.CA, name machine.Name) early {
	t.Helper()
	e := early{cert: forge(t, ca, name, time.Now(), time.Hour)}
	e.d = dialAs(t, m, e.cert)
	for _, k := range doors(t) {
		if k.role != name.Role {
			continue
		}
		if err := k.try(t.Context(), m, e.d, name.ID, e.cert); err != nil {
			t.Fatalf("%s before the replacement, as %s: %v", k.name, name, err)
		}
	}
	if name.Role == machine.RoleServer {
		var err error
		if e.raft, err = raftAs(m, e.cert); err != nil {
			t.Fatal(err)
		}
	}
	return e
}

// replace replaces the CA of a rack with one server. It leaves node n1 behind, because no agent runs for it and
// the rack would wait.
func replace(t *testing.T, m *member) {
	t.Helper()
	rack := admin(t, m, []*member{m})
	fingerprint, _ := activeAuthority(m)
	if _, err := rack.RotateAuthority(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, known := m.store.View().Node("n1"); known {
		if _, err := rack.RotateAuthority(t.Context(), "node/n1"); err != nil {
			t.Fatal(err)
		}
	}
	awaitRotation(t, []*member{m}, fingerprint)
}

// TestRogues: every interface refuses every certificate that it must not accept, and connections from before the
// CA was replaced. In the end each interface must admit the right certificate, because one that admits nobody
// would pass too.
func TestRogues(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap, cfg.settle = true, settle
	m := start(t, cfg)
	<-m.Ready()
	for _, cmd := range []state.Command{
		state.RegisterNode{Node: api.Node{ID: "gone", Name: "gone", Capacity: api.Amount{CPU: 1, Memory: 1},
			Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()}}},
		state.SetNodeStatus{Node: "gone", Status: api.NodeDown, Reason: "test"}, state.RemoveNode{Node: "gone"},
		state.PutServer{Server: api.Server{ID: "gone", Raft: "192.0.2.1:1", Formats: state.Formats()}}, state.RemoveServer{ID: "gone"},
	} {
		if res, err := m.store.Propose(t.Context(), m.entry(cmd)); err != nil || res.Err != nil {
			t.Fatalf("%s: %v %v", cmd.Type(), err, res.Err)
		}
	}
	old, err := m.authority.active()
	if err != nil {
		t.Fatal(err)
	}
	named := func(role, id string) machine.Name {
		return machine.Name{Cluster: m.identity.Name().Cluster, Role: role, ID: id}
	}
	right := map[string]machine.Name{
		machine.RoleAgent: named(machine.RoleAgent, "n1"), machine.RoleServer: named(machine.RoleServer, m.identity.Name().ID),
	}
	before := map[string]early{}
	for role, name := range right {
		before[role] = connect(t, m, old, name)
	}
	replace(t, m)
	now, err := m.authority.active()
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range doors(t) {
		name := right[k.role]
		for _, r := range rogues(t, old, now, name) {
			if r.name == "the wrong role" && k.name == "renewal" {
				continue // both roles may renew
			}
			if err := k.try(t.Context(), m, dialAs(t, m, r.cert), r.id, r.cert); err == nil {
				t.Errorf("%s admits %s", k.name, r.name)
			}
		}
		if err := k.try(t.Context(), m, before[k.role].d, name.ID, before[k.role].cert); err == nil {
			t.Errorf("%s admits a connection that was made under an authority that was removed", k.name)
		}
		good := forge(t, now, name, time.Now(), time.Hour)
		if err := k.try(t.Context(), m, dialAs(t, m, good), name.ID, good); err != nil {
			t.Errorf("%s does not admit whom it is for: %v", k.name, err)
		}
	}
	raft := before[machine.RoleServer].raft
	if err := raft.SetReadDeadline(time.Now().Add(2 * recheckLinks)); err != nil {
		t.Fatal(err)
	}
	if _, err := raft.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
		t.Errorf("the Raft connection of before goes on: %v", err)
	}
}

// rogue is a caller that must be refused, and its certificate.
type rogue struct {
	name, id string
	cert     *tls.Certificate
}

// rogues returns all kinds of callers that must not pass for the machine name. now is the rack CA, and old the
// one before it.
func rogues(t *testing.T, old, now *auth.CA, name machine.Name) []rogue {
	t.Helper()
	foreign, err := auth.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	elsewhere, gone, other := name, name, name
	elsewhere.Cluster, gone.ID, other.Role = "other", "gone", machine.RoleAgent
	if name.Role == machine.RoleAgent {
		other.Role = machine.RoleServer
	}
	return []rogue{
		{"no certificate", name.ID, nil},
		{"the wrong role", name.ID, forge(t, now, other, time.Now(), time.Hour)},
		{"another rack", name.ID, forge(t, now, elsewhere, time.Now(), time.Hour)},
		{"another authority", name.ID, forge(t, foreign, name, time.Now(), time.Hour)},
		{"a machine that was removed", gone.ID, forge(t, now, gone, time.Now(), time.Hour)},
		{"an authority that was removed", name.ID, forge(t, old, name, time.Now(), time.Hour)},
		{"an expired certificate", name.ID, forge(t, now, name, time.Now().Add(-2*time.Hour), time.Hour)},
		{"a certificate of an app", name.ID, appCert(t, now)},
	}
}

// TestRogueGossip: the servers ignore gossip that is not encrypted with their key.
func TestRogueGossip(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	m := start(t, cfg)
	<-m.Ready()
	key, err := hex.DecodeString(m.keyring.Digest([]byte("gossip")))
	if err != nil {
		t.Fatal(err)
	}
	tell := func(id string, key []byte) {
		g, err := gossip.Open(gossip.Config{
			ID: id, Addr: ports.Addr(t), Key: key, Log: cfg.Log, Meta: func() []byte { return []byte("{}") }, Others: func() []string { return []string{cfg.GossipAddr} },
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		go func() { ended <- g.Run(ctx) }()
		t.Cleanup(func() {
			cancel()
			<-ended
		})
	}
	tell("none", nil)
	tell("wrong", bytes.Repeat([]byte{1}, len(key)))
	tell("right", key)
	await.For(t, "the one with the key", time.Minute, func() (string, bool) {
		heard := m.gossip.Members()
		return fmt.Sprint(heard), slices.ContainsFunc(heard, func(g gossip.Member) bool { return g.ID == "right" })
	})
	for _, g := range m.gossip.Members() {
		if g.ID == "none" || g.ID == "wrong" {
			t.Errorf("%s is heard", g.ID)
		}
	}
}

// appCert returns a certificate like that of a router: signed by the rack CA, but for a host and not for a
// machine.
func appCert(t *testing.T, ca *auth.CA) *tls.Certificate {
	t.Helper()
	cert, err := ca.Issue(time.Now(), "web.shop.rack.test")
	if err != nil {
		t.Fatal(err)
	}
	return &cert
}

// TestRogueTokens: nobody can join with a token that was replaced, that is older than the rack CA, or that is
// for another role. The client here accepts any server, so it is the server that refuses.
func TestRogueTokens(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap, cfg.settle = true, settle
	m := start(t, cfg)
	<-m.Ready()
	rack := admin(t, m, []*member{m})
	join := func(token, id string) error {
		secret, _, err := machine.ParseJoinToken(token)
		if err != nil {
			return err
		}
		_, request, err := machine.NewRequest()
		if err == nil {
			_, err = pb.NewMachinesClient(dialAs(t, m, nil).grpc).Join(t.Context(), &pb.JoinRequest{Role: machine.RoleAgent, Id: id, Token: secret, Request: request})
		}
		return err
	}
	first := m.file(t, JoinAgentTokenFile)
	second, err := rack.RotateJoinToken(t.Context(), machine.RoleAgent)
	if err != nil {
		t.Fatal(err)
	}
	if err := join(second, "a1"); err != nil {
		t.Fatalf("the new token: %v", err)
	}
	replace(t, m)
	for name, c := range map[string]struct{ token, says string }{
		"replaced":                {first, "was replaced"},
		"of before the authority": {second, "from before the rack CA was replaced"},
		"of servers":              {m.file(t, JoinServerTokenFile), "lets machines join with the role server"},
	} {
		if err := join(c.token, "a2"); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q", name, err, c.says)
		}
	}
	third, err := rack.RotateJoinToken(t.Context(), machine.RoleAgent)
	if err != nil {
		t.Fatal(err)
	}
	if err := join(third, "a2"); err != nil {
		t.Errorf("a token of now: %v", err)
	}
}
