package network

import (
	"errors"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"slipway/e2e/need"
)

// TestNobodyWaitsForAProcessThatHasGone: a connection to the address of a removed process fails soon, from each place
// that had a connection to it before.
func TestNobodyWaitsForAProcessThatHasGone(t *testing.T) {
	need.Time(t)
	for _, mode := range modes {
		t.Run(mode.name, func(t *testing.T) {
			t.Parallel()
			hosts, _ := rack(t, 2, mode.first)
			one, two := hosts[0], hosts[1]
			gone := two.process("pgone")
			clients := map[string]string{
				"a process of the node": two.process("pnear").NetNS, "a process of another node": one.process("pfar").NetNS,
				"the node": two.ns, "another node": one.ns,
			}
			for who, ns := range clients {
				if err := echo(t, ns, gone.Addr.String(), 10); err != nil {
					t.Fatalf("%s: %v", who, err)
				}
			}
			two.do(func() error { return two.Remove(t.Context(), "pgone") })
			for who, ns := range clients {
				began := time.Now()
				err := inNamespace(t, ns, func() error {
					_, err := net.DialTimeout("tcp4", gone.Addr.String()+":80", 5*waitMax)
					return err
				})
				if !errors.Is(err, unix.EHOSTUNREACH) {
					t.Errorf("%s: %v", who, err)
				}
				t.Logf("%s was told after %s", who, time.Since(began).Round(time.Millisecond))
			}
		})
	}
}
