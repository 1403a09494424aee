package main

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/machine"
	"slipway/cmd/slipway/shell"
	"slipway/raftstore/state"
	"slipway/server/auth"
)

// newAuthority returns a CA that the control service can add. Its key cannot be used.
func (r *testRack) newAuthority() (state.Authority, error) {
	ca, err := auth.NewCA("test", time.Now())
	if err != nil {
		return state.Authority{}, err
	}
	return record(ca), nil
}

func record(ca *auth.CA) state.Authority {
	return state.Authority{Fingerprint: ca.Fingerprint(), Cert: ca.PEM(), Key: []byte("sealed"), Created: time.Now()}
}

// rotating runs the command with a configuration, and returns its exit code and all that it printed.
func rotating(t *testing.T, conf string, args ...string) (int, string) {
	t.Helper()
	var out bytes.Buffer
	code := run(t.Context(), args, strings.NewReader(""), &out, &out, []string{"SLIPWAY_CONFIG=" + conf})
	return code, out.String()
}

// remembered writes a configuration that contains the rack, and returns its path.
func remembered(t *testing.T, r *testRack) (conf string) {
	t.Helper()
	conf = filepath.Join(t.TempDir(), "config.json")
	s := shell.New(nil, nil, nil, []string{"SLIPWAY_CONFIG=" + conf})
	err := s.SaveConfig(shell.Config{Current: "test", Racks: map[string]client.Context{"test": {Addr: r.addr, CA: string(r.ca.PEM()), Token: r.tokens["admin"]}}})
	if err != nil {
		t.Fatal(err)
	}
	return conf
}

// TestRotateAuthority runs the commands of an administrator who replaces the CA while a node is away.
func TestRotateAuthority(t *testing.T) {
	r := startRack(t)
	first := record(r.ca)
	first.Active = true
	if res, err := r.store.Propose(t.Context(), state.Entry{At: time.Now(), Actor: "rack", Command: state.PutAuthority{Authority: first}}); err != nil || res.Err != nil {
		t.Fatal(err, res.Err)
	}
	conf := remembered(t, r)
	for _, c := range []struct {
		args string
		code int
		says []string
	}{
		{"rack ca", 0, []string{"AUTHORITY     STAGE    SINCE", first.Fingerprint[:12] + "  signing"}},
		{"rack ca rotate --force", 3, []string{"not waiting for any machine"}},
		{"rack ca rotate", 0, []string{"Adding a new rack CA... OK", "  added", "node/n1  node1  waited for  has not reported yet which CAs it trusts"}},
		{"rack ca rotate", 3, []string{"is being replaced already; see: slipway rack ca"}},
		{"rack ca rotate --force", 0, []string{"left behind, has to join again: node/n1 (node1): has not reported yet which CAs it trusts", "Continuing without node/n1... OK"}},
		{"rack ca --json", 0, []string{`"machine": "node/n1"`, `"waited": false`}},
	} {
		code, out := rotating(t, conf, strings.Fields(c.args)...)
		if code != c.code {
			t.Errorf("%s: exit code %d, want %d:\n%s", c.args, code, c.code, out)
		}
		for _, want := range c.says {
			if !strings.Contains(out, want) {
				t.Errorf("%s: does not say %q:\n%s", c.args, want, out)
			}
		}
	}
	// --wait also follows a replacement that an earlier command has begun.
	said := &whenItWaits{do: func() {
		// The rack lets the new CA sign at any moment, but only once.
		if r.removeIdleAuthority(t) != nil {
			if err := r.removeIdleAuthority(t); err != nil {
				t.Error(err)
			}
		}
	}}
	if code := run(t.Context(), []string{"rack", "ca", "rotate", "--wait"}, strings.NewReader(""), said, said, []string{"SLIPWAY_CONFIG=" + conf}); code != 0 || strings.Contains(said.String(), "Adding") {
		t.Errorf("exit code %d:\n%s", code, said)
	}
}

// removeIdleAuthority removes the CA that does not sign, which ends a replacement.
func (r *testRack) removeIdleAuthority(t *testing.T) *api.Error {
	t.Helper()
	for a := range r.store.View().Authorities() {
		if !a.Active {
			res, err := r.store.Propose(t.Context(), state.Entry{At: time.Now(), Actor: "rack", Command: state.RemoveAuthority{Fingerprint: a.Fingerprint}})
			if err != nil {
				t.Error(err)
			}
			return res.Err
		}
	}
	return nil
}

// whenItWaits keeps what a command prints, and does something once when it says that it waits.
type whenItWaits struct {
	bytes.Buffer
	do func()
}

func (w *whenItWaits) Write(b []byte) (int, error) {
	if w.do != nil && bytes.Contains(b, []byte("waiting")) {
		w.do()
		w.do = nil
	}
	return w.Buffer.Write(b)
}

// TestContextFollowsAuthority: the CLI remembers the CAs that the servers list: first the old and the new one,
// then only the new one. If no known CA has signed a new one, it is refused, and nothing changes.
func TestContextFollowsAuthority(t *testing.T) {
	r := startRack(t)
	conf := remembered(t, r)
	next, err := auth.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cross, err := r.ca.CrossSign(next)
	if err != nil {
		t.Fatal(err)
	}
	stranger, err := auth.NewCA("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		signer *auth.CA
		lists  [][]byte // certificates that the server sends after its own
		code   int
		trusts []*auth.CA
	}{
		{"added", r.ca, [][]byte{next.PEM()}, 0, []*auth.CA{r.ca, next}},
		{"a stranger", stranger, [][]byte{cross}, 6, []*auth.CA{r.ca, next}},
		{"removed", next, [][]byte{cross}, 0, []*auth.CA{next}},
		{"removed, again", next, [][]byte{cross}, 0, []*auth.CA{next}},
		{"the old one, from its grave", r.ca, [][]byte{cross}, 6, []*auth.CA{next}},
	} {
		key, request, err := machine.NewRequest()
		if err != nil {
			t.Fatal(err)
		}
		chain, err := c.signer.Machine(time.Now(), time.Hour, machine.Name{Cluster: "c1", Role: machine.RoleServer, ID: "s1"}, nil, request)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.self.Replace(key, append(chain, bytes.Join(c.lists, nil)...), c.signer.PEM()); err != nil {
			t.Fatal(err)
		}
		if code, out := rotating(t, conf, "apps"); code != c.code {
			t.Fatalf("%s: exit code %d, want %d: %s", c.name, code, c.code, out)
		}
		s := shell.New(nil, nil, nil, []string{"SLIPWAY_CONFIG=" + conf})
		now, err := s.LoadConfig()
		if err != nil {
			t.Fatal(err)
		}
		missing := slices.ContainsFunc(c.trusts, func(ca *auth.CA) bool { return !strings.Contains(now.Racks["test"].CA, string(ca.PEM())) })
		if n := strings.Count(now.Racks["test"].CA, "BEGIN"); missing || n != len(c.trusts) {
			t.Fatalf("%s: remembers %d authorities, want %d", c.name, n, len(c.trusts))
		}
	}
}
