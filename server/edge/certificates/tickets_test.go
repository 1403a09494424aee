package certificates

import (
	"context"
	"encoding/pem"
	"log/slog"
	"testing"
	"time"

	"slipway/e2e/virtual"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state/statetest"
	"slipway/server/secrets"
)

// TestRotation: the keys change once a day, also when the leader changes. Every router knows a key a day before the
// first ticket is encrypted with it, and a day longer than the last one.
func TestRotation(t *testing.T) {
	k, err := keyring.Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	virtual.Test(t, func(t *testing.T) {
		s, secrets := statetest.NewWith(t, statetest.Options{Clock: time.Now}), secrets.New(k)
		cfg := TicketConfig{Store: s, Secrets: secrets, Now: time.Now, Log: slog.New(slog.DiscardHandler)}
		lead := func(d time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			if err := RotateTickets(ctx, cfg); err != nil {
				t.Fatal(err)
			}
		}
		var days [][]string
		before := s.View().Index()
		for range 4 {
			lead(5 * time.Hour)
			stored, ok := s.View().TicketKeys()
			if !ok {
				t.Fatal("no keys")
			}
			text, err := secrets.TicketKeys(stored)
			if err != nil {
				t.Fatal(err)
			}
			var keys []string
			for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
				keys = append(keys, string(block.Bytes))
			}
			days = append(days, keys)
			lead(19 * time.Hour)
		}
		for i := 1; i < len(days); i++ {
			old, now := days[i-1], days[i]
			if now[0] != old[1] || now[2] != old[0] || now[1] == old[0] || now[1] == old[1] {
				t.Errorf("day %d: the keys are not the next one, a new one and the last one", i)
			}
		}
		if n := int(s.View().Index() - before); n != len(days)+1 && n != len(days) {
			t.Errorf("%d changes in %d days", n, len(days))
		}
	})
}
