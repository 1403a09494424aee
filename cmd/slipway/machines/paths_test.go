package machines

import (
	"context"
	"io"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/cmd/slipway/shell"
	"slipway/e2e/virtual"
)

// slowJoin is a rack with a new node, which reports from one moment on. Until another, the first says that it is silent.
type slowJoin struct {
	grpc.ClientConnInterface
	reports, answers time.Time
}

func (s slowJoin) Invoke(_ context.Context, _ string, _, out any, _ ...grpc.CallOption) error {
	first, added := api.Node{ID: "n1", Addr: "10.0.0.1", Paths: &api.Paths{}}, api.Node{ID: "n2", Addr: "10.0.0.2"}
	if time.Now().After(s.reports) {
		added.Paths = &api.Paths{}
	}
	if time.Now().Before(s.answers) {
		first.Paths.Broken = []api.BrokenPath{{To: added.ID, Port: 4789}}
	}
	switch out := out.(type) {
	case *pb.Document:
		out.Json = pb.Marshal(api.Upgrade{Nodes: []api.Node{first, added}})
	case *pb.Documents:
		out.Json = [][]byte{pb.Marshal(first), pb.Marshal(added)}
	}
	return nil
}

func TestASlowMachineIsNotTakenForAClosedPort(t *testing.T) {
	for silence, want := range map[time.Duration]string{65 * time.Second: "", time.Hour: "open UDP port 4789"} {
		virtual.Test(t, func(t *testing.T) {
			rack := slowJoin{reports: time.Now().Add(time.Minute), answers: time.Now().Add(silence)}
			o := &Operator{Shell: shell.New(nil, io.Discard, io.Discard, nil), rack: client.New(rack),
				options: Options{Timeout: 2 * time.Hour}}
			says(t, "a silence of "+silence.String(), o.checkPaths(t.Context(), []Machine{{Addr: "10.0.0.2"}}), want)
		})
	}
}

func TestAnInterruptedWaitBlamesNoPort(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(pathsAgain/2, cancel)
		o := &Operator{Shell: shell.New(nil, io.Discard, io.Discard, nil), options: Options{Timeout: time.Hour},
			rack: client.New(slowJoin{answers: time.Now().Add(time.Hour)})}
		says(t, "an interruption", o.checkPaths(ctx, []Machine{{Addr: "10.0.0.2"}}), "canceled")
	})
}
