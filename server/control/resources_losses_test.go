package control_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/control"
)

// losingDatabase is a rack with a database that has a standby, and says what it would lose.
type losingDatabase struct {
	*volumeRack
	losses string
	silent bool
}

var databaseKey = api.ServiceKey{App: "shop", Service: "resource-database"}

// OpenStream implements control.Agents.
func (r *losingDatabase) OpenStream(context.Context, api.NodeID, *pb.Open) (control.Stream, error) {
	if r.silent {
		return nil, errors.New("no answer")
	}
	return &frameList{{Kind: &pb.Frame_Stdout{Stdout: []byte(r.losses)}}, {Kind: &pb.Frame_Exit{Exit: &pb.Exit{}}}}, nil
}

func newLosingDatabase(t *testing.T) *losingDatabase {
	r := &losingDatabase{losses: "the replication slot cdc is lost\n"}
	store, s := newRacingStore(t, func(c *control.Config) { c.Agents = r })
	r.volumeRack = &volumeRack{racingStore: store, s: s}
	r.passes("the first deployment", r.promote(t.Context(), r.build(128, "one")))
	active, _ := r.active()
	r.Must(state.SetWant{Key: databaseKey, Want: []api.Want{{Release: active, Count: 1}}})
	r.Must(state.ApplyPlan{Place: []api.Group{{Key: databaseKey, Release: active,
		Copies: []api.Copy{{ID: "primary", Slot: 1, Node: "n1"}}}}})
	r.Must(state.Reporting("n1", map[api.ProcessID]api.ProcessStatus{
		"primary": {State: api.StateRunning, Started: now, Health: api.HealthHealthy, Addr: "10.88.0.2"}}))
	r.Must(state.SetReady{Ready: []api.ProcessID{"primary"}})
	r.Must(state.AddStandby{Database: state.DatabaseOf(r.View().VolumesOf(databaseKey)[0]), Node: "n2", Suffix: "two"})
	return r
}

func (r *losingDatabase) build(memory int, command string) api.ReleaseID {
	r.t.Helper()
	r.n++
	id := api.BuildID(fmt.Sprint("B", r.n))
	text := fmt.Sprintf("resources: {database: {type: postgres, options: {durable: true, mem: %d}}}\n"+
		"services: {web: {image: x, port: 80, command: %s, resources: [database]}}", memory, command)
	r.addFinishedBuild("shop", id, text, "web", "resource-database")
	b := r.runFinisher(r.s, id)
	if b.Status != api.BuildComplete {
		r.t.Fatal(b.Failure)
	}
	return b.Release
}

func (r *losingDatabase) promote(ctx context.Context, release api.ReleaseID) error {
	return r.finish(r.s.Promote(ctx, &pb.ObjectRequest{App: "shop", Id: string(release)}))
}

// asks checks that a call was refused for want of consent, and returns the context of a call that has it.
func (r *losingDatabase) asks(err error, loss string) context.Context {
	r.t.Helper()
	if api.ReasonOf(err) != api.ReasonNeedsConsent || api.CodeOf(err) != api.CodeConflict ||
		!strings.Contains(err.Error(), loss) {
		r.t.Fatalf("got %v, want a question about %q", err, loss)
	}
	sent, _ := metadata.FromOutgoingContext(pb.WithConsent(r.t.Context(), api.Consent(api.ObjectOf(err))))
	return metadata.NewIncomingContext(r.t.Context(), sent)
}

func TestADeploymentAsksBeforeASwitchLosesData(t *testing.T) {
	r := newLosingDatabase(t)
	r.passes("a change to another service", r.promote(t.Context(), r.build(128, "two")))

	larger := r.build(256, "two")
	agreed := r.asks(r.promote(t.Context(), larger), "slot cdc")
	r.losses += "the unlogged table carts of database app becomes empty\n"
	agreed = r.asks(r.promote(agreed, larger), "carts")
	r.passes("with consent", r.promote(agreed, larger))

	r.silent = true
	r.asks(r.promote(t.Context(), r.build(512, "two")), "did not say")
	r.silent, r.losses = false, ""
	r.passes("nothing to lose", r.promote(t.Context(), r.build(512, "two")))
}

func TestOtherChangesAskBeforeADatabaseLosesData(t *testing.T) {
	for name, change := range map[string]func(context.Context, *losingDatabase) error{
		"restart": func(ctx context.Context, r *losingDatabase) error {
			return r.s.Restart(ctx, &pb.ServiceRequest{App: "shop", Service: string(databaseKey.Service)})
		},
		"move": func(ctx context.Context, r *losingDatabase) error {
			_, err := r.s.MoveVolume(ctx, &pb.VolumeRequest{App: "shop", Volume: string(r.View().VolumesOf(databaseKey)[0].ID)})
			return err
		},
		"patch": func(ctx context.Context, r *losingDatabase) error {
			_, err := r.s.UpgradeResource(ctx, &pb.UpgradeResourceRequest{App: "shop", Resource: "database"})
			return err
		},
		"upgrade": func(ctx context.Context, r *losingDatabase) error {
			_, err := r.s.UpgradeResource(ctx, &pb.UpgradeResourceRequest{App: "shop", Resource: "database", Version: "19"})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newLosingDatabase(t)
			before := r.View().Index()
			agreed := r.asks(change(t.Context(), r), "slot cdc")
			if r.View().Index() != before {
				t.Error("the refused call has changed the state")
			}
			if err := change(agreed, r); api.ReasonOf(err) == api.ReasonNeedsConsent {
				t.Errorf("with consent: %v", err)
			}
			r = newLosingDatabase(t)
			r.losses = ""
			if err := change(t.Context(), r); api.ReasonOf(err) == api.ReasonNeedsConsent {
				t.Errorf("with nothing to lose: %v", err)
			}
		})
	}
}
