package main

import (
	"context"
	"net"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

func TestADialSucceedsSoonAfterACut(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		healed := time.Now().Add(7100 * time.Millisecond)
		_, err := dialOften(t.Context(), func(ctx context.Context) (net.Conn, error) {
			if time.Now().Before(healed) {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			conn, _ := net.Pipe()
			return conn, nil
		})
		if late := time.Since(healed); err != nil || late > time.Second {
			t.Errorf("%s after the cut: %v", late, err)
		}
	})
}
