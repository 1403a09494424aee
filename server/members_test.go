package server

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/internal/space"
)

// awaitServers waits until the list of servers passes a test.
func awaitServers(t *testing.T, rack *client.Client, what string, ok func([]api.Server) bool) {
	t.Helper()
	await.For(t, what, time.Minute, func() (string, bool) {
		servers, err := rack.Servers(t.Context())
		return fmt.Sprintf("%+v, %v", servers, err), err == nil && ok(servers)
	})
}

func complete(s api.Server) bool { return s.Lacks != nil && *s.Lacks == api.FileCounts{} }

func TestTheWrongServerIsNotRemoved(t *testing.T) {
	need.Time(t)
	all := startThree(t)
	rack := admin(t, all[0], all)
	dead, living := all[2].identity.Name().ID, all[1].identity.Name().ID
	all[2].end()
	if err := rack.RemoveServer(t.Context(), living); err == nil || !strings.Contains(err.Error(), "lose their majority") {
		t.Fatalf("removing a living server right after another has died: %v", err)
	}
	awaitServers(t, rack, "a silent server", func(servers []api.Server) bool {
		return slices.ContainsFunc(servers, func(s api.Server) bool { return s.Status == "silent" && s.Lacks == nil })
	})
	if err := rack.RemoveServer(t.Context(), living); err == nil || !strings.Contains(err.Error(), "lose their majority") {
		t.Fatalf("removing a living server: %v", err)
	}
	if err := rack.RemoveServer(t.Context(), dead); err != nil {
		t.Fatal(err)
	}
	if _, err := rack.CreateApp(t.Context(), "after"); err != nil {
		t.Fatal(err)
	}
}

// The new server cannot store the files of the vault at first, as if its link were slow.
func TestTheOnlyServerIsReplacedWithItsFiles(t *testing.T) {
	need.Time(t)
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	old := start(t, cfg)
	<-old.Ready()
	const name = "test/backup"
	if _, err := old.vault.Put(t.Context(), name, strings.NewReader("rows")); err != nil {
		t.Fatal(err)
	}
	cfg = serverConfig(t, 2)
	cfg.Join, cfg.Token = []string{old.cfg.GRPCAddr}, old.file(t, JoinServerTokenFile)
	var roomy atomic.Bool
	cfg.MeasureDisk = func(string) (space.Disk, error) {
		if roomy.Load() {
			return space.Disk{Size: 100 * api.GiB, Free: 90 * api.GiB}, nil
		}
		return space.Disk{Size: 100 * api.GiB}, nil
	}
	successor := start(t, cfg)
	rack, id := admin(t, old, []*member{old, successor}), old.identity.Name().ID
	awaitServers(t, rack, "a voter without the backup", func(servers []api.Server) bool {
		return slices.ContainsFunc(servers, func(s api.Server) bool { return s.Voter && s.Lacks != nil && s.Lacks.Backups == 1 })
	})
	if err := rack.RemoveServer(t.Context(), id); err == nil || !strings.Contains(err.Error(), "has 1 backup file") {
		t.Fatalf("removing the server with the only copy: %v", err)
	}
	roomy.Store(true)
	if _, err := successor.vault.FetchAll(t.Context()); err != nil { // or it would try again after a minute
		t.Fatal(err)
	}
	awaitServers(t, rack, "complete servers", func(servers []api.Server) bool { return complete(servers[0]) && complete(servers[1]) })
	if err := rack.RemoveServer(t.Context(), id); err != nil {
		t.Fatalf("removing the leader: %v", err)
	}
	old.end()
	if _, recorded := successor.store.View().Server(id); recorded {
		t.Error("the removed server is still on record")
	}
	file, err := successor.vault.Get(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if content, err := io.ReadAll(file); err != nil || string(content) != "rows" {
		t.Errorf("the backup has %q, %v", content, err)
	}
}
