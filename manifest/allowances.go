package manifest

import (
	"slipway/api"
	"slipway/manifest/internal/tree"
)

// allowances reads the keys that lift a default restriction of containers.
func (l *loader) allowances(security *api.SecurityContext, context *tree.Node) {
	security.AllowPrivilegeEscalation = context.Get("allowPrivilegeEscalation").Flag(false)
	security.Allow32Bit = context.Get("allow32Bit").Flag(false)
}
