package logdrains

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"slipway/api"
	"slipway/api/endpoint"
	"slipway/internal/isolation"
)

func TestTheDrainOfAManifestDoesNotCallAClosedService(t *testing.T) {
	file := filepath.Join(t.TempDir(), "isolation")
	doc, _ := json.Marshal(isolation.Table{Network: netip.MustParsePrefix("10.88.0.0/16"), SubnetBits: 24, Policy: isolation.Policy{Closed: true},
		Processes: map[api.ServiceKey][]netip.Addr{{App: "bank", Service: "logs"}: {netip.MustParseAddr("10.88.1.2")}}})
	if err := os.WriteFile(file, doc, 0o600); err != nil {
		t.Fatal(err)
	}
	d := &Drains{Gate: isolation.NewGate(file)}
	for app, allowed := range map[api.AppName]bool{"bank": true, "blog": false} {
		tcp, udp := &stream{}, &packets{}
		d.confine(tcp, app)
		d.confine(udp, app)
		for _, s := range []sender{tcp.sender, udp.sender} {
			if err := s.check(&endpoint.Endpoint{Guarded: true}, "tcp", "10.88.1.2:514"); (err == nil) != allowed {
				t.Errorf("%s: %v", app, err)
			}
			if err := s.check(&endpoint.Endpoint{}, "tcp", "10.88.1.2:514"); err != nil {
				t.Errorf("the drain of an admin: %v", err)
			}
		}
	}
}
