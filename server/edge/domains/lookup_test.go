package domains

import (
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// TestErrorsNameTheChosenServer: the server of the machine was never asked.
func TestErrorsNameTheChosenServer(t *testing.T) {
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	go dns.ActivateAndServe(nil, c, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeServerFailure))
	}))
	at := c.LocalAddr().String()
	if _, err := Addresses(t.Context(), NewResolver(at), "shop.test"); err == nil || !strings.Contains(err.Error(), " on "+at+": ") {
		t.Error(err)
	}
}
