package server

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/await"
)

// askAdminToken asks a server for an admin token, with the certificate of a machine.
func askAdminToken(t *testing.T, m *member, id *machine.Identity, name string) (secret string, err error) {
	t.Helper()
	conn, err := client.NewConn([]string{m.cfg.GRPCAddr}, grpc.WithNoProxy(), grpc.WithContextDialer(m.cfg.dial),
		grpc.WithTransportCredentials(credentials.NewTLS(id.Client(machine.RoleServer))))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	reply, err := pb.NewMachinesClient(conn).CreateAdminToken(pb.WithReason(t.Context(), "all lost"),
		&pb.AdminTokenRequest{Name: name, ExpiresSeconds: 3600})
	return reply.GetSecret(), pb.FromError(err)
}

// TestRootOnAServerGetsAnAdminToken from every server, and the audit log says from which. Nodes and people get none,
// from no server. Without a leader, the error says what to do.
func TestRootOnAServerGetsAnAdminToken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		all := startThreeWith(t, mem.attach)
		node, _, err := machine.Join(t.Context(), t.TempDir(), machine.Joining{
			Servers: []string{all[0].cfg.GRPCAddr}, Token: all[0].file(t, JoinAgentTokenFile), Dial: mem.Dial,
			Request: &pb.JoinRequest{Role: machine.RoleAgent, Id: "n1"},
		})
		if err != nil {
			t.Fatal(err)
		}
		before := len(tokens(t, all[0]))
		for i, m := range all {
			if _, err := askAdminToken(t, m, node, "node"); api.CodeOf(err) != api.CodeDenied {
				t.Errorf("a node, from server %d: %v", i, err)
			}
			_, err := pb.NewMachinesClient(dialAs(t, m, nil).grpc).CreateAdminToken(t.Context(),
				&pb.AdminTokenRequest{Name: "nobody", ExpiresSeconds: 3600})
			if api.CodeOf(pb.FromError(err)) != api.CodeDenied {
				t.Errorf("without a certificate, from server %d: %v", i, err)
			}
		}
		if after := len(tokens(t, all[0])); after != before {
			t.Errorf("%d tokens, %d before anybody was refused", after, before)
		}

		for _, m := range all {
			own, err := machine.Open(filepath.Join(m.cfg.Dir, machineDir))
			if err != nil {
				t.Fatal(err)
			}
			name := "root-" + m.cfg.Version
			secret, err := askAdminToken(t, m, own, name)
			if err != nil {
				t.Fatalf("from %s: %v", name, err)
			}
			checkAdminToken(t, m, name, secret)
		}

		all[1].end()
		all[2].end()
		await.For(t, "end of the leadership", time.Minute, func() (string, bool) { return "", all[0].leaderID() == "" })
		own, err := machine.Open(filepath.Join(all[0].cfg.Dir, machineDir))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := askAdminToken(t, all[0], own, "late"); err == nil || !strings.Contains(err.Error(), "the rack has no leader") ||
			!strings.Contains(err.Error(), "systemctl status slipway-server") {
			t.Errorf("without a leader: %v", err)
		}
	})
}

func tokens(t *testing.T, m *member) []api.Token {
	t.Helper()
	list, err := admin(t, m, []*member{m}).Tokens(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// checkAdminToken logs in with a token that a server created, and looks for it in the list and in the audit log.
func checkAdminToken(t *testing.T, m *member, name, secret string) {
	t.Helper()
	rack, err := client.Dial(t.Context(), client.Context{Addr: m.cfg.GRPCAddr, CA: m.file(t, TrustFile), Token: secret, Dial: m.cfg.dial})
	if err != nil {
		t.Fatal(err)
	}
	defer rack.Close()
	list, err := rack.Tokens(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, one := range list {
		if life := one.Expires.Sub(one.Created); one.Name == name {
			found = one.Role == api.RoleAdmin && life == time.Hour
		}
	}
	if !found {
		t.Errorf("%s is no admin for an hour: %+v", name, list)
	}
	recorded := false
	err = rack.Events(t.Context(), client.EventQuery{Past: true, Last: 100}, func(e api.Event) error {
		if e.Type == "token.created" && e.Object == name {
			recorded = strings.HasPrefix(e.Actor, "root on ") && strings.Contains(e.Actor, m.identity.Name().ID) && e.Reason == "all lost"
		}
		return nil
	})
	if err != nil || !recorded {
		t.Errorf("the audit log does not say which server created %s: %v", name, err)
	}
}
