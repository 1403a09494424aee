package state

import (
	"slices"

	"slipway/api"
)

// The servers refuse outdated agents, so other packages only ask api.Node.Outdated. Logs were also written while such
// agents took part, and Apply has to judge their nodes as it did then.

// agentLevel returns the level of a node's agent, or 0 if the agent states none.
func agentLevel(n *api.Node) api.Level { return api.ParseLevel(n.Attributes[api.AttributeLevel]) }

// eligible is api.Node.Eligible, whatever the age of the node's agent.
func eligible(n *api.Node) bool {
	return n.Status == api.NodeReady && !n.Cordoned && !n.Draining && n.Conditions.With(api.NodeEffectUnusable) == nil
}

// suits reports whether a node suits a service, and its agent knows everything that the service uses.
func suits(s *api.ServiceSpec, n *api.Node) bool {
	return s.Suits(n) && agentLevel(n) >= levelNeeded(s)
}

// levelNeeded returns the oldest level of an agent that can run a service; 0 if every agent can.
func levelNeeded(s *api.ServiceSpec) api.Level {
	switch {
	case s.InitContainer.MountsVolumes():
		return 15
	case slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Sync != "" }):
		return 14
	case slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Seed != "" }):
		return 13
	case s.Batch, s.OwnEntrypoint, s.WorkDir != "", s.User != "", s.StopSignal != "", s.TTY,
		len(s.Ulimits)+len(s.Sysctls) > 0, s.RunsChecks(), s.Health.Image, s.Health.Retries != 0:
		return 12
	case slices.ContainsFunc(s.Files, needsLevel12),
		s.InitContainer != nil && slices.ContainsFunc(s.InitContainer.Files, needsLevel12):
		return 12
	case s.VolumeHome != "", slices.ContainsFunc(s.Volumes, func(v api.Volume) bool { return v.Sub != "" }),
		s.Hostname != "", len(s.Hosts) > 0, s.DNS != nil:
		return 12
	}
	return 0
}

func needsLevel12(f api.File) bool { return f.Image != "" || f.Writable || f.Executable }

// noIsolation returns why a node cannot keep apps apart; "" if it can.
func noIsolation(n *api.Node) string {
	if agentLevel(n) < 12 {
		return "its agent is too old"
	}
	return n.NoIsolation()
}
