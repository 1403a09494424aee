package control

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state/statetest"
)

func TestTheLatestPointIsRefusedWhileTheArchiveIsBehind(t *testing.T) {
	p := api.Point{At: time.Date(2026, 5, 4, 9, 12, 0, 0, time.UTC)}
	for want, archive := range map[string]*api.Archive{
		"":                 {Through: p.At},
		"the disk is full": {Stalled: &api.Setback{Message: "the disk is full"}},
		"sync_binlog is 0": {Unsupported: "sync_binlog is 0"},
	} {
		db := archived{
			v: statetest.New(t).View(), app: &api.App{Name: "shop"},
			record: &api.VolumeRecord{App: "shop", Service: "resource-db", Resource: "postgres", Archive: archive},
		}
		p.Short = db.behind(p)
		err := p.Refusal("shop", "db", "")
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want+"; to do without")) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
