package agent

import (
	"context"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/pb"
)

// refusingServer answers GetRegistryLogin with an error.
type refusingServer struct {
	pb.AgentsClient
	code codes.Code
}

func (s refusingServer) GetRegistryLogin(
	context.Context, *pb.RegistryLoginRequest, ...grpc.CallOption,
) (*pb.RegistryLoginReply, error) {
	return nil, status.Error(s.code, "refused")
}

func TestAnAgentRefusesAnOldServer(t *testing.T) {
	for name, c := range map[string]struct {
		header metadata.MD
		answer codes.Code
		want   api.Code
	}{
		"this version": {metadata.Pairs(pb.LevelKey, api.CurrentLevel.String()), codes.Unimplemented, ""},
		"a newer one":  {metadata.Pairs(pb.LevelKey, (api.CurrentLevel + 1).String()), codes.Unimplemented, ""},
		"0.6.0":        {nil, codes.PermissionDenied, ""},
		"0.5.0":        {nil, codes.Unimplemented, api.CodeConflict},
		"no answer":    {nil, codes.Unavailable, api.CodeUnavailable},
	} {
		err := checkServer(t.Context(), refusingServer{code: c.answer}, c.header)
		if (err == nil) != (c.want == "") || err != nil && api.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want the code %q", name, err, c.want)
		}
	}
}
