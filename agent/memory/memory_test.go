package memory

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/internal/condition"
)

const mib = api.MiB

// node is a machine of 2,000 MiB, so its floor is 100 MiB.
type node struct {
	mu           sync.Mutex
	others, swap api.Bytes
	growth       api.Bytes
	users        []User
	killed       []string
	condition    api.NodeCondition
	kills        chan struct{}
}

func (n *node) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// after lets virtual time pass, and then calls f.
func (n *node) after(d time.Duration, f func()) {
	<-time.After(d)
	n.locked(f)
}

func (n *node) measure() (Level, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := Level{Total: 2000 * mib, Available: 2000*mib - n.others, FreeSwap: n.swap}
	for _, u := range n.users {
		l.Available -= u.Used
	}
	l.Available = max(0, l.Available)
	return l, nil
}

// evict frees the memory of a user after a while, as the kernel does.
func (n *node) evict(u User) error {
	if u.Name == "unkillable" {
		return errors.New("refused")
	}
	n.locked(func() { n.killed = append(n.killed, u.Name) })
	go n.after(300*time.Millisecond, func() {
		n.users = slices.DeleteFunc(n.users, func(other User) bool { return other == u })
	})
	return nil
}

func (n *node) guard(t *testing.T) {
	n.kills = make(chan struct{})
	g := Guard{Capacity: 1600 * mib, Measure: n.measure, Evict: n.evict, Kills: n.kills,
		Log: slog.New(slog.DiscardHandler)}
	g.Users = func(context.Context) (users []User) {
		n.locked(func() { users = slices.Clone(n.users) })
		return users
	}
	g.LimitGrowth = func(more api.Bytes) error {
		n.locked(func() { n.growth = more })
		return nil
	}
	g.Report = func(c *api.NodeCondition) {
		if c == nil {
			c = &api.NodeCondition{}
		}
		n.locked(func() { n.condition = *c })
	}
	go g.Run(t.Context())
}

func TestWhoGivesWay(t *testing.T) {
	users := []User{ // 1,510 MiB
		{Name: "database", Class: Database, Used: 500 * mib},
		{Name: "within its size", Class: App, Used: 300 * mib, Guaranteed: 300 * mib},
		{Name: "above its size", Class: App, Used: 250 * mib, Guaranteed: 200 * mib},
		{Name: "large", Class: App, Used: 200 * mib},
		{Name: "unkillable", Class: App, Used: 120 * mib},
		{Name: "task", Class: App, Task: true, Used: 80 * mib},
		{Name: "tiny", Class: App, Task: true, Used: 10 * mib},
		{Name: "builds", Class: Build, Used: 50 * mib},
	}
	for _, c := range []struct {
		others, swap api.Bytes
		want         []string
	}{
		{390, 0, nil},
		{400, 0, []string{"builds"}},
		{400, 1000, nil},
		{480, 1000, []string{"builds", "large"}},
		{700, 0, []string{"builds", "large", "above its size"}},
		{1900, 0, []string{"builds", "large", "above its size", "task"}},
	} {
		virtual.Test(t, func(t *testing.T) {
			n := &node{others: c.others * mib, swap: c.swap * mib, users: slices.Clone(users)}
			n.guard(t)
			n.after(time.Minute, func() {
				if !slices.Equal(n.killed, c.want) {
					t.Errorf("beside %d MiB, with %d of swap: killed %q, want %q", c.others, c.swap, n.killed, c.want)
				}
			})
		})
	}
}

func TestTheConditionFollowsTheShortage(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		web := User{Name: "shop/web", Class: App, Used: 700 * mib}
		n := &node{others: 450 * mib, users: []User{web, web}}
		n.guard(t)
		expect := func(d time.Duration, want api.Reason) {
			n.after(d, func() {
				if n.condition.Reason != want {
					t.Errorf("after another %s: %+v, want %q", d, n.condition, want)
				}
			})
		}
		expect(20*time.Second, "")
		expect(15*time.Second, condition.Low)
		n.locked(func() {
			const want = "150 of 2000 MiB were available; the largest users were: " +
				"shop/web 1400 MiB, the rack and other programs 450 MiB"
			if n.condition.Message != want {
				t.Error(n.condition.Message)
			}
			if n.growth != 100*mib {
				t.Errorf("containers may take %s of the last 150 MiB", n.growth)
			}
			n.others = 0
		})
		expect(time.Minute, condition.Low)
		n.kills <- struct{}{}
		expect(time.Second, condition.Exhausted)
		n.after(time.Minute, func() { n.users = append(n.users, User{Name: "builds", Used: 550 * mib}) })
		n.after(10*time.Second, func() {
			if !strings.Contains(n.condition.Message, "builds 550 MiB") {
				t.Errorf("after another kill: %s", n.condition.Message)
			}
		})
		expect(3*time.Minute, "")
	})
}

func TestMeasure(t *testing.T) {
	const v1, v2 = "sys/fs/cgroup/memory/memory.", "sys/fs/cgroup/memory."
	for name, c := range map[string]struct {
		files            map[string]string
		total, available api.Bytes
	}{
		"machine":      {nil, 8192, 2048},
		"zfs":          {map[string]string{"proc/spl/kstat/zfs/arcstats": "c_min   4  100\nsize   4  1100\n"}, 8192, 3048},
		"v1, no limit": {map[string]string{v1 + "limit_in_bytes": "9223372036854771712\n"}, 8192, 2048},
		"v2, no limit": {map[string]string{v2 + "max": "max\n", v2 + "current": "900\n"}, 8192, 2048},
		"v1": {map[string]string{v1 + "limit_in_bytes": "1000\n", v1 + "usage_in_bytes": "900\n",
			v1 + "stat": "active_file 1\ntotal_inactive_file 20\ntotal_active_file 30\n"}, 1000, 150},
		"v2": {map[string]string{v2 + "max": "1000\n", v2 + "current": "900\n",
			v2 + "stat": "shmem 7\ninactive_file 20\nactive_file 30\nslab_reclaimable 5\n"}, 1000, 155},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:  8 kB\nMemAvailable:  2 kB\nSwapFree: 1 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got, err := Measure(root); err != nil || got != (Level{c.total, c.available, api.KiB}) {
			t.Errorf("%s: %#v, %v", name, got, err)
		}
	}
	if l, err := Measure(fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 8 kB\n")}}); err == nil {
		t.Errorf("an unknown level counts as %+v, and processes would be killed", l)
	}
}
