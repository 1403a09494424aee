package api

import (
	"slices"
	"strconv"
)

// AttributeFormat is the attribute with the newest format of a rack whose assignments the agent of a node understands.
// Agents before format 12 do not report it.
const AttributeFormat = "agent.format"

// AgentFormat is the first value of AttributeFormat. A released constant cannot change; see NewestAgentFormat.
const AgentFormat = 12

// NewestAgentFormat returns the AttributeFormat of this program. It rises only with a format that changes assignments.
func NewestAgentFormat() int { return 15 }

// Needs returns the format that an agent must understand to run the service as its manifest says; 0 if each agent can.
// An older agent would ignore what it does not know, and run a process as another user or with another command.
func (s *ServiceSpec) Needs() int {
	switch {
	case s.InitContainer.MountsVolumes():
		return 15
	case slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Sync != "" }):
		return 14
	case slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Seed != "" }):
		return 13
	case s.Batch:
		return 12
	case s.OwnEntrypoint, s.WorkDir != "", s.User != "", s.StopSignal != "", s.TTY, len(s.Ulimits)+len(s.Sysctls) > 0,
		s.RunsChecks(), s.Health.Image, s.Health.Retries != 0:
		return 12
	case slices.ContainsFunc(s.Files, File.isNew),
		s.InitContainer != nil && slices.ContainsFunc(s.InitContainer.Files, File.isNew):
		return 12
	case s.VolumeHome != "", slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Sub != "" }),
		s.Hostname != "", len(s.Hosts) > 0, s.DNS != nil:
		return 12
	}
	return 0
}

// Understands reports whether the agent of a node can run a service.
func (n *Node) Understands(s *ServiceSpec) bool { return n.Reads(s.Needs()) }

// Reads reports whether the agent of a node understands a format.
func (n *Node) Reads(needs int) bool {
	if needs == 0 {
		return true
	}
	format, err := strconv.Atoi(n.Attributes[AttributeFormat])
	return err == nil && format >= needs
}
