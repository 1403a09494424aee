package commands

import (
	"net"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// TestLinksLeadToAServerThatAnswers: the address of the login, for as long as something listens there.
func TestLinksLeadToAServerThatAnswers(t *testing.T) {
	first, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr, known := first.Addr().String(), []string{"192.0.2.2:7420", "192.0.2.3:7420"}
	servers := []api.Server{
		{Addr: "192.0.2.2:7420", Registry: "192.0.2.2:7421", Status: "silent"},
		{Addr: "192.0.2.3:7420", Registry: "192.0.2.3:8421", Status: "alive"},
	}
	for _, want := range []string{"127.0.0.1:7421", "192.0.2.3:8421"} {
		for _, login := range []client.Context{{Addr: addr, Others: known}, {Addr: addr, Servers: known}} {
			if got, err := httpsAddress(answering(t.Context(), login, servers), servers); got != want {
				t.Errorf("the link of %+v leads to %s, want %s: %v", login, got, want, err)
			}
		}
		first.Close()
	}
}
