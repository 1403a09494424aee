package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/keyring"
)

// TestAServerThatLostAFileSaysSo: a server that has lost its keys or its log does not start, not even with --bootstrap,
// which it still has from its first start. It does not replace the lost file, and says what to do. With the file back,
// it starts.
func TestAServerThatLostAFileSaysSo(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	first := start(t, cfg)
	<-first.Ready()
	rack := first.store.View().Rack()
	first.end()
	for _, lost := range []struct{ file, remedy string }{
		{keyring.File, "copy it from another server"},
		{"raft/" + raftstore.LogFile, "restore a backup"},
		{"raft", "restore a backup"},
	} {
		t.Run(lost.file, func(t *testing.T) {
			path, aside := filepath.Join(cfg.Dir, lost.file), filepath.Join(t.TempDir(), "aside")
			if err := os.Rename(path, aside); err != nil {
				t.Fatal(err)
			}
			s, err := New(t.Context(), cfg)
			if err == nil {
				s.close()
				t.Fatal("it started without")
			}
			if api.CodeOf(err) != api.CodeNotFound || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), lost.remedy) {
				t.Errorf("it says: %v", err)
			}
			if _, err := os.Stat(path); !os.IsNotExist(err) {
				t.Errorf("it was replaced: %v", err)
			}
			if err := os.Rename(aside, path); err != nil {
				t.Fatal(err)
			}
		})
	}
	again := start(t, cfg)
	<-again.Ready()
	if now := again.store.View().Rack(); now.ClusterID != rack.ClusterID || !now.Created.Equal(rack.Created) {
		t.Errorf("the rack is %+v, it was %+v", now, rack)
	}
}

// TestTheFirstServerIsReachable: the first server of a rack refuses an address that other servers could not reach,
// before it creates any file. Without gossip it stays alone, and may listen on any address.
func TestTheFirstServerIsReachable(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"--addr":          func(c *Config) { c.GRPCAddr = "0.0.0.0:7420" },
		"--registry-addr": func(c *Config) { c.HTTPAddr = ":7421" },
		"--raft-addr":     func(c *Config) { c.RaftAddr = "[::]:7422" },
		"--gossip-addr":   func(c *Config) { c.GossipAddr = strings.Replace(c.GossipAddr, "127.0.0.1", "localhost", 1) },
		"--addr \"127.0.": func(c *Config) { c.HTTPAddr, c.RaftAddr, c.GossipAddr = "192.0.2.1:1", "192.0.2.1:2", "192.0.2.1:3" },
	} {
		t.Run(name, func(t *testing.T) {
			cfg := serverConfig(t, 1)
			cfg.Bootstrap = true
			change(&cfg)
			s, err := New(t.Context(), cfg)
			if err == nil {
				s.close()
				t.Fatal("it started")
			}
			if api.CodeOf(err) != api.CodeInvalid || !strings.HasPrefix(err.Error(), name) || !strings.Contains(err.Error(), "use --advertise ") {
				t.Errorf("it says: %v", err)
			}
			if made, err := os.ReadDir(cfg.Dir); err != nil || len(made) > 0 {
				t.Errorf("it left %v, %v", made, err)
			}
		})
	}
	alone := serverConfig(t, 1)
	alone.Bootstrap, alone.GossipAddr, alone.GRPCAddr = true, "", "0.0.0.0:0"
	<-start(t, alone).Ready()
}
