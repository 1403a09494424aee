package server

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/internal/history"
)

// member is one server of a rack in this process.
type member struct {
	*Server
	cfg   Config
	stop  context.CancelFunc
	ended chan error
}

var logs = flag.Bool("logs", false, "print the logs of servers")

// serverConfig returns the configuration of server n of a rack.
func serverConfig(t *testing.T, n int) Config {
	log := slog.New(slog.DiscardHandler)
	if *logs {
		log = slog.New(slog.NewTextHandler(t.Output(), nil)).With("server", n)
	}
	return Config{
		Dir: t.TempDir(), Rack: "test", Domain: "rack.test", Network: "10.192.0.0/10", Version: fmt.Sprint("v", n), Log: log,
		GRPCAddr: ports.Addr(t), HTTPAddr: ports.Addr(t), RaftAddr: ports.Addr(t), GossipAddr: ports.Addr(t),
	}
}

func start(t *testing.T, cfg Config) *member {
	t.Helper()
	s, err := New(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &member{Server: s, cfg: cfg, stop: cancel, ended: make(chan error, 1)}
	go func() { m.ended <- s.Run(ctx) }()
	t.Cleanup(m.end)
	return m
}

// end stops the server. Another call does nothing.
func (m *member) end() {
	m.stop()
	if err, first := <-m.ended; first && err != nil {
		m.cfg.Log.Error("server ended", "err", err)
	}
	select {
	case <-m.ended:
	default:
		close(m.ended)
	}
}

func (m *member) file(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(m.cfg.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// startThree starts a rack of three servers and waits until all have a vote.
func startThree(t *testing.T) []*member {
	t.Helper()
	return startThreeWith(t, func(*Config) {})
}

// startThreeWith is startThree with changes to the configurations.
func startThreeWith(t *testing.T, with func(*Config)) []*member {
	t.Helper()
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	with(&cfg)
	first := start(t, cfg)
	<-first.Ready()
	all := []*member{first}
	for n := 2; n <= 3; n++ {
		cfg := serverConfig(t, n)
		cfg.Join, cfg.Token = []string{first.cfg.GRPCAddr}, first.file(t, JoinServerTokenFile)
		with(&cfg)
		all = append(all, start(t, cfg))
	}
	await.For(t, "three voters", time.Minute, func() (string, bool) {
		servers, err := first.Servers()
		votes := 0
		for _, s := range servers {
			if s.Voter && s.Status == "alive" {
				votes++
			}
		}
		return fmt.Sprint(servers, err), votes == 3
	})
	return all
}

func admin(t *testing.T, first *member, all []*member) *client.Client {
	t.Helper()
	c := client.Context{Addr: all[0].cfg.GRPCAddr, CA: first.file(t, TrustFile), Token: first.file(t, AdminTokenFile)}
	c.Dial = first.cfg.dial
	for _, m := range all[1:] {
		c.Others = append(c.Others, m.cfg.GRPCAddr)
	}
	rack, err := client.Dial(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { rack.Close() })
	return rack
}

// TestThreeServers: every server answers calls, also about the metrics of all, and the rack keeps working when its leader
// stops and when a server comes back.
func TestThreeServers(t *testing.T) {
	need.Time(t)
	all := startThree(t)
	for i, m := range all {
		if err := m.history.Add(time.Now(), []history.Sample{{Labels: history.Key("__name__", "size", "server", fmt.Sprint(i)), Value: 1}}); err != nil {
			t.Fatal(err)
		}
	}
	for i, m := range all {
		rack := admin(t, all[0], []*member{m})
		if _, err := rack.CreateApp(t.Context(), api.AppName(fmt.Sprint("app", i))); err != nil {
			t.Fatalf("through server %d: %v", i, err)
		}
		apps, err := rack.Apps(t.Context())
		if err != nil || len(apps) != i+1 {
			t.Fatalf("server %d answers with %d apps, %v", i, len(apps), err)
		}
		answer, err := rack.Metrics(t.Context(), "", api.MetricsQuery{Query: "size", To: time.Now()})
		if err != nil || len(answer.Series) != len(all) || len(answer.Warnings) > 0 {
			t.Errorf("server %d knows the metrics %+v, %v", i, answer, err)
		}
	}
	rack := admin(t, all[0], all)
	leader := awaitLeader(t, all)
	all[leader].end()
	rest := append(append([]*member{}, all[:leader]...), all[leader+1:]...)
	if _, err := rack.CreateApp(t.Context(), "after"); err != nil {
		t.Fatalf("with the leader gone: %v", err)
	}
	if now := awaitLeader(t, rest); rest[now] == all[leader] {
		t.Fatal("the server that is gone leads")
	}
	back := all[leader].cfg
	back.Bootstrap = false
	again := start(t, back)
	if _, err := admin(t, all[0], []*member{again}).CreateApp(t.Context(), "last"); err != nil {
		t.Fatalf("through the server that came back: %v", err)
	}
	await.For(t, "equal states", time.Minute, func() (string, bool) {
		a, b := again.store.View(), rest[0].store.View()
		_, known := a.App("last")
		return fmt.Sprint(a.Index(), " ", b.Index()), known
	})
}

// awaitLeader waits for a leader and returns its index in all.
func awaitLeader(t *testing.T, all []*member) (leader int) {
	t.Helper()
	await.For(t, "leader", time.Minute, func() (string, bool) {
		for i, m := range all {
			if m.store.IsLeader() {
				leader = i
				return "", true
			}
		}
		return "none", false
	})
	return leader
}

// TestRogueServers: a machine cannot join as a server without a join token for servers of this rack, and leaves no
// record in the rack.
func TestRogueServers(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	first := start(t, cfg)
	<-first.Ready()
	strange := serverConfig(t, 9)
	strange.Bootstrap = true
	other := start(t, strange)
	<-other.Ready()
	mine, foreign := first.file(t, JoinServerTokenFile), other.file(t, JoinServerTokenFile)
	secret := func(token string) string { return token[:strings.LastIndex(token, "_")] }
	pin := func(token string) string { return token[strings.LastIndex(token, "_"):] }
	for name, c := range map[string]struct{ token, says string }{
		"the token of agents":             {first.file(t, JoinAgentTokenFile), "lets machines join with the role agent"},
		"an admin's token":                {first.file(t, AdminTokenFile), "no join token"},
		"a token of another rack":         {foreign, "does not present the CA"},
		"another rack's secret":           {secret(foreign) + pin(mine), "not valid"},
		"the right secret, the wrong pin": {secret(mine) + pin(foreign), "does not present the CA"},
		"no token":                        {"", "no join token"},
	} {
		rogue := serverConfig(t, 2)
		rogue.Join, rogue.Token = []string{first.cfg.GRPCAddr}, c.token
		if s, err := New(t.Context(), rogue); err == nil {
			s.close()
			t.Errorf("%s: joined", name)
		} else if !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q", name, err, c.says)
		}
	}
	if servers, err := first.Servers(); err != nil || len(servers) != 1 {
		t.Errorf("the rack has %d servers, %v", len(servers), err)
	}
}

// TestServersThatDoNotReadTheRackAreNotLetIn: a server whose version is too old or too new for the rack's format cannot
// join. The error says which version to install, and the rack keeps no record of the server.
func TestServersThatDoNotReadTheRackAreNotLetIn(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	m := start(t, cfg)
	<-m.Ready()
	secret, _, err := machine.ParseJoinToken(m.file(t, JoinServerTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	format := m.store.View().Format()
	for version, formats := range map[string]api.Formats{
		"v0.5.0": {Oldest: 1, Newest: 14}, "v0.9": {Oldest: 1, Newest: format - 1}, "v7.0": {Oldest: format + 1, Newest: format + 4},
	} {
		_, request, err := machine.NewRequest()
		if err != nil {
			t.Fatal(err)
		}
		about, err := json.Marshal(api.Server{Name: "other", Raft: ports.Addr(t), Version: version, Formats: formats})
		if err != nil {
			t.Fatal(err)
		}
		_, err = pb.NewMachinesClient(dialAs(t, m, nil).grpc).Join(t.Context(),
			&pb.JoinRequest{Role: machine.RoleServer, Id: "other", Token: secret, Request: request, Server: about})
		want := fmt.Sprintf("the rack has format %d, and slipway %s of the new server reads formats %s; install version v1 there", format, version, formats)
		if version == "v0.5.0" {
			want = "the new server runs slipway v0.5.0, and this rack needs 0.6.0 or newer; install version v1 there"
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", version, err, want)
		}
	}
	if servers, err := m.Servers(); err != nil || len(servers) != 1 {
		t.Errorf("the rack has %d servers, %v", len(servers), err)
	}
}
