package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// TestARackComesBackFromItsBackup: a new machine can continue a rack from its backup. The apps and tokens are there,
// and further servers can join.
func TestARackComesBackFromItsBackup(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	first := start(t, cfg)
	<-first.Ready()
	rack := admin(t, first, []*member{first})
	if _, err := rack.CreateApp(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	if !api.IsRackData(func(path string) bool { _, err := os.Stat(filepath.Join(cfg.Dir, path)); return err == nil }) {
		t.Error("an app that lies beside its data could take it along")
	}
	file := filepath.Join(t.TempDir(), "backup")
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := rack.Backup(t.Context(), f, "correct horse battery staple"); err != nil {
		t.Fatal(err)
	}
	f.Close()
	if b, err := os.ReadFile(file); err != nil || strings.Contains(string(b), "shop") {
		t.Fatalf("the backup can be read: %v", err)
	}
	fresh := serverConfig(t, 2)
	if _, err := Restore(t.Context(), fresh, file, "wrong"); err == nil {
		t.Fatal("a wrong passphrase restores")
	}
	if _, err := Restore(t.Context(), fresh, file, "correct horse battery staple"); err != nil {
		t.Fatal(err)
	}
	first.end()
	second := start(t, fresh)
	<-second.Ready()
	again, err := client.Dial(t.Context(), client.Context{Addr: fresh.GRPCAddr, CA: first.file(t, TrustFile), Token: first.file(t, AdminTokenFile)})
	if err != nil {
		t.Fatal(err)
	}
	defer again.Close()
	if _, err := again.App(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	if _, err := again.CreateApp(t.Context(), "blog"); err != nil {
		t.Fatal(err)
	}
	await.For(t, "record of the one server", time.Minute, func() (string, bool) {
		servers, err := again.Servers(t.Context())
		return fmt.Sprint(servers, err), err == nil && len(servers) == 1 && servers[0].Addr == fresh.GRPCAddr
	})
	third := serverConfig(t, 3)
	third.Join, third.Token = []string{fresh.GRPCAddr}, first.file(t, JoinServerTokenFile)
	joined := start(t, third)
	await.For(t, "app on the server that joins", time.Minute, func() (string, bool) {
		_, ok := joined.store.View().App("blog")
		return "", ok
	})
}

// TestOneSurvivorGoesOn: when two of three servers are lost, Recover makes the third one the only server. It has all
// acknowledged writes. The lost servers cannot take part when they come back.
func TestOneSurvivorGoesOn(t *testing.T) {
	need.Time(t)
	all := startThree(t)
	rack := admin(t, all[0], all)
	if _, err := rack.CreateApp(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	survivor := all[2]
	await.For(t, "app on the survivor", time.Minute, func() (string, bool) {
		_, ok := survivor.store.View().App("shop")
		return "", ok
	})
	for _, m := range all {
		m.end()
	}
	if _, err := Recover(survivor.cfg); err != nil {
		t.Fatal(err)
	}
	back := survivor.cfg
	back.Join = nil
	alone := start(t, back)
	again := admin(t, all[0], []*member{alone})
	if _, err := again.App(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	if _, err := again.CreateApp(t.Context(), "blog"); err != nil {
		t.Fatal(err)
	}
	for _, lost := range all[:2] {
		cfg := lost.cfg
		cfg.Bootstrap, cfg.Join = false, nil
		start(t, cfg)
	}
	if _, err := again.CreateApp(t.Context(), api.AppName("late")); err != nil {
		t.Fatalf("with the lost servers back: %v", err)
	}
	if servers, err := again.Servers(t.Context()); err != nil || len(servers) != 1 {
		t.Errorf("servers %v, %v", servers, err)
	}
}

// TestAServerGetsAnotherAddress: one server after the other starts with other addresses, as with a new --advertise.
func TestAServerGetsAnotherAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		usual, machines := serverConfig(t, 0), 0
		advertise := func(cfg *Config) { // each machine has the same ports
			machines++
			mem.attach(cfg)
			at := func(addr string) string {
				return strings.Replace(addr, "127.0.0.1", fmt.Sprint("127.0.0.", machines), 1)
			}
			cfg.GRPCAddr, cfg.HTTPAddr, cfg.RaftAddr, cfg.GossipAddr = at(usual.GRPCAddr), at(usual.HTTPAddr), at(usual.RaftAddr), at(usual.GossipAddr)
		}
		all := startThreeWith(t, advertise)
		for i, m := range all {
			m.end()
			advertise(&m.cfg)
			all[i] = m.again(t)
			rack := admin(t, all[0], all)
			await.For(t, "three voters, one with its new address", time.Minute, func() (string, bool) {
				servers, err := rack.Servers(t.Context())
				voters, moved := 0, false
				for _, s := range servers {
					if moved = moved || s.Addr == m.cfg.GRPCAddr; s.Voter && s.Status == "alive" {
						voters++
					}
				}
				return fmt.Sprint(servers, err), voters == 3 && moved
			})
			if _, err := rack.CreateApp(t.Context(), api.AppName(fmt.Sprint("app", i))); err != nil {
				t.Fatal(err)
			}
		}
	})
}
