package service

import (
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// dangerous lists the capabilities with which a process can leave its container.
var dangerous = []string{
	"ALL", "SYS_ADMIN", "SYS_MODULE", "SYS_RAWIO", "SYS_PTRACE", "SYS_BOOT", "SYS_TIME", "SYSLOG", "BPF", "PERFMON",
	"DAC_READ_SEARCH", "MAC_ADMIN", "MAC_OVERRIDE", "CHECKPOINT_RESTORE", "LINUX_IMMUTABLE",
}

// security reads the privileges and restrictions of a process.
func (l *Loader) security(spec *api.ServiceSpec, n *tree.Node) {
	c := n.Get("securityContext")
	spec.Security = api.SecurityContext{
		RunAsUser:        numericID(c.Get("runAsUser")),
		RunAsGroup:       numericID(c.Get("runAsGroup")),
		RunAsNonRoot:     c.Get("runAsNonRoot").Flag(false),
		ReadOnlyRootFS:   c.Get("readOnlyRootFilesystem").Flag(false),
		CapabilitiesDrop: capabilities(c.Get("capabilities", "drop")),
		CapabilitiesAdd:  capabilities(c.Get("capabilities", "add")),
	}
	if user := spec.Security.RunAsUser; user != nil && *user == 0 && spec.Security.RunAsNonRoot {
		l.Problem(c.Get("runAsUser"), "service %s: runAsUser is 0 with runAsNonRoot", spec.Name).
			Hint("0 is root; choose another user")
	}

	if spec.Privileged {
		l.reportPrivilege(n.Get("privileged"), "service %s is privileged: it controls the node it runs on", spec.Name)
	}
	for _, item := range c.Get("capabilities", "add").Elements() {
		if name := strings.TrimPrefix(item.String(""), "CAP_"); slices.Contains(dangerous, name) {
			l.reportPrivilege(item, "service %s adds the capability %s, with which it can take over its node", spec.Name, name)
		}
	}
	if p := c.Get("seccompProfile"); p.String("") == "Unconfined" {
		l.reportPrivilege(p, "service %s runs without a seccomp profile", spec.Name)
	}
}

// reportPrivilege reports a privilege that the rack must allow: a warning if it does, a problem if not.
func (l *Loader) reportPrivilege(n *tree.Node, format string, args ...any) {
	if l.AllowPrivileged {
		l.Warn(n, format, args...)
		return
	}
	l.Problem(n, format+", which this rack does not allow", args...).
		Hint("remove it, or start the servers and agents with --allow-privileged")
}

func numericID(n *tree.Node) *int64 {
	v, err := strconv.ParseInt(n.String(""), 10, 64)
	if err != nil {
		return nil
	}
	return &v
}

// capabilities returns names without the prefix "CAP_".
func capabilities(n *tree.Node) []string {
	var names []string
	for _, s := range n.Strings() {
		names = append(names, strings.TrimPrefix(s, "CAP_"))
	}
	return names
}
