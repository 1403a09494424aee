package web

import (
	"encoding/binary"
	"net/netip"
	"testing"
	"time"
)

func TestLimiter(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	l := newLimiter(100*time.Millisecond, 3)
	take := func(client string, want time.Duration) {
		t.Helper()
		if got := l.take(client, now); got != want {
			t.Errorf("%s waits %s, want %s", client, got, want)
		}
	}
	for range 3 {
		take("192.0.2.1", 0)
		take("2001:db8:0:1::1", 0)
	}
	take("192.0.2.1", 100*time.Millisecond)
	take("::ffff:192.0.2.1", 100*time.Millisecond) // the same client
	take("2001:db8:0:1::2", 100*time.Millisecond)  // the same network
	take("2001:db8:0:2::1", 0)                     // another one
	take("192.0.2.2", 0)
	now = now.Add(150 * time.Millisecond)
	take("192.0.2.1", 0)
	take("192.0.2.1", 50*time.Millisecond)
	now = now.Add(time.Hour) // unused time does not add up
	for range 3 {
		take("192.0.2.1", 0)
	}
	take("192.0.2.1", 100*time.Millisecond)
}

// TestMemoryIsBounded: a flood from many addresses does not make the limiter grow.
func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	l := newLimiter(time.Hour, 1)
	for i := range uint32(clientsMax * 5 / 4) {
		var a [4]byte
		binary.BigEndian.PutUint32(a[:], i)
		if l.take(netip.AddrFrom4(a).String(), now) != 0 {
			t.Fatal("a new client waits")
		}
	}
	if len(l.full) > clientsMax {
		t.Errorf("%d clients are remembered, the limit is %d", len(l.full), clientsMax)
	}
}
