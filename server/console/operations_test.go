package console

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) move() api.Operation {
	return api.Operation{
		ID: "OMOVEAAAAAA", Kind: api.OpMove, App: "shop", Summary: "move database to node n2", Created: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		Status: api.OperationWaiting, WaitsFor: &api.Blocker{Text: "one-off pabcdefghij uses the data of database"},
	}
}

func (f *fakeRack) ListOperations(context.Context, *pb.OperationRequest) (*pb.Documents, error) {
	restore := api.Operation{
		ID: "ORESTOREAAA", Kind: api.OpRestore, App: "shop", Summary: "restore backup K1 into web", Created: f.ago(time.Minute),
		Status: api.OperationRunning, Step: 2, Steps: 4, Doing: "loading the backup",
	}
	if !f.sound {
		restore.Summary += hostile
	}
	return pb.Docs([]api.Operation{f.move(), restore}), nil
}

func (f *fakeRack) GetOperation(context.Context, *pb.OperationRequest) (*pb.Document, error) {
	return pb.Doc(f.move()), nil
}

func (f *fakeRack) CancelOperation(context.Context, *pb.OperationRequest) (*pb.Document, error) {
	return pb.Doc(f.move()), nil
}

func (f *fakeRack) BeginRestore(context.Context, *pb.BeginRestoreRequest) (*pb.Document, error) {
	return pb.Doc(api.Operation{ID: "ORESTOREAAA"}), nil
}

func (f *fakeRack) BeginClone(context.Context, *pb.CloneAppRequest) (*pb.Document, error) {
	return pb.Doc(api.Operation{ID: "OCLONEAAAAA"}), nil
}
