package api

import "strings"

// DNSConfig is what a service changes in the /etc/resolv.conf of its processes.
type DNSConfig struct {
	// Ndots is nil for the default.
	Ndots *int `json:"ndots,omitzero" since:"12"`
	// Searches follow the domain of the app.
	Searches []string `json:"searches,omitzero" since:"12"`
	// Nameservers are asked for the names that are not the rack's, in place of those of the node.
	Nameservers []string `json:"nameservers,omitzero" since:"12"`
}

// NdotsDefault is the ndots of processes.
const NdotsDefault = 2

// ServiceLink is what the URL of another service of the app is made from.
type ServiceLink struct {
	Service ServiceName `json:"service,omitzero" since:"12"`
	Port    Port        `json:"port,omitzero" since:"12"`
	// Routed means that it has a public URL.
	Routed bool `json:"routed,omitzero" since:"12"`
}

// aliasPrefix begins the key of an alias among the names that servers send to nodes. The key has no dots, so a node
// that knows no aliases ignores it.
const aliasPrefix = "alias/"

// AliasKey returns the key of an alias among the names of a rack.
func AliasKey(app AppName, alias string) string {
	return aliasPrefix + strings.ReplaceAll(strings.ToLower(alias), ".", "/") + "/" + string(app)
}

// AliasOf returns the name "alias.app" that a key stands for; false if it is not that of an alias.
func AliasOf(key string) (name string, ok bool) {
	name, ok = strings.CutPrefix(key, aliasPrefix)
	return strings.ReplaceAll(name, "/", "."), ok
}

// steadyPrefix begins the key of a steady address among the names that servers send to nodes. Like that of an alias, it
// has no dots. Its only value is the address, with the port 1 if the name of the service leads to it.
const steadyPrefix = "steady/"

// SteadyKey returns the key of the steady address of a service.
func SteadyKey(k ServiceKey) string { return steadyPrefix + k.String() }

// SteadyOf returns the service that a key stands for; false if it is not that of a steady address.
func SteadyOf(key string) (k ServiceKey, ok bool) {
	rest, ok := strings.CutPrefix(key, steadyPrefix)
	app, service, _ := strings.Cut(rest, "/")
	return ServiceKey{App: AppName(app), Service: ServiceName(service)}, ok
}

// ClaimPrefix begins the key of a claim among the names that servers send to nodes. It has no dots, and its value means
// nothing.
const ClaimPrefix = "claim/"

// ClaimKey returns the key which says that an app means a service by SERVICE.APP, even if that is a public name too.
func ClaimKey(caller AppName, k ServiceKey) string {
	return ClaimPrefix + string(caller) + "/" + k.String()
}
