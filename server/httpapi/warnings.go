package httpapi

import (
	"google.golang.org/protobuf/proto"

	"slipway/api/pb"
)

const warningHeader = "Slipway-Warning"

// warningFor describes a request that may do more than its sender expects; "" for any other.
func warningFor(request proto.Message) string {
	if r, ok := request.(*pb.SetEnvRequest); ok && r.GetReplace() && len(r.GetSet()) == 0 {
		return "replace without set removes all variables; GetEnv with the previous release still returns them"
	}
	return ""
}
