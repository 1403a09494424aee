package migrate

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

func configOf(r *statetest.Rack) Config {
	return Config{Store: r, Now: func() time.Time { return r.Now }, Log: slog.New(slog.DiscardHandler)}
}

// creating returns a migration that creates those of some apps that do not exist yet.
func creating(format uint32, names ...api.AppName) migration {
	return migration{format, "create apps", func(_ Config, v *state.View) (commands []state.Command) {
		for _, name := range names {
			if _, exists := v.App(name); !exists {
				commands = append(commands, state.CreateApp{App: api.App{Name: name}})
			}
		}
		return commands
	}}
}

func wantApps(t *testing.T, r *statetest.Rack, list []migration, want ...api.AppName) {
	t.Helper()
	if err := run(t.Context(), configOf(r), list); err != nil {
		t.Fatal(err)
	}
	var got []api.AppName
	for a := range r.View().Apps() {
		got = append(got, a.Name)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the apps are %q, want %q", got, want)
	}
}

func TestAMigrationWaitsForItsFormat(t *testing.T) {
	r := statetest.NewWith(t, statetest.Options{PreviousFormat: true})
	list := []migration{creating(state.FormatFloor, "early"), creating(state.FormatNewest, "late")}
	wantApps(t, r, list, "early")
	r.FinishUpgrade()
	wantApps(t, r, list, "early", "late")
}

func TestAMigrationSeesTheResultOfTheOneBefore(t *testing.T) {
	r := statetest.New(t)
	before := r.View().Index()
	list := []migration{creating(state.FormatFloor, "shop"), creating(state.FormatFloor, "shop")}
	wantApps(t, r, list, "shop")
	wantApps(t, r, list, "shop")
	if proposed := r.View().Index() - before; proposed != 1 {
		t.Errorf("%d commands were proposed, want 1", proposed)
	}
}

func TestARefusedCommandDoesNotStopTheOthers(t *testing.T) {
	list := []migration{creating(state.FormatFloor, "blog", "blog", "shop"), creating(state.FormatFloor, "wiki")}
	wantApps(t, statetest.New(t), list, "blog", "shop", "wiki")
}
