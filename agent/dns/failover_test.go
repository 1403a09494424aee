package dns

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"slipway/e2e/await"
)

// TestNamesAreLedToWhoKnowsThem: DNS queries go to the secondary server while it answers and has the newest names, and
// otherwise to the agent.
func TestNamesAreLedToWhoKnowsThem(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "run")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	leads := make(chan uint16, 1)
	d := &Failover{
		File: filepath.Join(dir, "names.json"), Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
		Zone: Zone{Gateway: netip.MustParseAddr("127.0.0.1"), Domain: "test.local"},
		Redirect: func(_ context.Context, port uint16) error {
			select { // keep the newest
			case <-leads:
			default:
			}
			leads <- port
			return nil
		},
	}
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	running.Go(func() { d.Run(ctx) })
	led := func(what string, toSecondary bool) {
		t.Helper()
		await.For(t, what, time.Minute, func() (string, bool) {
			port := <-leads
			return "questions led elsewhere", (port != 0) == toSecondary
		})
	}
	led("no secondary", false)
	d.Set(map[string][]netip.AddrPort{"web.shop": nil})
	serving, dismiss := context.WithCancel(ctx)
	var deputies sync.WaitGroup
	deputies.Go(func() { NewSecondary(d.File, d.Log).Run(serving) })
	led("a secondary that answers", true)
	var to *link
	for i := range 300 { // more than one connection may carry
		var err error
		if to, err = d.check(ctx, to); err != nil {
			t.Fatalf("question %d: %v", i, err)
		}
	}
	to.close()
	if err := os.Rename(dir, dir+"-lost"); err != nil {
		t.Fatal(err)
	}
	d.Set(map[string][]netip.AddrPort{"db.shop": nil})
	led("a secondary that cannot be told the newest names", false)
	if err := os.Rename(dir+"-lost", dir); err != nil {
		t.Fatal(err)
	}
	led("a secondary that knows them again", true)
	dismiss()
	deputies.Wait()
	led("a secondary that has ended", false)
}
