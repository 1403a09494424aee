package dispatch

import (
	"context"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// viewed is a store that does not change.
type viewed struct {
	Store
	view *state.View
}

func (v viewed) View() *state.View { return v.view }

// TestNodesGetCertificatesOfWhatTheyServe: a node gets certificates only for hosts in the route table. If it names no
// host, it gets one for the rack's domain.
func TestNodesGetCertificatesOfWhatTheyServe(t *testing.T) {
	st := statetest.New(t)
	st.Must(
		state.CreateApp{App: api.App{Name: "shop"}},
		state.SetRoutes{App: "shop", Routes: []api.Route{{Key: api.ServiceKey{App: "shop", Service: "web"}, Hosts: []string{"shop.rack.test"}}}},
	)
	s := New(Config{
		Store:     viewed{view: st.View()},
		Authorize: func(context.Context, api.NodeID) error { return nil },
		Issue:     func(hosts ...string) ([]byte, error) { return []byte(strings.Join(hosts, " ")), nil },
	})
	for asked, want := range map[string]string{"": "rack.test", "shop.rack.test": "shop.rack.test", "bank.test": ""} {
		reply, err := s.IssueCertificate(t.Context(), &pb.IssueCertificateRequest{Host: strings.Fields(asked)})
		if string(reply.GetPem()) != want || (err == nil) != (want != "") {
			t.Errorf("asked for %q, the certificate is of %q, %v", asked, reply.GetPem(), err)
		}
	}
}

// TestNodesGetTheCertificatesOfTheState: the chain with its key, from the leader only.
func TestNodesGetTheCertificatesOfTheState(t *testing.T) {
	st := statetest.New(t)
	st.Must(
		state.PutCertificate{Certificate: state.Certificate{
			ID: "shop.test", Hosts: []string{"shop.test"}, Chain: "chain", Sealed: []byte("key"),
		}},
		state.FailCertificate{Host: "waits.test", Problem: "its DNS leads elsewhere"},
	)
	var refusal error
	s := New(Config{
		Store: viewed{view: st.View()}, Secrets: plain{}, Leader: func() string { return "" },
		Authorize: func(context.Context, api.NodeID) error { return refusal },
	})
	get := func(id string) string {
		reply, err := s.GetCertificate(t.Context(), &pb.GetCertificateRequest{Id: id})
		if err != nil {
			return string(api.CodeOf(pb.FromError(err)))
		}
		return string(reply.Pem)
	}
	if got := get("shop.test"); got != string(api.CodeUnavailable) {
		t.Errorf("a server that does not lead answers %q", got)
	}
	s.docs = &sharedDocs{} // it leads
	const none = string(api.CodeNotFound)
	for id, want := range map[string]string{"shop.test": "chain\nkey", "waits.test": none, "bank.test": none} {
		if got := get(id); got != want {
			t.Errorf("%s: %q, want %q", id, got, want)
		}
	}
	refusal = api.Errorf(api.CodeDenied, "this is no node")
	if got := get("shop.test"); got != string(api.CodeDenied) {
		t.Errorf("others than nodes get %q", got)
	}
}
