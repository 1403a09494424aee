package api

import "slices"

// NamespaceIDs is how many users, and how many groups, a user namespace has.
const NamespaceIDs = 1 << 20

// Attributes of a node that say "true" if it can confine processes in that way.
const (
	AttributeUserNamespaces = "user-namespaces"
	AttributeAppArmor       = "apparmor"
)

// HasUserNamespaces reports whether a node can run processes in user namespaces.
func (n *Node) HasUserNamespaces() bool { return n.Attributes[AttributeUserNamespaces] == "true" }

// UserNamespaces says which processes of a rack run in a user namespace, where their root is not that of the node.
type UserNamespaces string

// The choices of an admin. With each, previews of forks get one on every node that can.
const (
	// NamespacesAsked is for the services that ask for one.
	NamespacesAsked UserNamespaces = "asked"
	// NamespacesDefault is also for those that say nothing, if they and their node work with one.
	NamespacesDefault UserNamespaces = "default"
	// NamespacesRequired is for all. What cannot have one does not run.
	NamespacesRequired UserNamespaces = "required"
)

// Users says that a process runs in a user namespace.
type Users struct {
	// Owner is a team or an app. Processes of different owners share no ID.
	Owner string `json:"owner"`
	// Required means that it must not run on a node that has none.
	Required bool `json:"required,omitempty"`
}

// NeedsHostUsers says why a service cannot run in a user namespace; "" if it can.
func (s *ServiceSpec) NeedsHostUsers() string {
	nfs := func(m Mount) bool { return m.Share != "" }
	beyond := func(id *int64) bool { return id != nil && *id >= NamespaceIDs }
	switch {
	case s.Privileged:
		return "it is privileged"
	case slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Host != "" }):
		return "it mounts a directory of its node"
	case slices.ContainsFunc(s.Mounts, nfs), s.InitContainer != nil && slices.ContainsFunc(s.InitContainer.Mounts, nfs):
		return "it mounts a directory of an NFS server"
	case len(s.Devices) > 0:
		return "it has devices"
	case beyond(s.Security.RunAsUser), beyond(s.Security.RunAsGroup):
		return "its user or group is above 1048575"
	case s.Security.DisableHostUsers != nil && !*s.Security.DisableHostUsers:
		return "it has disableHostUsers: false"
	}
	return ""
}

// LikesHostUsers reports whether a service has settings that may not work in a user namespace.
func (s *ServiceSpec) LikesHostUsers() bool {
	return len(s.Sysctls)+len(s.Privileges()) > 0 || slices.Contains(s.Security.CapabilitiesAdd, "IPC_LOCK")
}
