package bubble

import (
	"context"
	"io"
	"path/filepath"
	"testing"
	"time"

	"slipway/api/client"
	"slipway/server"
)

// TestACommandOutlivesAnOldCertificate: the node's session ends when the certificate that began it expires. Commands,
// and so backups and restores, continue only if the node has renewed its certificate.
func TestACommandOutlivesAnOldCertificate(t *testing.T) {
	for _, renewed := range []bool{true, false} {
		file := filepath.Join(t.TempDir(), "held")
		inBubbleWith(t, func(r *rack) {
			r.configure = func(cfg *server.Config) { cfg.CertificateLife = 10 * time.Minute }
		}, func(r *rack) {
			m := newMachine(r, "n1")
			m.startAgent()
			defer m.shutDown()
			succeeded(r, r.deploy("shop", manifest(1, "")))
			time.Sleep(8 * time.Minute) // virtual time
			if renewed {
				r.must(nil, m.renew())
			}
			began := time.Now()
			ctx, cancel := context.WithTimeout(r.ctx, 5*time.Minute)
			defer cancel()
			_, err := r.Exec(ctx, "shop", client.Exec{Service: "web", Command: []string{"hold", file}},
				client.Streams{Out: io.Discard, Err: io.Discard})
			if took := time.Since(began); took < time.Minute || renewed != (took > 4*time.Minute) {
				r.t.Errorf("renewed: %t; the command ended after %s: %v", renewed, took, err)
			}
		})
	}
}
