package grammar

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// purpose is something that an unknown key may have been meant for, and that must not be left out silently.
type purpose struct {
	names    []string // of the keys, in lower case and without separators
	protects bool     // it restricts access; otherwise it keeps data
	write    string   // what to write instead
	// holds reports whether a scalar asks for the purpose. If it is nil, any value but false does.
	holds func(text string) bool
}

const writeInternal = "write internal: true directly in the service"

var purposes = []purpose{
	{names: []string{"auth", "basicauth", "authbasic", "httpauth", "authentication", "authorization", "htpasswd"},
		protects: true, write: "write http: {auth: {USER: VARIABLE}} in the service"},
	{names: []string{"forwardauth", "authurl", "oauth", "oauth2", "oidc", "sso"}, protects: true,
		write: "write http: {forwardAuth: URL} in the service"},
	{names: []string{"whitelist", "allowlist", "ipwhitelist", "ipallowlist", "allowedips", "allowips", "allowcidr",
		"allowedcidrs", "sourceranges", "loadbalancersourceranges", "ipfilter", "firewall"},
		protects: true, write: "write whitelist directly in the service or the balancer"},
	{names: []string{"denylist", "blacklist", "blocklist", "ipdenylist", "ipblacklist", "blockedips", "deny"},
		protects: true, write: "write denylist directly in the service"},
	{names: []string{"allow", "allowfrom"}, protects: true,
		write: "write allow for apps, or whitelist for addresses, directly in the service"},
	{names: []string{"ingressannotations"}, protects: true, write: "write ingressAnnotations directly in the service"},
	{names: []string{"internal", "internalrouter", "private"}, protects: true, write: writeInternal, holds: isFlag(true)},
	{names: []string{"isolated"}, protects: true, write: "write isolated: true directly in the service",
		holds: isFlag(true)},
	{names: []string{"public", "external", "expose"}, protects: true, write: writeInternal, holds: isFlag(false)},
	{names: []string{"scheme", "visibility", "access"}, protects: true,
		write: writeInternal + ", or a whitelist in the balancer",
		holds: func(text string) bool { return text == "internal" || text == "private" }},

	{names: []string{"volumes", "volumeoptions", "volumemounts", "mounts", "disks", "persistence", "persistent",
		"stateful", "awsefs", "azurefiles", "gcpfilestore", "persistentvolumeclaim"},
		write: "write volumes or volumeOptions directly in the service"},
	{names: []string{"backups", "backupschedule", "backupretentionperiod", "durable", "deletionprotection"},
		write: "write backups directly in a service, and the settings of a resource under its options"},
	{names: []string{"renamedfrom", "volumesrenamedfrom"},
		write: "write renamedFrom directly in the service, the resource or the volume"},
}

func isFlag(wanted bool) func(string) bool {
	return func(text string) bool {
		flag, ok := values.ParseFlag(text)
		return ok && flag == wanted
	}
}

var separators = strings.NewReplacer("-", "", "_", "")

// purposeOf returns what an unknown key, or a key below it, was meant for; nil if it neither protects nor keeps.
func purposeOf(f tree.Field) *purpose {
	for i := range purposes {
		if p := &purposes[i]; api.Slip(f.Name, p.names) != "" && p.isAskedBy(f.Value) {
			return p
		}
	}
	return purposeBelow(f.Value)
}

// purposeBelow looks for exact names only, because the keys below an unknown one can be those of any tool. Names in
// capitals are those of variables.
func purposeBelow(n *tree.Node) *purpose {
	for _, item := range n.Items {
		if p := purposeBelow(item); p != nil {
			return p
		}
	}
	for _, f := range n.Fields {
		name := separators.Replace(strings.ToLower(f.Name))
		for i := range purposes {
			p := &purposes[i]
			if slices.Contains(p.names, name) && f.Name != strings.ToUpper(f.Name) && p.isAskedBy(f.Value) {
				return p
			}
		}
		if p := purposeBelow(f.Value); p != nil {
			return p
		}
	}
	return nil
}

// isAskedBy reports whether the value of a key asks for the purpose. An empty one does not.
func (p *purpose) isAskedBy(n *tree.Node) bool {
	switch {
	case p.holds != nil:
		return p.holds(n.Text) || n.Vars && n.Text == "" && p.holds("true")
	case n.Kind == tree.Scalar || n.Vars:
		return !isFlag(false)(n.Text)
	}
	return len(n.Items)+len(n.Fields) > 0
}
