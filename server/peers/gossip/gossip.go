// Package gossip is how the servers of a rack find each other and notice which ones are down, with
// hashicorp/memberlist. Everything it sends is encrypted with a key that only servers have.
//
// Its data are hints: addresses, and which servers answer. It decides nothing. Only Raft decides who the leader is and
// what the state is.
//
// Goroutines: those of memberlist, and Run.
package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"slipway/api"
)

// Config configures a Gossip.
type Config struct {
	ID   string // of this server
	Addr string // IP:port for TCP and UDP, reachable for the others
	Key  []byte // 32 bytes, the same on all servers
	// Meta returns what this server tells the others about itself, at most MetaMax bytes. It is called every second.
	Meta func() []byte
	// Others returns addresses where other servers may answer.
	Others func() []string
	// Admits says whether a connection from an address gets an answer; nil admits all. Packets get one only if they
	// were encrypted with the key.
	Admits func(net.Addr) bool
	// Listen replaces TCP and UDP in tests; may be nil.
	Listen func(addr string) (memberlist.Transport, error)
	Log    *slog.Logger
}

// MetaMax is the most that a server can tell about itself, in bytes.
const MetaMax = memberlist.MetaMaxSize

// sendEvery is how often a server sends its data.
const sendEvery = time.Second

// searchEvery is how often a server looks for others, if it sees none or has not joined yet.
const searchEvery = 5 * time.Second

// Member is a server that answers.
type Member struct {
	ID   string
	Meta []byte
}

// Gossip is this server's member of the gossip.
type Gossip struct {
	cfg  Config
	list *memberlist.Memberlist

	mu      sync.Mutex
	members map[string][]byte // what the servers that answer tell, by ID
}

// Open starts to listen.
func Open(cfg Config) (*Gossip, error) {
	host, text, err := net.SplitHostPort(cfg.Addr)
	port, bad := strconv.Atoi(text)
	if err != nil || bad != nil {
		return nil, api.Errorf(api.CodeInvalid, "gossip address %.80q is not host:port", cfg.Addr)
	}
	if net.ParseIP(host) == nil { // memberlist sends the others an IP address
		return nil, api.Errorf(api.CodeInvalid,
			"gossip address %.80q has a name; give the server the IP address where the others reach it", cfg.Addr)
	}
	g := &Gossip{cfg: cfg, members: map[string][]byte{}}
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr, conf.BindPort, conf.AdvertiseAddr, conf.AdvertisePort = cfg.ID, host, port, host, port
	conf.SecretKey, conf.Delegate, conf.Events = cfg.Key, delegate{g}, delegate{g}
	conf.Logger = log.New(io.Discard, "", 0)
	conf.EnableCompression = false         // a message has a few hundred bytes, and its compressor would need 16 KB
	conf.DeadNodeReclaimTime = time.Second // a server may return with another address
	if cfg.Listen != nil {
		conf.Transport, err = cfg.Listen(cfg.Addr)
	} else {
		conf.Transport, err = listen(conf, cfg.Admits)
	}
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w", cfg.Addr, err)
	}
	if g.list, err = memberlist.Create(conf); err != nil {
		return nil, errors.Join(fmt.Errorf("gossip on %s: %w", cfg.Addr, err), conf.Transport.Shutdown())
	}
	return g, nil
}

// Run sends this server's data and looks for others, until ctx ends. Then it calls Close.
func (g *Gossip) Run(ctx context.Context) error {
	tick := time.NewTicker(sendEvery)
	defer tick.Stop()
	defer g.Close()
	var searched time.Time
	joined := false
	for {
		// The others ignore what a restarted server sends until its incarnation number is higher than before the
		// restart. It learns the old number when it joins. So it joins even if the others have found it first.
		if others := g.cfg.Others(); (!joined || g.list.NumMembers() < 2) && len(others) > 0 &&
			time.Since(searched) > searchEvery {
			searched = time.Now()
			n, err := g.list.Join(others)
			joined = joined || n > 0
			if err != nil {
				g.cfg.Log.Debug("not every other server found", "found", n, "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := g.list.UpdateNode(sendEvery); err != nil {
			g.cfg.Log.Debug("gossip about this server not sent", "err", err)
		}
	}
}

// Close stops listening, and does not announce that the server leaves: it may only restart.
func (g *Gossip) Close() {
	if err := g.list.Shutdown(); err != nil {
		g.cfg.Log.Debug("gossip not closed cleanly", "err", err)
	}
}

// Members returns the servers that answer, including this one.
func (g *Gossip) Members() []Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []Member
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		out = append(out, Member{ID: id, Meta: g.members[id]})
	}
	return out
}

// delegate receives the callbacks of memberlist.
type delegate struct{ gossip *Gossip }

// NodeMeta returns what this server tells about itself.
func (d delegate) NodeMeta(limit int) []byte {
	about := d.gossip.cfg.Meta()
	if len(about) > limit {
		d.gossip.cfg.Log.Error("the gossip metadata of this server is too large", "bytes", len(about), "limit", limit)
		return nil
	}
	return about
}

// NotifyMsg, GetBroadcasts, LocalState and MergeRemoteState do nothing: the servers exchange only the data of
// NodeMeta.
func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(_, _ int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

// NotifyJoin and NotifyUpdate copy the data of a server, because memberlist may change its own records at any time.
func (d delegate) NotifyJoin(n *memberlist.Node) { d.NotifyUpdate(n) }

// NotifyUpdate is called when the data of a server have changed.
func (d delegate) NotifyUpdate(n *memberlist.Node) {
	d.gossip.mu.Lock()
	defer d.gossip.mu.Unlock()
	d.gossip.members[n.Name] = bytes.Clone(n.Meta)
}

// NotifyLeave is called when a server stops answering.
func (d delegate) NotifyLeave(n *memberlist.Node) {
	d.gossip.mu.Lock()
	defer d.gossip.mu.Unlock()
	delete(d.gossip.members, n.Name)
}
