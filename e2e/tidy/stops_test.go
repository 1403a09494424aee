package tidy

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// TestEveryStopHasACause: whoever stops a process says why. A stop that may have to wait comes only from the steps of
// the leader's main loop, because only their commands pass the gate in server/steps/stops.
func TestEveryStopHasACause(t *testing.T) {
	stops := []string{"StopProcess", "DisplaceCopies", "DesiredMove", "api.Stop"}
	optional := []string{"StopDeployment", "StopRestart", "StopDrain", "StopLiveness", "StopRebalancing", "StopReplaced"}
	gated := []string{"server", "scheduler", "server/steps/rollout", "server/steps/displace", "server/steps/turns"}
	found := 0
	for _, s := range tree(t) {
		ast.Inspect(s.file, func(n ast.Node) bool {
			stop, ok := n.(*ast.CompositeLit)
			if !ok || s.test || len(stop.Elts) == 0 || stop.Type == nil ||
				!slices.Contains(stops, strings.TrimPrefix(types.ExprString(stop.Type), "state.")) {
				return true
			}
			found++
			switch cause := causeOf(stop); {
			case cause == "":
				t.Errorf("%s stops a process without a Cause", s.set.Position(n.Pos()))
			case slices.Contains(optional, strings.TrimPrefix(cause, "api.")) && !slices.Contains(gated, s.pkg):
				t.Errorf("%s has the optional cause %s, but does not pass the gate", s.set.Position(n.Pos()), cause)
			}
			return true
		})
	}
	if found == 0 {
		t.Error("found no stop at all; have the commands been renamed?")
	}
}

func causeOf(stop *ast.CompositeLit) string {
	for _, e := range stop.Elts {
		if field, ok := e.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == "Cause" {
			return types.ExprString(field.Value)
		}
	}
	return ""
}
