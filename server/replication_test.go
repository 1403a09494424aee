package server

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/raftstore/boltlog"
)

// TestAServerThatOnlyGossipsIsNotAlive: the log does not reach it, so it would be no help if another server failed.
func TestAServerThatOnlyGossipsIsNotAlive(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		var cut atomic.Value
		all := startThreeWith(t, func(cfg *Config) {
			mem.attach(cfg)
			cfg.dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if cut.Load() == addr {
					return nil, syscall.EHOSTUNREACH
				}
				return mem.Dial(ctx, addr)
			}
		})
		for _, addr := range []string{all[2].cfg.RaftAddr, ""} {
			cut.Store(addr)
			mem.Disconnect()
			await.For(t, "true statuses", time.Minute, func() (string, bool) {
				servers, err := all[awaitLeader(t, all)].Servers()
				wrong := func(s api.Server) bool { return (s.Status == "alive") == (s.Raft == addr) }
				return fmt.Sprint(servers, err), err == nil && !slices.ContainsFunc(servers, wrong)
			})
		}
	})
}

// freezingDisk finishes no sync while it is locked.
type freezingDisk struct {
	boltlog.OSDisk
	sync.RWMutex
}

func (d *freezingDisk) Open(path string) (boltlog.File, error) {
	f, err := d.OSDisk.Open(path)
	return freezingFile{f, d}, err
}

type freezingFile struct {
	boltlog.File
	disk *freezingDisk
}

func (f freezingFile) Sync() error {
	f.disk.RLock()
	defer f.disk.RUnlock()
	return f.File.Sync()
}

// TestAWriteOutlastsALeaderWhoseDiskFreezes: whichever single server a client knows, its write reaches the next leader
// before the old one ends. Applied twice, it would fail. Virtual time would stand still while Raft waits for a mutex.
func TestAWriteOutlastsALeaderWhoseDiskFreezes(t *testing.T) {
	need.Time(t)
	all := startThreeWith(t, func(cfg *Config) { cfg.logDisk = &freezingDisk{} })
	disk := all[awaitLeader(t, all)].cfg.logDisk.(*freezingDisk)
	disk.Lock()
	defer disk.Unlock()
	ctx, cancel := context.WithTimeout(t.Context(), 55*time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for i, m := range all {
		rack := admin(t, all[0], []*member{m})
		wg.Go(func() {
			if _, err := rack.CreateApp(ctx, api.AppName(fmt.Sprint("app", i))); err != nil {
				t.Errorf("through server %d: %v", i, err)
			}
		})
	}
	wg.Wait()
	if apps, err := admin(t, all[0], all).Apps(ctx); err != nil || len(apps) != len(all) {
		t.Errorf("%d apps, %v", len(apps), err)
	}
}
