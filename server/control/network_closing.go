package control

import (
	"context"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/isolation"
	"slipway/raftstore/state"
	"slipway/server/dispatch/callers"
	"slipway/server/term"
)

const (
	// closeAgain is how long the leader waits before it asks nodes again that did not answer.
	closeAgain = 5 * time.Second
	// closeWait is how long the apps stay open for the sake of such nodes. It is enough for a reboot.
	closeWait = 10 * time.Minute
	// settleMax is how long the nodes have to enforce the new default before they are asked for the last time, and
	// settlePause is the time between two checks.
	settleMax, settlePause = 10 * time.Second, 50 * time.Millisecond
)

// closeApps closes the apps of an upgraded rack by default, and keeps the calls between them as allowances. It is a
// loop of the leader, and ends when that is done.
func (s *Server) closeApps(ctx context.Context) error {
	var deadline time.Time
	for {
		v, err := term.Await(ctx, s.cfg.Store, func(v *state.View) bool {
			return v.ClosedByDefault() || v.Rack().Closing != state.ClosingDone
		})
		if err != nil || v.Rack().Closing == state.ClosingDone {
			return nil // the term has ended, or the work
		}
		if deadline.IsZero() {
			deadline = s.cfg.Now().Add(closeWait)
		}
		if v.Rack().Closing == state.ClosingSettles {
			s.awaitRules(ctx)
		}
		evidence, silent := s.collectEvidence(ctx, v)
		awaited := callers.Awaited(v, silent)
		s.troubles.NoteClosing(awaited)
		if len(awaited) == 0 || !s.cfg.Now().Before(deadline) {
			if err = s.advanceClosing(ctx, v.Rack().Closing, evidence); err == nil {
				continue
			}
			s.cfg.Log.Warn("cannot close the apps yet", "err", err)
		}
		if !term.Sleep(ctx, closeAgain) {
			return nil
		}
	}
}

// advanceClosing records the allowances that a stage has found, and begins the next stage.
func (s *Server) advanceClosing(ctx context.Context, stage state.ClosingStage, evidence callers.Evidence) error {
	found, err := (&callers.Reader{Secrets: s.secrets.Release}).Allowances(s.cfg.Store.View(), evidence)
	if err != nil { // such a release cannot start a process either
		s.cfg.Log.Error("allowances for the variables of some releases left out", "err", err)
	}
	return term.Do(ctx, s.cfg.Store, s.cfg.Now, state.AdvanceClosing{From: stage, Allowances: found})
}

// collectEvidence asks the nodes about their calls. It also returns why some have not answered.
func (s *Server) collectEvidence(ctx context.Context, v *state.View) (callers.Evidence, map[api.NodeID]string) {
	surveys, missing := askEachNode[isolation.Survey](ctx, s.cfg.Agents, v, isolation.SurveyKind, "", callsMax)
	reports, unreported := askEachNode[isolation.Report](ctx, s.cfg.Agents, v, isolation.StreamKind, "", callsMax)
	maps.Copy(missing, unreported)
	return callers.Evidence{Calls: callsIn(reports), Surveys: slices.Collect(maps.Values(surveys))}, missing
}

// awaitRules waits until the nodes that answer enforce the newest policy, so that no undeclared call passes any more.
func (s *Server) awaitRules(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleMax)
	defer cancel()
	for term.Sleep(ctx, settlePause) {
		v := s.cfg.Store.View()
		p, _ := s.policy(v) // without a link that cannot be read, as nodes have it
		reports, _ := askEachNode[isolation.Report](ctx, s.cfg.Agents, v, isolation.StreamKind, isolation.OnlyRefusals,
			callsWhyMax)
		if len(lagging(reports, &p)) == 0 {
			return
		}
	}
}

// awaitClosing lets the end of an upgrade wait for closeApps, unless that has to wait for a node.
func (s *Server) awaitClosing(ctx context.Context) {
	if len(callers.Awaited(s.cfg.Store.View(), nil)) == 0 {
		done := func(v *state.View) bool { return v.Rack().Closing == state.ClosingDone }
		term.AwaitFor(ctx, s.cfg.Store, 2*settleMax, done)
	}
}
