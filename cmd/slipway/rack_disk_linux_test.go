package main

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/control"
	"slipway/server/troubles"
)

// fakeDisks is a server's disk with replaced data and an old backup. Removing them frees nothing.
type fakeDisks struct {
	free api.Bytes

	mu      sync.Mutex
	removed []string
}

func (d *fakeDisks) Findings() troubles.Disks { return troubles.Disks{} }

func (d *fakeDisks) Report(context.Context, bool) (*api.DiskReport, error) {
	return &api.DiskReport{
		Disks: []api.MachineDisk{{Server: "s1", DiskUsage: api.DiskUsage{Size: 100, Free: d.free}}},
		Deleted: []api.DeletedData{
			{ID: "replaced", App: "shop", Summary: "the replaced data of db"},
			{ID: "shop.7", App: "shop", Summary: "the deleted app shop"},
			{ID: "blog.9", App: "blog", Summary: "the deleted app blog"},
		},
		OldBackups: []api.DeletedData{{ID: "backup", Summary: "backup K1 of db"}},
	}, nil
}

func (d *fakeDisks) Free(
	ctx context.Context, remove []string, _ *api.IDs, _ func(string, state.Command) error,
) (*api.DiskReport, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.removed = append(d.removed, remove...)
	return d.Report(ctx, false)
}

func TestFreeingSpaceDeletesDataOnlyWithConsent(t *testing.T) {
	deleted, backup := []string{"replaced", "shop.7", "blog.9"}, []string{"backup"}
	for name, try := range map[string]struct {
		free    api.Bytes
		flags   string
		answers []string
		want    []string
	}{
		"a script":                  {6, "--yes", nil, nil},
		"an older script":           {6, "--yes --keep-deleted", nil, nil},
		"a purge":                   {50, "--yes --deleted", nil, deleted},
		"a purge of one app":        {50, "--deleted shop", []string{"y"}, []string{"shop.7"}},
		"a purge by ID":             {50, "--yes --deleted blog.9", nil, []string{"blog.9"}},
		"a script that asks for it": {50, "--yes --old-backups", nil, backup},
		"enough is free":            {50, "", []string{"y"}, nil},
		"a person declines":         {6, "", []string{"y", ""}, nil},
		"a person agrees":           {6, "", []string{"y", "y"}, backup},
		"the flag still asks":       {50, "--old-backups", []string{"y", "n"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			disks := &fakeDisks{free: try.free}
			c := newCLI(t, func(cfg *control.Config) { cfg.Disks = disks })
			tty := newTerminal(t, 24, 120)
			j := c.start(tty.tty, tty.tty, strings.Fields("rack disk --free "+try.flags)...)
			for i, answer := range try.answers {
				tty.screen.await(t, []string{"Delete this now?", "Delete these backups too?"}[i])
				tty.keys(answer + "\n")
			}
			code := j.end(t)
			disks.mu.Lock()
			defer disks.mu.Unlock()
			if code != 0 || !slices.Equal(disks.removed, try.want) {
				t.Errorf("exit code %d, and %q were removed:\n%s", code, disks.removed, tty.screen.String())
			}
		})
	}
}
