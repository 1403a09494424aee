package commands

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api/pb"
)

func TestOnlyAMissingCallIsBlamedOnTheRacksAge(t *testing.T) {
	for code, old := range map[codes.Code]bool{codes.Unimplemented: true, codes.NotFound: false} {
		err := explainOldRack(pb.FromError(status.Error(code, "the cause")))
		if !strings.Contains(err.Error(), "the cause") || strings.Contains(err.Error(), "upgrade the rack") != old {
			t.Errorf("%s: %v", code, err)
		}
	}
}
