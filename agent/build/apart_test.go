package build

import (
	"testing"

	"github.com/moby/buildkit/solver/pb"
)

func TestEachStepOfAForkHasItsOwnResult(t *testing.T) {
	if confine(&pb.ExecOp{}, "a") || !confine(&pb.ExecOp{}, forkPrefix+"a") || confine(nil, forkPrefix+"a") {
		t.Error("a plain step is not shared between apps, or is shared with a fork")
	}
}
