package control_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server"
	"slipway/server/control"
)

// racingStore is a store on which another change can happen between what a call reads and what it writes, for example
// by a new leader.
type racingStore struct {
	mu sync.Mutex
	*fixture

	// beforeCommand is called before each command. It may be nil.
	beforeCommand func(state.Command)
	// idle is called when a call waits for the next change. It may be nil.
	idle  func()
	moved chan struct{} // closed by the next write
}

// Propose implements control.Store.
func (r *racingStore) Propose(ctx context.Context, e state.Entry) (state.Result, error) {
	if b := r.beforeCommand; b != nil {
		b(e.Command)
	}
	if err := raftstore.CheckSize(e.Command); err != nil {
		return state.Result{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	close(r.moved)
	r.moved = make(chan struct{})
	return r.fixture.Propose(ctx, e)
}

// View implements control.Store.
func (r *racingStore) View() *state.View {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fixture.View()
}

// Linearizable implements control.Store.
func (r *racingStore) Linearizable(context.Context) (*state.View, error) { return r.View(), nil }

// Next implements control.Store.
func (r *racingStore) Next(ctx context.Context, after uint64) (*state.View, error) {
	for {
		r.mu.Lock()
		v, moved := r.fixture.View(), r.moved
		r.mu.Unlock()
		if v.Index() > after {
			return v, nil
		}
		if r.idle != nil {
			r.idle()
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-moved:
		}
	}
}

// onceBefore calls do before the first command of a type.
func (r *racingStore) onceBefore(typ string, do func()) {
	done := false
	r.beforeCommand = func(cmd state.Command) {
		if cmd.Type() == typ && !done {
			done = true
			do()
		}
	}
}

func newRacingStore(t *testing.T, adapt ...func(*control.Config)) (*racingStore, *control.Server) {
	t.Helper()
	return racingStoreOn(t, newFixture(t), adapt...)
}

func racingStoreOn(t *testing.T, f *fixture, adapt ...func(*control.Config)) (*racingStore, *control.Server) {
	t.Helper()
	keys, err := keyring.Place{Dir: t.TempDir()}.Create(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r := &racingStore{fixture: f, moved: make(chan struct{})}
	var mint sync.Mutex
	n := uint64(0)
	cfg := control.Config{
		Store: r, Keyring: keys, Callers: &caller{name: "ann"}, Scheduler: server.Planner{}, Agents: metricNodes{},
		Rand: func() uint64 { mint.Lock(); defer mint.Unlock(); n++; return n },
		Now:  func() time.Time { return now }, Log: slog.New(slog.DiscardHandler),
	}
	for _, a := range adapt {
		a(&cfg)
	}
	return r, control.New(cfg)
}

func env(t *testing.T, s *control.Server) map[string]string {
	t.Helper()
	got, err := s.GetEnv(t.Context(), &pb.ObjectRequest{App: "shop"})
	if err != nil {
		t.Fatal(err)
	}
	return got.GetEnv()
}

func set(s *control.Server, ctx context.Context, name, value, ifRelease string) error {
	_, err := s.SetEnv(ctx, &pb.SetEnvRequest{App: "shop", Set: map[string]string{name: value}, IfRelease: ifRelease})
	return err
}

// TestNoChangeOfTheEnvironmentIsLost: if several clients change the environment at the same time, it has all their
// changes in the end.
func TestNoChangeOfTheEnvironmentIsLost(t *testing.T) {
	r, s := newRacingStore(t)
	r.onceBefore("create_release", func() {
		if err := set(s, t.Context(), "THEIRS", "1", ""); err != nil {
			t.Error(err)
		}
	})
	if err := set(s, t.Context(), "MINE", "1", ""); err != nil {
		t.Fatal(err)
	}
	if got := env(t, s); !maps.Equal(got, map[string]string{"THEIRS": "1", "MINE": "1"}) {
		t.Errorf("the environment is %v", got)
	}

	r.beforeCommand = nil
	var all sync.WaitGroup
	want := map[string]string{"THEIRS": "1", "MINE": "1"}
	for i := range 16 {
		name := fmt.Sprint("N", i)
		want[name] = "x"
		all.Go(func() {
			if err := set(s, t.Context(), name, "x", ""); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	all.Wait()
	if got := env(t, s); !maps.Equal(got, want) {
		t.Errorf("the environment is %v", got)
	}
}

// TestAChangeOfOneReleaseOnly: a client can name the release that its change is based on. The change is refused if that
// release is not the newest one, even if it was a moment ago.
func TestAChangeOfOneReleaseOnly(t *testing.T) {
	r, s := newRacingStore(t)
	for _, step := range []struct {
		release string
		want    api.Code
	}{{"v1", api.CodeNotFound}, {"none", ""}, {"none", api.CodeConflict}, {"v1", ""}, {"v1", api.CodeConflict}} {
		if err := set(s, t.Context(), "A", fmt.Sprint(r.View().Index()), step.release); api.CodeOf(err) != step.want {
			t.Errorf("if %s is the newest: %v, want %q", step.release, err, step.want)
		}
	}
	before := env(t, s)["A"]
	r.onceBefore("create_release", func() {
		if err := set(s, t.Context(), "B", "theirs", ""); err != nil {
			t.Error(err)
		}
	})
	err := set(s, t.Context(), "A", "mine", "v2")
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "(v3)") {
		t.Errorf("a change of v2, when v3 came in between: %v", err)
	}
	if got := env(t, s); got["A"] != before || got["B"] != "theirs" {
		t.Errorf("the environment is %v", got)
	}
}

// TestABuildTakesWhatCameBetween: if a variable is set while a build ends, the release of the build has it.
func TestABuildTakesWhatCameBetween(t *testing.T) {
	r, s := newRacingStore(t)
	if err := set(s, t.Context(), "A", "old", ""); err != nil {
		t.Fatal(err)
	}
	r.addFinishedBuild("shop", "B1", "services:\n  web:\n    image: x\n", "web")
	r.onceBefore("end_build", func() {
		if err := set(s, t.Context(), "A", "new", ""); err != nil {
			t.Error(err)
		}
	})
	b := r.runFinisher(s, "B1")
	newest, _ := r.View().Release(b.Release)
	if b.Status != api.BuildComplete || newest == nil || newest.Number != 3 {
		t.Fatalf("build %s %q, release %+v", b.Status, b.Failure, newest)
	}
	if got := env(t, s); got["A"] != "new" {
		t.Errorf("the environment of the build's release is %v", got)
	}
}

// TestNoPartOfAScaleIsLost: if two users change different parts of a scale at the same time, both changes take effect.
func TestNoPartOfAScaleIsLost(t *testing.T) {
	r, s := newRacingStore(t)
	r.run(api.ServiceSpec{Name: "web", Minimum: 50, Maximum: 200}, "n1")
	memory, count := int64(256*api.MiB), int32(3)
	r.onceBefore("set_scale", func() {
		if _, err := s.Scale(t.Context(), &pb.ScaleRequest{App: "shop", Service: "web", Memory: &memory}); err != nil {
			t.Error(err)
		}
	})
	if _, err := s.Scale(t.Context(), &pb.ScaleRequest{App: "shop", Service: "web", Count: &count}); err != nil {
		t.Fatal(err)
	}
	service, _ := r.View().Service(api.ServiceKey{App: "shop", Service: "web"})
	if o := service.Override; o == nil || o.Count == nil || *o.Count != 3 || o.Memory != 256*api.MiB {
		t.Errorf("the override is %+v", o)
	}
}

// TestAPromotionIsJudgedByWhatIsActive: a promotion is compared with the release that is active when it takes effect,
// which may not be the one that was active when the call began.
func TestAPromotionIsJudgedByWhatIsActive(t *testing.T) {
	r, s := newRacingStore(t)
	release := func(id api.ReleaseID) {
		spec := api.ServiceSpec{Name: "web", Image: "x"}
		r.Must(state.CreateRelease{Release: api.Release{ID: id, App: "shop", Build: "B", Manifest: "services:\n  web:\n    image: x\n", Services: []api.ServiceSpec{spec}}})
	}
	release("R1")
	release("R2")
	r.onceBefore("create_deployment", func() {
		r.Must(state.CreateDeployment{Deployment: api.Deployment{ID: "D2", App: "shop", Release: "R2"}})
		r.Must(state.UpdateDeployment{Deployment: api.Deployment{ID: "D2", Status: api.DeploySucceeded}})
	})
	_, err := s.Promote(t.Context(), &pb.ObjectRequest{App: "shop", Id: "R1"})
	if api.CodeOf(err) != api.CodeConflict || !strings.Contains(err.Error(), "older than the active release R2") {
		t.Errorf("R1 was promoted over R2: %v", err)
	}
	if _, err := s.Promote(t.Context(), &pb.ObjectRequest{App: "shop", Id: "R2"}); err != nil {
		t.Error(err)
	}
}
