package client

import (
	"context"
	"path"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
)

// rackOfVersion answers unary calls as a rack of some version, and records them.
type rackOfVersion struct {
	grpc.ClientConnInterface
	t       *testing.T
	version string
	header  metadata.MD
	calls   []string
}

func (r *rackOfVersion) Invoke(ctx context.Context, method string, _, reply any, opts ...grpc.CallOption) error {
	r.calls = append(r.calls, path.Base(method))
	sent, _ := metadata.FromOutgoingContext(ctx)
	if level, _ := pb.StatedLevel(sent); level != api.CurrentLevel {
		r.t.Errorf("%s states level %s", method, level)
	}
	for _, o := range opts {
		if h, ok := o.(grpc.HeaderCallOption); ok {
			*h.HeaderAddr = r.header
		}
	}
	if d, ok := reply.(*pb.Document); ok {
		d.Json = pb.Marshal(map[string]string{"version": r.version})
	}
	return nil
}

func TestTheClientChecksTheRack(t *testing.T) {
	current := metadata.Pairs(pb.LevelKey, api.CurrentLevel.String())
	for _, c := range []struct {
		version string
		header  metadata.MD
		refused bool
		calls   string
	}{
		{"v0.7.0", current, false, "ListApps SetRackDomain PlanUpgrade"},
		{"v0.6.0", nil, false, "ListApps GetRack SetRackDomain PlanUpgrade"},
		{"v0.6.0-20270101.7.gabcdef12", nil, false, "ListApps GetRack SetRackDomain PlanUpgrade"},
		{"dev", nil, false, "ListApps GetRack SetRackDomain PlanUpgrade"},
		{"v0.5.0+2654.ga106f2fe", nil, true, "ListApps GetRack GetRack PlanUpgrade"},
		{"0.1.0", nil, true, "ListApps GetRack GetRack PlanUpgrade"},
	} {
		rack := &rackOfVersion{t: t, version: c.version, header: c.header}
		client := &Client{rpc: pb.NewControlClient(&levelConn{conn: rack})}
		_, read := client.Apps(t.Context())
		for _, err := range []error{read, client.SetDomain(t.Context(), "apps.test")} {
			if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "the rack runs slipway "+c.version) {
				t.Errorf("%s: %v", c.version, err)
			}
		}
		if _, err := client.PlanUpgrade(t.Context()); err != nil {
			t.Errorf("%s cannot be upgraded: %v", c.version, err)
		}
		if got := strings.Join(rack.calls, " "); got != c.calls {
			t.Errorf("%s got the calls %s, want %s", c.version, got, c.calls)
		}
	}
}

func TestAClientInAServerOnlyStatesItsLevel(t *testing.T) {
	rack := &rackOfVersion{t: t}
	if err := New(rack).SetDomain(t.Context(), "apps.test"); err != nil || len(rack.calls) != 1 {
		t.Errorf("calls %q: %v", rack.calls, err)
	}
}
