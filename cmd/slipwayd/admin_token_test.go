package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/server"
)

// TestAdminToken: standard output has only the secret, so it can go straight into slipway login. Each mistake gets an
// error that says what to do.
func TestAdminToken(t *testing.T) {
	dir := t.TempDir()
	s, stop := startOwnServer(t, dir, false)
	adminToken := func(args ...string) (stdout, stderr string, err error) {
		var out, more bytes.Buffer
		err = run(t.Context(), append([]string{"admin-token"}, args...), nil, &out, &more)
		return out.String(), more.String(), err
	}
	refused := func(says string, args ...string) {
		t.Helper()
		if out, _, err := adminToken(args...); err == nil || !strings.Contains(err.Error(), says) || out != "" {
			t.Errorf("%q: %v, want %q", args, err, says)
		}
	}

	for _, c := range []struct {
		args []string
		name string
		life time.Duration
	}{{nil, "root-", 24 * time.Hour}, {[]string{"ann", "--expires", "30m"}, "ann", 30 * time.Minute}} {
		secret, more, err := adminToken(append(c.args, "--dir", dir)...)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(more, "slipway login "+s.GRPCAddr()+" --ca "+dir+"/machine/trust.pem\n") {
			t.Errorf("it does not say how to log in: %s", more)
		}
		checkOwnToken(t, s, strings.TrimSuffix(secret, "\n"), c.name, c.life)
	}
	refused(`token "ann" exists already; choose another name`, "ann", "--dir", dir)
	refused(`must expire`, "--expires", "0", "--dir", dir)
	refused(`has no data of a server`, "--dir", t.TempDir())
	refused(`belongs to a node`, "--dir", joinNode(t, s, dir))

	stop()
	refused("does not run", "--dir", dir)
	if err := os.Remove(filepath.Join(dir, "machine/rack.json")); err != nil {
		t.Fatal(err)
	}
	refused("has not run with this version yet", "--dir", dir)
}

// checkOwnToken logs in with a secret, and checks what the rack knows of its token.
func checkOwnToken(t *testing.T, s *server.Server, secret, name string, life time.Duration) {
	t.Helper()
	rack, err := client.Dial(t.Context(), client.Context{Addr: s.GRPCAddr(), CA: string(s.Trust()), Token: secret})
	if err != nil {
		t.Fatal(err)
	}
	defer rack.Close()
	list, err := rack.Tokens(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range list {
		if strings.HasPrefix(one.Name, name) && one.Role == api.RoleAdmin && one.Expires.Sub(one.Created) == life {
			return
		}
	}
	t.Errorf("no admin token %s for %s: %+v", name, life, list)
}

// joinNode lets a node join, and returns its data directory.
func joinNode(t *testing.T, s *server.Server, rack string) string {
	t.Helper()
	token, err := readToken(filepath.Join(rack, server.JoinAgentTokenFile))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	_, _, err = machine.Join(t.Context(), filepath.Join(dir, "machine"), machine.Joining{Servers: []string{s.GRPCAddr()}, Token: token,
		Request: &pb.JoinRequest{Role: machine.RoleAgent, Id: "n1"}})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
