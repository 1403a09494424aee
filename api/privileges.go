package api

import "slices"

// AttributePrivileged is the attribute that says whether the agent of a node was started with --allow-privileged:
// "true" or "false". Older agents do not report it.
const AttributePrivileged = "privileged"

// Privileges lists what a service asks for that only nodes with --allow-privileged give, in the words of a manifest.
func (s *ServiceSpec) Privileges() (asked []string) {
	if s.Privileged {
		asked = append(asked, "privileged")
	}
	if len(s.Security.CapabilitiesAdd) > 0 {
		asked = append(asked, "capabilities.add")
	}
	for _, v := range s.Volumes {
		if volume := "the volume " + v.Host; v.Host != "" && !slices.Contains(asked, volume) {
			asked = append(asked, volume)
		}
	}
	return asked
}
