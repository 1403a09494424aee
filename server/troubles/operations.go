package troubles

import (
	"cmp"
	"fmt"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/operations"
)

// heldAfter is how long an operation must have been open before it is a trouble that it waits for somebody.
const heldAfter = 2 * time.Minute

// operations finds the operations that wait for something which may not end by itself: a one-off, a
// timer, a hook, a task that cannot run again, or a canary that needs a decision.
func (s *search) operations(a *api.App) {
	told := map[api.OperationID]bool{}
	for _, r := range s.v.Volumes(a.Name) {
		op, ok := operations.InProgress(s.v, r)
		if ok && !told[op.ID] {
			told[op.ID] = s.heldOperation(&op, r.Name())
		}
	}
	if record := a.Operations.Open(); record != nil {
		op := operations.OfApp(s.v, a, record)
		s.heldOperation(&op, cmp.Or(op.Object, string(a.Name)))
	}
}

// heldOperation adds a trouble if an operation has waited for too long, and reports whether it has.
func (s *search) heldOperation(op *api.Operation, object string) bool {
	if !s.lasts(op.WaitsFor) || s.Now.Sub(op.Created) < heldAfter {
		return false
	}
	s.add(api.Trouble{
		Kind: api.TroubleOperation, App: op.App, Object: object, State: "waiting", Since: op.Created,
		Summary: fmt.Sprintf("the %s of %s is blocked", op.Kind, object), Evidence: []string{op.WaitsFor.Text},
		Next:   []string{command(op.App, "apps", "operations")},
		Advice: "To cancel it: " + command(op.App, "apps", "operations", "cancel", string(op.ID)),
	})
	return true
}

// lasts reports whether the rack does nothing to end what an operation waits for.
func (s *search) lasts(b *api.Blocker) bool {
	switch {
	case b == nil:
		return false
	case b.Kind == api.OpJob:
		j, ok := s.v.Job(api.JobID(b.ID))
		return !ok || j.Spec.AtMostOnce
	}
	return state.IsUser(b.Kind) || b.Kind == api.OpDeployment
}
