package network

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/vishvananda/netlink"

	"slipway/e2e/await"
	"slipway/e2e/need"
)

// countNft puts a program in front of nft that counts how often it runs, and then runs a line of shell.
func countNft(t *testing.T, line string) (runs func() int) {
	t.Helper()
	nft := need.Path(t, "nft")
	dir := t.TempDir()
	list := filepath.Join(dir, "runs")
	script := fmt.Sprintf("#!/bin/sh\necho >>%s\n%s\nexec %s \"$@\"\n", list, line, nft)
	if err := os.WriteFile(filepath.Join(dir, "nft"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return func() int {
		b, err := os.ReadFile(list)
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Count(b, []byte("\n"))
	}
}

// TestRepairsStartFewPrograms checks that Run starts nft when somebody has changed the rules, but not for each process
// that starts or ends, nor for each route.
func TestRepairsStartFewPrograms(t *testing.T) {
	need.Time(t)
	runs := countNft(t, "")
	n := open(t, "routes"+t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		if err := n.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	lo, err := netlink.LinkByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	route := &netlink.Route{LinkIndex: lo.Attrs().Index, Dst: ipNet(n.Gateway().Next(), 32), Table: 4711}
	first := runs()
	await.For(t, "first look", time.Minute, func() (string, bool) { return fmt.Sprint(runs()), runs() > first })
	for range 3 {
		if _, err := n.Add(t.Context(), "p1"); err != nil {
			t.Fatal(err)
		}
		if err := netlink.RouteAdd(route); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * repairSoon) // a look would follow by then
		if err := errors.Join(n.Remove(t.Context(), "p1"), netlink.RouteDel(route)); err != nil {
			t.Fatal(err)
		}
	}
	if now := runs(); now != first+1 {
		t.Errorf("nft ran %d times for three processes and routes", now-first-1)
	}
	if err := n.dropRules(t.Context()); err != nil {
		t.Fatal(err)
	}
	await.For(t, "repair of the rules", time.Minute, func() (string, bool) {
		text, err := nft(t.Context(), "", "list", "table", "ip", n.table)
		return fmt.Sprint(text, err), err == nil
	})
}

// TestProcessesStartWhileRulesAreChecked holds nft back, as a machine with many rules does.
func TestProcessesStartWhileRulesAreChecked(t *testing.T) {
	hold := filepath.Join(t.TempDir(), "hold")
	runs := countNft(t, "while [ -e "+hold+" ]; do sleep 0.05; done")
	n := openAndClose(t)
	n.repair(t.Context()) // which remembers the rules
	_, err := nft(t.Context(), "table ip other\ndelete table ip other\n", "-f", "-")
	if err := errors.Join(err, os.WriteFile(hold, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	before := runs()
	var repair sync.WaitGroup
	repair.Go(func() { n.repair(t.Context()) })
	defer repair.Wait()
	defer os.Remove(hold)
	await.For(t, "check", time.Minute, func() (string, bool) { return fmt.Sprint(runs()), runs() > before })
	rescue := time.AfterFunc(time.Minute, func() { os.Remove(hold) })
	if mustAdd(t, n, "p1"); !rescue.Stop() {
		t.Error("the process has waited for nft")
	}
}
