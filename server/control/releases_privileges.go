package control

import (
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// checkPrivileges refuses a service whose copies could only fail, because it asks for privileges that all of its nodes
// refuse. A node that does not say whether it gives them counts as one that does.
func checkPrivileges(v *state.View, services []api.ServiceSpec) error {
	for i := range services {
		spec := &services[i]
		asked := spec.Privileges()
		if len(asked) == 0 || spec.Scale.Count == 0 && !spec.Agent {
			continue
		}
		if node := refusingNode(v, spec); node != nil {
			return api.Errorf(api.CodeDenied,
				"service %s asks for privileges that no node for it gives; nothing was built: remove %s from the manifest, "+
					"or start the agent of a node such as %s with --allow-privileged",
				spec.Name, strings.Join(asked, " and "), node.Name)
		}
	}
	return nil
}

// refusingNode returns one of the nodes that suit a service if all of them refuse privileges, or else nil.
func refusingNode(v *state.View, spec *api.ServiceSpec) (refusing *api.Node) {
	for n := range v.Nodes() {
		if !spec.Suits(n) {
			continue
		}
		if n.Attributes[api.AttributePrivileged] != "false" {
			return nil
		}
		if refusing == nil {
			refusing = n
		}
	}
	return refusing
}
