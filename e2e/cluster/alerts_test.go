package cluster

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/edge/acmetest"
	"slipway/e2e/mailbox"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// mishap causes a trouble of one kind on a rack, and returns what ends it.
type mishap struct {
	kind  api.TroubleKind
	cause func(r *watched) (repair func())
}

// TestEachTroubleIsToldOnce causes each kind of trouble on a real rack. A webhook and a real mail server get one message
// about it, and one when it is over. In between, the leader is killed.
func TestEachTroubleIsToldOnce(t *testing.T) {
	racks := mishaps()
	for _, kind := range api.TroubleKinds() {
		if !slices.ContainsFunc(racks, func(s story) bool {
			return slices.ContainsFunc(s.mishaps, func(m mishap) bool { return m.kind == kind })
		}) {
			t.Errorf("no rack has a trouble of the kind %s", kind)
		}
	}
	need.Long(t)
	for _, s := range racks {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			r := startWatched(t, s)
			var repairs []func()
			var kinds []api.TroubleKind
			for _, m := range s.mishaps {
				repairs, kinds = append(repairs, m.cause(r)), append(kinds, m.kind)
			}
			r.heard(api.MessageTrouble, kinds)
			r.delivered()
			leader := r.leader()
			leader.Kill()
			r.must(leader.Start())
			r.leader()
			time.Sleep(75 * time.Second) // in which the new leader could tell it again, or call it over
			r.heard(api.MessageTrouble, kinds)
			r.heard(api.MessageOver, nil)
			for _, repair := range slices.Backward(repairs) {
				repair()
			}
			r.heard(api.MessageOver, kinds)
			r.heard(api.MessageTrouble, kinds)
			r.mailed(2 * len(kinds))
		})
	}
}

// story is the mishaps of one rack. They are fewer than would become one summary.
type story struct {
	name    string
	nodes   int
	prepare func(*watched, *rig.Config)
	mishaps []mishap
}

// watched is a rack whose messages the test gets.
type watched struct {
	*rack
	t        *testing.T // also before the rack is there
	began    time.Time
	dns      *acmetest.DNS
	ca       *acmetest.Authority
	released string // the directory of the last release, if the story needs it
	uplink   string // the address of the test, for the machines of the rack
	disk     string // of the first node, if it has one of its own
	box      *mailbox.Server

	mu       sync.Mutex
	messages []api.Message
}

func startWatched(t *testing.T, s story) *watched {
	r, cfg := &watched{t: t, began: time.Now()}, rig.Config{Servers: 3, Nodes: s.nodes}
	if s.prepare != nil {
		s.prepare(r, &cfg)
	}
	r.rack = &rack{rig.Start(t, cfg)}
	up, err := r.Uplink()
	r.must(err)
	r.uplink = up.String()
	r.box = mailbox.Start(t, r.uplink, "smtp")
	r.must(os.WriteFile(r.File("mail.pem"), []byte(r.box.Roots), 0o600))
	r.In(r.box.URL(mailbox.Password)+"\n").Must("alerts", "add", "-", "--ca", r.File("mail.pem"))
	r.Must("alerts", "add", r.serve(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		var m api.Message
		if err := json.NewDecoder(request.Body).Decode(&m); err != nil {
			t.Error(err)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.messages = append(r.messages, m)
	})))
	return r
}

// serve serves a handler to the machines of the rack until the test ends, and returns its URL.
func (r *watched) serve(h http.Handler) string {
	l, err := net.Listen("tcp", net.JoinHostPort(r.uplink, "0"))
	r.must(err)
	server := &http.Server{Handler: h}
	go server.Serve(l) // until its Close
	r.T.Cleanup(func() { server.Close() })
	return "http://" + l.Addr().String()
}

// heard waits until the webhook has a message of a type for each of some kinds, and checks that it has no other.
func (r *watched) heard(of api.MessageType, kinds []api.TroubleKind) {
	r.T.Helper()
	var got []api.TroubleKind
	var text strings.Builder
	r.Await(fmt.Sprintf("the messages %q about %v", of, kinds), 2*time.Minute, func() (string, bool) {
		status, _ := r.Slipway("status")
		time.Sleep(2 * time.Second) // a command for each look takes processor time
		r.mu.Lock()
		defer r.mu.Unlock()
		got = nil
		text.Reset()
		for _, m := range r.messages {
			fmt.Fprintf(&text, "%s %s %q\n", m.Type, m.Troubles, slices.Concat([]string{m.Summary}, m.Evidence, m.Next))
			kind, _, _ := strings.Cut(m.Troubles[0], "/")
			if m.Type == of || m.Type == api.MessageWorse {
				got = append(got, api.TroubleKind(kind))
			}
		}
		return text.String() + status, len(got) >= len(kinds)
	})
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(kinds))) {
		r.T.Fatalf("the messages %q are about %v, want %v:\n%s", of, got, kinds, &text)
	}
}

// delivered waits until the rack has recorded that its channels have all messages. A leader that dies between sending
// one and recording that makes the next leader send it again, as docs/guides/alerts.md says.
func (r *watched) delivered() {
	r.Await("empty outboxes", time.Minute, func() (string, bool) {
		out := r.Must("alerts", "--json")
		var list struct{ Channels []api.Channel }
		r.must(json.Unmarshal([]byte(out), &list))
		return out, !slices.ContainsFunc(list.Channels, func(c api.Channel) bool { return c.Waiting > 0 })
	})
}

// mailed checks that the mail server has got some letters, and logs them.
func (r *watched) mailed(n int) {
	r.Await("all mail", 30*time.Second, func() (string, bool) { return r.Must("alerts"), len(r.box.Letters()) >= n })
	for _, l := range r.box.Letters() {
		r.T.Log(l.Body)
	}
	if got := len(r.box.Letters()); got != n {
		r.T.Errorf("%d mails, want %d", got, n)
	}
}
