package client

import (
	"context"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"slipway/api/pb"
	"slipway/e2e/virtual"
)

// machines are servers in virtual time, by address. An address without one is a machine without power: nothing answers.
type machines struct {
	t         *testing.T
	listeners map[string]*bufconn.Listener
	slow      map[string]time.Duration // until a connection is accepted
}

// add starts a server. If leader is not "", it sends its callers there.
func (m *machines) add(addr, leader string) {
	s := &server{session: func(pb.Control_SessionServer) error { return nil }}
	s.create = func(ctx context.Context, _ *pb.AppRequest) (*pb.Document, error) {
		if leader != "" {
			_ = grpc.SetTrailer(ctx, metadata.Pairs(pb.LeaderKey, leader))
			return nil, status.Error(codes.Aborted, "not the leader")
		}
		return &pb.Document{Json: []byte(addr)}, nil
	}
	g, l := grpc.NewServer(), bufconn.Listen(1<<16)
	pb.RegisterControlServer(g, s)
	m.listeners[addr] = l
	go g.Serve(l)
	m.t.Cleanup(g.Stop)
}

func (m *machines) connect(addrs ...string) pb.ControlClient {
	conn, err := NewConn(addrs, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			var accepted <-chan time.Time
			if m.listeners[addr] != nil {
				accepted = time.After(m.slow[addr])
			}
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-accepted:
				return m.listeners[addr].DialContext(ctx)
			}
		}))
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { conn.Close() })
	return pb.NewControlClient(conn)
}

// TestAMachineWithoutPowerCostsHalfASecond: calls and streams do not wait for servers that do not answer, however many
// come first. They do wait for a leader that is slow.
func TestAMachineWithoutPowerCostsHalfASecond(t *testing.T) {
	for name, c := range map[string]struct {
		servers map[string]string // the leader that each names
		slow    map[string]time.Duration
		took    time.Duration
		by      string
	}{
		"the first answers":  {servers: map[string]string{"a": "", "b": ""}, by: "a"},
		"two are off":        {servers: map[string]string{"c": ""}, took: headStart, by: "c"},
		"another one leads":  {servers: map[string]string{"b": "c", "c": ""}, slow: map[string]time.Duration{"c": 3 * time.Second}, took: headStart + 3*time.Second, by: "c"},
		"only one, and slow": {servers: map[string]string{"a": ""}, slow: map[string]time.Duration{"a": 4 * time.Second}, took: 4 * time.Second, by: "a"},
	} {
		t.Run(name, func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				m := &machines{t: t, listeners: map[string]*bufconn.Listener{}, slow: c.slow}
				for addr, leader := range c.servers {
					m.add(addr, leader)
				}
				began := time.Now()
				doc, err := m.connect("a", "b", "c").CreateApp(t.Context(), &pb.AppRequest{})
				if took := time.Since(began); err != nil || took != c.took || string(doc.GetJson()) != c.by {
					t.Errorf("the call took %s and was answered by %q: %v", took, doc.GetJson(), err)
				}
				began = time.Now()
				_, err = m.connect("a", "b", "c").Session(t.Context())
				if took := time.Since(began); err != nil || took > c.took {
					t.Errorf("the stream took %s: %v", took, err)
				}
			})
		})
	}
}

func TestNoMachineHasPower(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := (&machines{t: t}).connect("a", "b", "c").CreateApp(t.Context(), &pb.AppRequest{})
		if took := time.Since(began); status.Code(err) != codes.Unavailable || took > retryMax+dialMax+time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}
