package reap

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

func TestHowLongADeletedAppIsKept(t *testing.T) {
	friday := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)
	database := func(backups, history int, schedule string) api.ServiceSpec {
		return api.ServiceSpec{
			Name: "resource-db", Resource: "postgres", Volumes: []api.Volume{{Name: "data", Path: "/data"}},
			Backups: backups, History: history, BackupSchedule: schedule,
		}
	}
	for name, c := range map[string]struct {
		app  api.App
		spec api.ServiceSpec
		days time.Duration
	}{
		"no data":             {api.App{}, api.ServiceSpec{Name: "web"}, 7},
		"the defaults":        {api.App{}, database(0, 0, ""), 7},
		"no backups":          {api.App{}, database(-1, 0, ""), 7},
		"a single backup":     {api.App{}, database(1, 1, ""), 7},
		"a month of backups":  {api.App{}, database(30, 0, ""), 30},
		"a longer history":    {api.App{}, database(0, 14, ""), 14},
		"weekly backups":      {api.App{}, database(4, 0, "0 0 * * 5"), 28},
		"a preview":           {api.App{Preview: &api.PreviewOf{}}, database(30, 0, ""), 0},
		"a trial":             {api.App{Trial: true}, database(0, 0, ""), 0},
		"an expired app":      {api.App{Expires: friday.Add(-time.Hour)}, database(30, 0, ""), 1},
		"an app that expires": {api.App{Expires: friday.Add(3 * day)}, database(0, 0, ""), 4},
		"a distant expiry":    {api.App{Expires: friday.Add(90 * day)}, database(0, 0, ""), 7},
	} {
		c.app.Release = "R1"
		releases := []api.Release{{ID: "R1", Services: []api.ServiceSpec{c.spec}}}
		got := KeptUntil(&state.DeletedApp{App: c.app, Deleted: friday, Releases: releases})
		if want := friday.Add(c.days * day); !got.Equal(want) {
			t.Errorf("%s: it is kept until %s, want %s", name, got, want)
		}
	}
}
