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
	login := client.Context{Addr: first.Addr().String(), Servers: []string{"192.0.2.2:7420", "192.0.2.3:7420"}}
	servers := []api.Server{
		{Addr: "192.0.2.2:7420", Registry: "192.0.2.2:7421", Status: "silent"},
		{Addr: "192.0.2.3:7420", Registry: "192.0.2.3:8421", Status: "alive"},
	}
	for _, want := range []string{"127.0.0.1:7421", "192.0.2.3:8421"} {
		if got, err := httpsAddress(answering(t.Context(), login, servers), servers); got != want {
			t.Errorf("the link leads to %s, want %s: %v", got, want, err)
		}
		first.Close()
	}
}
