package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/server/steps/rotation"
)

// settle is how long the old CA stays trusted in these tests after all machines have followed.
const settle = 500 * time.Millisecond

// startThreeWithLife starts three servers. life is how long the certificates of machines are valid; 0 is the default.
func startThreeWithLife(t *testing.T, life time.Duration) []*member {
	t.Helper()
	return startThreeWith(t, func(cfg *Config) { cfg.settle, cfg.CertificateLife = settle, life })
}

// plainNode is an agent without processes. It follows the rack CA, renews its certificate in time, and keeps a
// session open.
type plainNode struct {
	id   *machine.Identity
	conn *client.Conn
	stop func()
	// attached counts the sessions, renewed the renewals of the certificate.
	attached, renewed atomic.Int64
	lastErr           atomic.Pointer[string]
}

// startNode starts a node. If dir has no certificate yet, the node joins the rack first.
func startNode(t *testing.T, dir, name, token string, all []*member) *plainNode {
	t.Helper()
	var addrs []string
	for _, m := range all {
		addrs = append(addrs, m.cfg.GRPCAddr)
	}
	id, err := machine.Open(dir)
	if api.CodeOf(err) == api.CodeNotFound {
		id, _, err = machine.Join(t.Context(), dir, machine.Joining{
			Servers: addrs, Token: token, Request: &pb.JoinRequest{Role: machine.RoleAgent, Id: name}, Dial: all[0].cfg.dial,
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	conn, err := client.NewConn(addrs, append(all[0].cfg.dialOptions(),
		grpc.WithTransportCredentials(credentials.NewTLS(id.Client(machine.RoleServer))), grpc.WithNoProxy())...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	n := &plainNode{id: id, conn: conn}
	var group sync.WaitGroup
	failed := func(err error) { text := err.Error(); n.lastErr.Store(&text) }
	group.Go(func() { _ = id.KeepFresh(ctx, n.renew, failed) })
	group.Go(func() { _ = id.Follow(ctx, conn, n.renew, failed) })
	group.Go(func() {
		for ctx.Err() == nil {
			if err := n.session(ctx); err != nil && ctx.Err() == nil {
				failed(err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
		}
	})
	n.stop = sync.OnceFunc(func() {
		cancel()
		conn.Close()
		group.Wait()
	})
	t.Cleanup(n.stop)
	return n
}

func (n *plainNode) renew(ctx context.Context) error {
	_, before := n.id.Holds()
	if err := n.id.Renew(ctx, n.conn, nil); err != nil {
		return err
	}
	n.renewed.Add(1)
	_, now := n.id.Holds()
	return n.conn.Redial(slices.ContainsFunc(before, func(a string) bool { return !slices.Contains(now, a) }))
}

// session registers the node, and then sends heartbeats until the session ends.
func (n *plainNode) session(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	agents := pb.NewAgentsClient(n.conn)
	node := api.Node{ID: api.NodeID(n.id.Name().ID), Name: n.id.Name().ID, Capacity: api.Amount{CPU: 1000, Memory: api.GiB},
		Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()}}
	if _, err := agents.Register(ctx, &pb.RegisterRequest{Node: pb.Marshal(node)}); err != nil {
		return err
	}
	stream, err := agents.Attach(ctx)
	if err != nil {
		return err
	}
	if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Node{Node: n.id.Name().ID}}); err != nil {
		return err
	}
	n.attached.Add(1)
	go func() {
		defer cancel()
		tick := time.NewTicker(200 * time.Millisecond)
		defer tick.Stop()
		for stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{}}) == nil {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	}()
	for {
		if _, err := stream.Recv(); err != nil {
			return err
		}
	}
}

// activeAuthority returns the CA that signs, and the number of all CAs, as a server knows them.
func activeAuthority(m *member) (fingerprint string, all int) {
	for a := range m.store.View().Authorities() {
		if a.Active {
			fingerprint = a.Fingerprint
		}
		all++
	}
	return fingerprint, all
}

// awaitRotation waits until the CA before is replaced: one other CA is left, and all servers have their
// certificates from it.
func awaitRotation(t *testing.T, all []*member, before string) {
	t.Helper()
	await.For(t, "end of the replacement", time.Minute, func() (string, bool) {
		var b strings.Builder
		done := true
		for _, m := range all {
			now, n := activeAuthority(m)
			issuer, trusts := m.identity.Holds()
			done = done && n == 1 && now != before && issuer == now && slices.Equal(trusts, []string{now})
			fmt.Fprintf(&b, "%d authorities, %.8s signs, %.8s issued, trusts %d, behind %v; ", n, now, issuer, len(trusts), rotation.MachinesBehind(m.store.View()))
		}
		return b.String(), done
	})
}

// TestRotation: while the CA is replaced, every call of a client succeeds, and all nodes follow.
func TestRotation(t *testing.T) {
	need.Time(t)
	all := startThreeWithLife(t, 0)
	token := all[0].file(t, JoinAgentTokenFile)
	var nodes []*plainNode
	for i := range 3 {
		nodes = append(nodes, startNode(t, filepath.Join(t.TempDir(), "machine"), fmt.Sprint("n", i), token, all))
	}
	before, _ := activeAuthority(all[0])
	rack := admin(t, all[0], all)
	end := load(t, all)
	listed, err := rack.RotateAuthority(t.Context())
	if err != nil || len(listed) != 2 || listed[0].Fingerprint != before || listed[1].Stage != api.AuthorityAdded {
		t.Fatalf("%+v, %v", listed, err)
	}
	awaitRotation(t, all, before)
	end()
	now, _ := activeAuthority(all[0])
	for _, n := range nodes {
		await.For(t, "node follows", time.Minute, func() (string, bool) {
			issuer, trusts := n.id.Holds()
			return fmt.Sprint(issuer, trusts), issuer == now && len(trusts) == 1
		})
	}
	if _, err := rack.Apps(t.Context()); err != nil {
		t.Errorf("a client of before: %v", err)
	}
	old := admin(t, all[0], all) // it trusts what is in the file now
	if _, err := old.Apps(t.Context()); err != nil {
		t.Errorf("a client of now: %v", err)
	}
	if _, err := rack.RotateAuthority(t.Context(), "node/n0"); api.CodeOf(err) != api.CodeConflict {
		t.Errorf("left behind by nothing: %v", err)
	}
}

// TestRotationOutlivesLeaders: a new leader continues a replacement where the last one stopped. The rack waits for
// nodes that are down. A node that an administrator left behind is refused when it comes back, and learns why.
func TestRotationOutlivesLeaders(t *testing.T) { inVirtualTime(t, rotateWhileLeadersChange) }

func rotateWhileLeadersChange(t *testing.T, mem *network) {
	all := startThreeWith(t, func(cfg *Config) {
		cfg.settle = settle
		mem.attach(cfg)
	})
	token, trust := all[0].file(t, JoinAgentTokenFile), all[0].file(t, TrustFile)
	away, lost := filepath.Join(t.TempDir(), "machine"), filepath.Join(t.TempDir(), "machine")
	startNode(t, filepath.Join(t.TempDir(), "machine"), "here", token, all)
	for dir, name := range map[string]string{away: "away", lost: "lost"} {
		n := startNode(t, dir, name, token, all)
		await.For(t, name+" is told", time.Minute, func() (string, bool) {
			_, ok := all[awaitLeader(t, all)].store.View().Holding("node/" + name)
			return "", ok
		})
		n.stop()
	}
	rack := admin(t, all[0], all)
	before, _ := activeAuthority(all[0])
	if _, err := rack.RotateAuthority(t.Context()); err != nil {
		t.Fatal(err)
	}
	behind := func(want string) {
		t.Helper()
		await.For(t, "waits for "+want, time.Minute, func() (string, bool) {
			var names []string
			for _, l := range rotation.MachinesBehind(all[awaitLeader(t, all)].store.View()) {
				if l.Waited {
					names = append(names, l.Name)
				}
			}
			slices.Sort(names)
			return strings.Join(names, " "), strings.Join(names, " ") == want
		})
	}
	behind("away lost")
	all = restartLeader(t, all)
	behind("away lost")
	if now, n := activeAuthority(all[awaitLeader(t, all)]); now != before || n != 2 {
		t.Fatalf("%d authorities, %s signs, %s did", n, now, before)
	}
	if _, err := rack.RotateAuthority(t.Context(), "node/lost"); err != nil {
		t.Fatal(err)
	}
	first := startNode(t, away, "away", token, all)
	await.For(t, "another authority signs", time.Minute, func() (string, bool) {
		now, _ := activeAuthority(all[awaitLeader(t, all)])
		return now, now != before
	})
	first.stop() // it may have the old or the new certificate
	all = restartLeader(t, all)
	startNode(t, away, "away", token, all)
	awaitRotation(t, all, before)
	back := startNode(t, lost, "lost", token, all)
	await.For(t, "reason", time.Minute, func() (string, bool) {
		why := back.lastErr.Load()
		if why == nil {
			return "none", false
		}
		return *why, strings.Contains(*why, "has replaced the CA that signed the certificate of agent lost")
	})
	// A client that knows only the old CA learns the new one.
	client, err := client.Dial(t.Context(), client.Context{Addr: all[0].cfg.GRPCAddr, CA: trust, Token: all[0].file(t, AdminTokenFile), Dial: mem.Dial})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.Apps(t.Context()); err != nil || client.CA() == trust || client.CA() != all[0].file(t, TrustFile) {
		t.Errorf("a client with the old authority: %v, trusts now %q", err, client.CA())
	}
}

// restartLeader stops the leader, waits for the next one, and starts the stopped server again.
func restartLeader(t *testing.T, all []*member) []*member {
	t.Helper()
	i := awaitLeader(t, all)
	all[i].end()
	awaitLeader(t, slices.Concat(all[:i], all[i+1:]))
	cfg := all[i].cfg
	cfg.Bootstrap = false
	out := slices.Clone(all)
	out[i] = start(t, cfg)
	return out
}

// TestShortCertificates: servers and nodes renew their certificates in time, even if these are valid only for seconds.
// No call fails, and the leader stays the same.
func TestShortCertificates(t *testing.T) {
	need.Time(t)
	const life = 9 * time.Second // long enough to renew in time on a busy machine
	all := startThreeWithLife(t, life)
	n := startNode(t, filepath.Join(t.TempDir(), "machine"), "n1", all[0].file(t, JoinAgentTokenFile), all)
	leader := awaitLeader(t, all)
	end := load(t, all)
	began := time.Now()
	await.For(t, "two lives", time.Minute, func() (string, bool) {
		why := "nothing"
		if text := n.lastErr.Load(); text != nil {
			why = *text
		}
		return fmt.Sprint(n.renewed.Load(), " renewals, ", n.attached.Load(), " sessions, failed last: ", why),
			n.renewed.Load() >= 3 && time.Since(began) > 2*life
	})
	end()
	if now := awaitLeader(t, all); now != leader {
		t.Errorf("server %d leads, %d did", now, leader)
	}
	v := all[leader].store.View()
	if node, ok := v.Node("n1"); !ok || node.Status != api.NodeReady {
		t.Errorf("the node is %+v", node)
	}
}

// load writes and reads through every server until end is called. end fails the test if any call failed. The clients
// start with the current CA only.
func load(t *testing.T, all []*member) (end func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var group sync.WaitGroup
	var mu sync.Mutex
	var failed []string
	calls := 0
	for i, m := range all {
		rack := admin(t, all[0], []*member{m})
		group.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				app := api.AppName(fmt.Sprintf("load-%d-%d", i, n))
				_, err := rack.CreateApp(t.Context(), app)
				if err == nil {
					_, err = rack.App(t.Context(), app)
				}
				mu.Lock()
				calls += 2
				if err != nil {
					failed = append(failed, fmt.Sprintf("server %d: %v", i, err))
				}
				mu.Unlock()
				select {
				case <-ctx.Done():
				case <-time.After(5 * time.Millisecond):
				}
			}
		})
	}
	return func() {
		t.Helper()
		cancel()
		group.Wait()
		if len(failed) > 0 || calls == 0 {
			t.Errorf("%d of %d calls failed: %v", len(failed), calls, errors.New(strings.Join(failed[:min(len(failed), 5)], "; ")))
		}
		t.Logf("%d calls, %d failed", calls, len(failed))
	}
}
