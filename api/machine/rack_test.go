package machine

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

// TestFirstRegistry: a pull does not wait for a server without power.
func TestFirstRegistry(t *testing.T) {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		switch addr {
		case "off":
			<-ctx.Done()
			return nil, ctx.Err()
		case "stopped":
			return nil, errors.New("connection refused")
		}
		conn, _ := net.Pipe()
		return conn, nil
	}
	for list, want := range map[string]time.Duration{"on off": 0, "stopped on": 0, "off stopped off on": 2 * headStart, "stopped": -1, "": -1} {
		virtual.Test(t, func(t *testing.T) {
			var servers []Address
			for _, addr := range strings.Fields(list) {
				servers = append(servers, Address{Registry: addr})
			}
			began := time.Now()
			_, err := firstRegistry(t.Context(), servers, dial)
			if took := time.Since(began); (err != nil) != (want < 0) || err == nil && took != want {
				t.Errorf("%q: after %s: %v", list, took, err)
			}
		})
	}
}
