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
	// settleMax is how long the nodes have to enforce the new default before they are asked for the last time, and
	// settlePause is the time between two checks.
	settleMax, settlePause = 10 * time.Second, 50 * time.Millisecond
)

// closeApps closes the apps of an upgraded rack by default, and keeps the calls between them as allowances. It is a
// loop of the leader, and ends when that is done.
func (s *Server) closeApps(ctx context.Context) error {
	for {
		v, err := term.Await(ctx, s.cfg.Store, func(v *state.View) bool {
			return v.ClosedByDefault() || v.Rack().Closing != state.ClosingDone
		})
		if err != nil || v.Rack().Closing == state.ClosingDone {
			return nil // the term has ended, or the work
		}
		silent := s.advanceClosing(ctx, v)
		s.troubles.NoteClosing(silent)
		if len(silent) > 0 && !term.Sleep(ctx, closeAgain) || ctx.Err() != nil {
			return nil
		}
	}
}

// advanceClosing does the work of one stage. The first needs all nodes: without them, it returns why each is missing.
func (s *Server) advanceClosing(ctx context.Context, v *state.View) (missing map[api.NodeID]string) {
	stage := v.Rack().Closing
	if stage == state.ClosingSettles {
		s.awaitRules(ctx)
	} else if missing = unsurveyable(v); len(missing) > 0 {
		return missing
	}
	evidence, missing := s.collectEvidence(ctx, v)
	if stage == state.ClosingCollects && len(missing) > 0 {
		return missing
	}
	found, err := (&callers.Reader{Secrets: s.secrets.Release}).Allowances(s.cfg.Store.View(), evidence)
	if err != nil { // such a release cannot start a process either
		s.cfg.Log.Error("allowances for the variables of some releases left out", "err", err)
	}
	// If this fails, the term has ended or the stage is over.
	_ = term.Do(ctx, s.cfg.Store, s.cfg.Now, state.AdvanceClosing{From: stage, Allowances: found})
	return nil
}

// unsurveyable returns the nodes that cannot tell their calls now, each with the reason.
func unsurveyable(v *state.View) map[api.NodeID]string {
	all := map[api.NodeID]string{}
	for n := range v.Nodes() {
		switch why := unaskable(n); {
		case n.Capacity.CPU == 0: // it has never started
		case why != "":
			all[n.ID] = why
		case api.ParseLevel(n.Attributes[api.AttributeLevel]) <= api.OldestLevel:
			all[n.ID] = "it still runs slipway " + n.Version
		}
	}
	return all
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
	if len(unsurveyable(s.cfg.Store.View())) == 0 {
		done := func(v *state.View) bool { return v.Rack().Closing == state.ClosingDone }
		term.AwaitFor(ctx, s.cfg.Store, 2*settleMax, done)
	}
}
