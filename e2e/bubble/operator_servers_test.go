package bubble

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/virtual/gossip"
	"slipway/runtime"
	"slipway/server"
)

// slowLink is how many bytes a second each download of a server gets while its link is slow.
const slowLink = 2 << 10

// serverHost is a machine that runs a server. It implements server.Network.
type serverHost struct {
	*gossip.Network
	cfg    server.Config
	server *server.Server
	stop   func() // nil while the server does not run
	slow   atomic.Bool
}

// Dial connects to another server, over the machine's link.
func (h *serverHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := h.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return linkConn{conn, h}, nil
}

type linkConn struct {
	net.Conn
	host *serverHost
}

// Read takes the time that the link needs.
func (c linkConn) Read(b []byte) (int, error) {
	if !c.host.slow.Load() {
		return c.Conn.Read(b)
	}
	n, err := c.Conn.Read(b[:min(len(b), slowLink)])
	wait(time.Duration(n) * time.Second / slowLink)
	return n, err
}

// hasImage reports whether the server's disk has the manifest and all layers of an image.
func (h *serverHost) hasImage(digest string) bool {
	read := func(digest string) ([]byte, error) {
		hex := strings.TrimPrefix(digest, "sha256:")
		return os.ReadFile(filepath.Join(h.cfg.Dir, "registry/docker/registry/v2/blobs/sha256", hex[:2], hex, "data"))
	}
	var image struct{ Layers []struct{ Digest string } }
	if text, err := read(digest); err != nil || json.Unmarshal(text, &image) != nil {
		return false
	}
	for _, layer := range image.Layers {
		if _, err := read(layer.Digest); err != nil {
			return false
		}
	}
	return true
}

// serverGroup is the servers of a rack whose membership changes. They use Raft, gossip and TLS as in production.
type serverGroup struct {
	*rack
	network gossip.Network
	created int

	membersMu sync.Mutex
	members   []*serverHost // the oldest first
}

func (g *serverGroup) hosts() []*serverHost {
	g.membersMu.Lock()
	defer g.membersMu.Unlock()
	return slices.Clone(g.members)
}

// route is an entry of rack.listeners that leads to the first of some addresses that answers.
type route struct {
	net.Listener // nil, because nothing accepts on it
	network      *gossip.Network
	to           func() []string
}

// DialContext implements listener.
func (r route) DialContext(ctx context.Context) (conn net.Conn, err error) {
	for _, addr := range r.to() {
		if conn, err = r.network.Dial(ctx, addr); err == nil {
			break
		}
	}
	return conn, err
}

func (g *serverGroup) addresses() (all []string) {
	for _, h := range g.hosts() {
		all = append(all, h.cfg.GRPCAddr)
	}
	return all
}

// addServer starts a new server. The first one creates the rack, and its directory keeps the tokens.
func (g *serverGroup) addServer(slow bool) *serverHost {
	g.created++
	at := func(port int) string { return fmt.Sprintf("10.9.0.%d:%d", g.created, port) }
	h := &serverHost{Network: &g.network, cfg: server.Config{
		Dir: filepath.Join(g.dir, "server"), Bootstrap: g.created == 1, Rack: "test", Domain: "rack.test",
		HTTPPort: 80, HTTPSPort: 443, GRPCAddr: at(7420), HTTPAddr: at(7421), RaftAddr: at(7422), GossipAddr: at(7423),
		Version: "test", Log: g.serverLog().With("server", g.created), LookUp: noNames{}, NoArchives: true,
		Development: true, AWSClient: g.cloud.Client(), Died: func(err error) { g.t.Errorf("a server died: %v", err) },
	}}
	if !h.cfg.Bootstrap {
		h.cfg.Dir += fmt.Sprint(g.created)
		h.cfg.Join, h.cfg.Token = g.addresses(), g.file(server.JoinServerTokenFile)
	}
	h.cfg.UseNetwork(h)
	h.slow.Store(slow)
	g.mu.Lock()
	g.listeners[h.cfg.GRPCAddr] = route{network: &g.network, to: func() []string { return []string{h.cfg.GRPCAddr} }}
	g.listeners[grpcAddr] = route{network: &g.network, to: g.addresses} // like a DNS name for all servers
	g.mu.Unlock()
	g.boot(h)
	g.membersMu.Lock()
	g.members = append(g.members, h)
	g.membersMu.Unlock()
	if h.cfg.Bootstrap {
		<-h.server.Ready()
	}
	g.loginToAll()
	return h
}

func (g *serverGroup) boot(h *serverHost) {
	h.cfg.Metrics = prometheus.NewRegistry()
	s, err := server.New(g.ctx, h.cfg)
	g.must(nil, err)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	h.server = s
	h.stop = func() {
		synctest.Wait() // Raft never answers a read that is in flight when it stops
		cancel()
		if err := <-ended; err != nil {
			g.t.Logf("the server at %s ended: %v", h.cfg.GRPCAddr, err)
		}
		h.stop = nil
	}
}

// stopOnPurpose does what slipwayd does when systemd stops it.
func (g *serverGroup) stopOnPurpose(h *serverHost) {
	h.server.PrepareStop(g.ctx)
	h.stop()
}

func (g *serverGroup) loginToAll() {
	if g.Client != nil {
		g.Client.Close()
	}
	all := g.addresses()
	c, err := client.Dial(g.ctx, client.Context{
		Addr: all[0], Others: all[1:], CA: g.file(server.TrustFile), Token: g.file(server.AdminTokenFile), Dial: g.dial,
	})
	g.must(nil, err)
	g.Client = c
}

// listed returns what the rack says about a server. It has no ID if the rack does not answer, or does not know it.
func (g *serverGroup) listed(h *serverHost) api.Server {
	all, _ := g.Servers(g.ctx)
	if at := slices.IndexFunc(all, func(s api.Server) bool { return s.Addr == h.cfg.GRPCAddr }); at >= 0 {
		return all[at]
	}
	return api.Server{}
}

func (g *serverGroup) awaitVote(h *serverHost) {
	g.t.Helper()
	g.await("vote of the server at "+h.cfg.GRPCAddr, 5*time.Minute, func() bool {
		s := g.listed(h)
		return s.Voter && s.Status == "alive"
	})
}

// removeServer repeats the removal until the rack accepts it, as an impatient operator would, and then destroys the
// machine. It returns how often the rack has refused.
func (g *serverGroup) removeServer(h *serverHost) (refusals int) {
	g.t.Helper()
	id := g.listed(h).ID
	for began := time.Now(); ; refusals++ {
		err := g.RemoveServer(g.ctx, id)
		if err == nil {
			break
		}
		if api.CodeOf(err) != api.CodeConflict || time.Since(began) > 20*time.Minute {
			g.t.Fatalf("remove the server at %s: %v", h.cfg.GRPCAddr, err)
		}
		wait(10 * time.Second)
	}
	if h.stop != nil {
		h.stop()
	}
	g.membersMu.Lock()
	g.members = slices.DeleteFunc(g.members, func(other *serverHost) bool { return other == h })
	g.membersMu.Unlock()
	g.loginToAll()
	return refusals
}

func (g *serverGroup) shutDown() {
	if g.Client != nil {
		g.Client.Close()
	}
	for _, h := range g.hosts() {
		if h.stop != nil {
			h.stop()
		}
	}
	g.network.Disconnect()
	wait(time.Minute) // goroutines of Raft and memberlist end at their next timeout
}

// registryEngine can pull only what a server of the rack still has.
type registryEngine struct {
	guarded
	servers *serverGroup
}

// Pull implements runtime.Runtime.
func (e registryEngine) Pull(
	ctx context.Context, ref string, progress func(_, _ api.Bytes),
) (runtime.ImageInfo, error) {
	_, digest, _ := strings.Cut(ref, "@")
	if !slices.ContainsFunc(e.servers.hosts(), func(h *serverHost) bool { return h.hasImage(digest) }) {
		return runtime.ImageInfo{}, api.Errorf(api.CodeNotFound, "no server has %s", ref)
	}
	return e.guarded.Pull(ctx, ref, progress)
}
