package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/machine"
	"slipway/e2e/await"
	"slipway/raftstore"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/auth"
	"slipway/server/blobs/objects"
	"slipway/server/calls"
	"slipway/server/control"
	"slipway/server/edge/certificates"
	"slipway/server/secrets"
	"slipway/server/steps"
)

// testRack is a rack with one server and a simulated node.
type testRack struct {
	dir      string
	addr     string
	ca       *auth.CA
	self     *machine.Identity
	tokens   map[string]string // by role
	store    *raftstore.Store
	agent    *fakeAgent
	listener *blockableListener
}

// startRack starts a rack, and stops it at the end of the test.
func startRack(t testing.TB, options ...func(*control.Config)) *testRack {
	dir := t.TempDir()
	store, err := raftstore.Open(raftstore.Config{
		Dir: dir, ID: "s1", Addr: "127.0.0.1:0", Bootstrap: true, Log: slog.New(slog.DiscardHandler),
		Tune: func(c *raft.Config) {
			c.HeartbeatTimeout, c.ElectionTimeout = 100*time.Millisecond, 100*time.Millisecond
			c.LeaderLeaseTimeout, c.CommitTimeout = 50*time.Millisecond, 2*time.Millisecond
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	keys, err := keyring.Place{Dir: dir}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	blobs, err := objects.Open(dir + "/objects")
	if err != nil {
		t.Fatal(err)
	}
	ca, err := auth.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	agent := &fakeAgent{store: store, files: map[string][]byte{}, secrets: secrets.New(keys)}
	r := &testRack{dir: dir, ca: ca, tokens: map[string]string{}, store: store, agent: agent}
	cfg := control.Config{
		Store: store, Keyring: keys, Objects: blobStore{blobs}, Agents: agent, Callers: callers{}, Scheduler: server.Planner{},
		Rand: mint, Now: time.Now, Log: slog.New(slog.DiscardHandler), Version: "test",
		As: func(ctx context.Context, actor string, app api.AppName) context.Context {
			return auth.WithIdentity(ctx, auth.Identity{Name: actor, Role: auth.RoleDeployer, Apps: []api.AppName{app}})
		},
		Backups:      discardedDumps{},
		NewAuthority: r.newAuthority, Images: listedImages{new(sync.Map)}, CheckDNSProvider: certificates.NewDNS(certificates.DNSConfig{}).Check,
	}
	for _, option := range options {
		option(&cfg)
	}
	service := control.New(cfg)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	r.seed(ctx, t)
	running.Go(func() { r.lead(ctx) })
	running.Go(func() { agent.run(ctx) })
	parts := service.Parts()
	for _, run := range []func(context.Context) error{
		parts.Builds.Run, parts.Proposals.Run, parts.Clones.Run, parts.Develop.Run, parts.SharedEnv.Run,
		parts.Troubles.Run, parts.Troubles.RunRequests,
		parts.Renames.Run, parts.Moves.Run,
	} {
		running.Go(func() { _ = run(ctx) })
	}
	stop := r.serve(t, service)
	t.Cleanup(func() {
		cancel()
		stop()
		running.Wait()
		store.Close()
	})
	return r
}

// serve listens on loopback, with TLS and tokens.
func (r *testRack) serve(t testing.TB, service *control.Server) func() {
	key, request, err := machine.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := r.ca.Machine(time.Now(), time.Hour, machine.Name{Cluster: "c1", Role: machine.RoleServer, ID: "s1"}, nil, request)
	if err != nil {
		t.Fatal(err)
	}
	if r.self, err = machine.Keep(r.dir+"/machine", key, chain, r.ca.PEM()); err != nil {
		t.Fatal(err)
	}
	guard := auth.NewGuard(r.store, time.Now)
	s := grpc.NewServer(append(guard.ServerOptions(nil), grpc.Creds(credentials.NewTLS(r.self.Server())))...)
	calls.Register(s, service.Handlers())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r.addr, r.listener = l.Addr().String(), &blockableListener{Listener: l, conns: map[net.Conn]bool{}}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = s.Serve(r.listener)
	}()
	return func() {
		s.Stop()
		<-ended
	}
}

// blockableListener is a listener that can refuse connections, as when the server of the rack restarts.
// It keeps its port meanwhile.
type blockableListener struct {
	net.Listener

	mu      sync.Mutex
	blocked bool
	conns   map[net.Conn]bool
}

// Accept returns the next connection that arrives while the listener is not blocked.
func (d *blockableListener) Accept() (net.Conn, error) {
	for {
		c, err := d.Listener.Accept()
		if err != nil {
			return nil, err
		}
		d.mu.Lock()
		shut := d.blocked
		d.conns[c] = !shut
		d.mu.Unlock()
		if !shut {
			return c, nil
		}
		c.Close()
	}
}

// setBlocked blocks or unblocks the listener. Blocking closes all connections.
func (d *blockableListener) setBlocked(shut bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.blocked = shut
	for c := range d.conns {
		if shut {
			c.Close()
		}
	}
	clear(d.conns)
}

// seed waits until the server leads, and writes what the bootstrap of a rack writes.
func (r *testRack) seed(ctx context.Context, t testing.TB) {
	await.Eventually(t, "leader of the store", func() (string, bool) { return "", r.store.IsLeader() })
	cmds := []state.Command{
		state.RaiseFormat{To: state.FormatNewest},
		state.ConfigureRack{Rack: state.Rack{Name: "test", Domain: "rack.test", HTTPPort: 8080, HTTPSPort: 8443}},
		state.RegisterNode{Node: api.Node{
			ID: "n1", Name: "node1", Addr: "127.0.0.1", BootID: "1", Version: "test", Router: true,
			Capacity:   api.Amount{CPU: 4000, Memory: 8 * api.GiB, Disk: 100 * api.GiB},
			Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()},
		}},
	}
	for name, token := range map[string]state.Token{
		"admin":  {Role: auth.RoleAdmin},
		"viewer": {Role: auth.RoleViewer},
		"scoped": {Role: auth.RoleDeployer, Apps: []api.AppName{"hello"}},
	} {
		secret := auth.NewSecret()
		r.tokens[name] = secret
		token.ID, token.Name, token.Hash = name, name, auth.Hash(secret)
		cmds = append(cmds, state.PutToken{Token: token})
	}
	for _, cmd := range cmds {
		if res, err := r.store.Propose(ctx, state.Entry{At: time.Now(), Actor: "rack", Command: cmd}); err != nil || res.Err != nil {
			t.Fatalf("%s: %v %v", cmd.Type(), err, res.Err)
		}
	}
}

// lead is a short version of the leader's loop, with the real decisions.
func (r *testRack) lead(ctx context.Context) {
	started, decider := time.Now(), new(server.Decider)
	v := r.store.View()
	for {
		// The agent of this rack sends no heartbeats.
		in := steps.Input{Now: time.Now(), IDs: api.NewIDs(mint()), Leader: started, Silence: time.Hour}
		entries, wake := decider.Decide(v, state.Everything(), in)
		if wake.IsZero() {
			wake = in.Now.Add(time.Hour)
		}
		for _, e := range entries {
			if _, err := r.store.Propose(ctx, e); err != nil {
				return
			}
		}
		if len(entries) > 0 {
			v = r.store.View()
			continue
		}
		waiting, cancel := context.WithDeadline(ctx, wake)
		next, err := r.store.Next(waiting, v.Index())
		cancel()
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			v = next
		}
	}
}

type blobStore struct{ *objects.Store }

func (b blobStore) Has(digest string) bool {
	f, err := b.Store.Open(digest)
	if err != nil {
		return false
	}
	f.Close()
	return true
}

func (b blobStore) Open(_ context.Context, digest string) (io.ReadCloser, error) {
	return b.Store.Open(digest)
}

type callers struct{}

func (callers) Actor(ctx context.Context) string                         { return auth.Actor(ctx) }
func (callers) Visible(ctx context.Context, app api.AppName) bool        { return auth.Visible(ctx, app) }
func (callers) CanExec(ctx context.Context, app api.AppName) bool        { return auth.CanExec(ctx, app) }
func (callers) Needs(ctx context.Context) string                         { return auth.Needs(ctx) }
func (callers) IsAdmin(ctx context.Context) bool                         { return auth.IsAdmin(ctx) }
func (callers) Pass(ctx context.Context) (token, pass string, link bool) { return auth.Pass(ctx) }

// NewToken returns a new secret for a token, and its hash.
func (callers) NewToken() (secret string, hash []byte) {
	secret = auth.NewSecret()
	return secret, auth.Hash(secret)
}

func mint() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}
