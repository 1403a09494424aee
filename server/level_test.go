package server

import (
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

func TestTheLevelIsThatOfTheNewestFormat(t *testing.T) {
	if api.CurrentLevel != state.FormatNewest || api.OldestLevel != state.FormatFloor {
		t.Errorf("the levels are %s to %s, and the formats %d to %d", api.OldestLevel, api.CurrentLevel,
			state.FormatFloor, state.FormatNewest)
	}
}

func TestAClientThatIsTooOldIsRefused(t *testing.T) {
	cfg := serverConfig(t, 1)
	cfg.Bootstrap = true
	m := start(t, cfg)
	<-m.Ready()
	rack := pb.NewControlClient(dialAs(t, m, nil).grpc)
	token := "Bearer " + strings.TrimSpace(m.file(t, AdminTokenFile))
	for level, refused := range map[string]bool{"": false, "14": true, "15": false, "16": false, "17": false, "x": true} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", token)
		if level != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, pb.LevelKey, level)
		}
		var header metadata.MD
		_, unary := rack.ListApps(ctx, &pb.ListAppsRequest{}, grpc.Header(&header))
		if stated, _ := pb.StatedLevel(header); stated != api.CurrentLevel {
			t.Errorf("level %q: the server states %s", level, stated)
		}
		events, stream := rack.Events(ctx, &pb.EventsRequest{Past: true})
		if stream == nil {
			_, stream = events.Recv()
		}
		for _, err := range []error{unary, stream} {
			if (err != nil) != refused || err != nil && !strings.Contains(err.Error(), "this client is too old") {
				t.Errorf("level %q: %v", level, err)
			}
		}
	}
}
