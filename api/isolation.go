package api

import "time"

// AttributeNoIsolation is the attribute that says why a node cannot keep apps apart. Other nodes do not have it.
const AttributeNoIsolation = "network.no-isolation"

// NoIsolationRemedy says how to repair a node that cannot keep apps apart.
const NoIsolationRemedy = "run `slipwayd check --role agent` there, apply its fixes, and restart the agent"

// NoIsolation returns why a node cannot keep apps apart; "" if it can.
func (n *Node) NoIsolation() string { return n.Attributes[AttributeNoIsolation] }

// Allowance lets another app call every port of a service, although no manifest says so. It comes from an upgrade or
// from an admin. It has no effect while the service has an allow list, or while the caller is confined.
type Allowance struct {
	From    AppName     `json:"from,omitzero" since:"16"`
	Service ServiceName `json:"service,omitzero" since:"16"`
}

// Network says which apps may call each other, and which have done so.
type Network struct {
	// ClosedByDefault means that an app reaches only what was declared for it. It is false until an upgrade from version
	// 0.6 is finished.
	ClosedByDefault bool `json:"closed_by_default"`
	// Closed means that an admin has closed all apps of the rack, including their declared ports.
	Closed bool `json:"closed"`
	// Rules has each service that a manifest, a team or an admin closes, and Confined the apps that may call no other.
	Rules    []AllowRule `json:"rules"`
	Confined []AppName   `json:"confined"`
	Calls    []Call      `json:"calls"`
	// Allowances has the services that are open to some apps by an Allowance. Needed has the allow lists that would
	// replace these. They also name the apps that have called a service without one, because a list refuses all others.
	Allowances []AllowRule `json:"allowances"`
	Needed     []AllowRule `json:"needed"`
	// Behind has the nodes that may not enforce the rules, or whose calls are missing, with the reason.
	Behind map[string]string `json:"behind,omitempty"`
}

// AllowRule lists the other apps that may call a service.
type AllowRule struct {
	App     AppName     `json:"app"`
	Service ServiceName `json:"service"`
	Allow   []AppName   `json:"allow"`
	// Linked are the apps that may call it because they link it as a shared resource.
	Linked []AppName `json:"linked,omitempty"`
	// Hidden is how many more apps belong in these lists, which the token may not see.
	Hidden int `json:"hidden,omitempty"`
	// By says what closes it: "manifest", "app", "rack" or "team". It is set only in Network.Rules.
	By string `json:"by,omitempty"`
}

// InManifest returns the section of the manifest that declares a service, and its name there.
func (s ServiceName) InManifest() (section, name string) {
	if s.Resource().Service() == s {
		return "resources", string(s.Resource())
	}
	return "services", string(s)
}

// Call counts the connections, and the requests through routers, from one service to a service of another app. The
// names of an app that the token may not see are "".
type Call struct {
	FromApp     AppName     `json:"from_app"`
	FromService ServiceName `json:"from_service"`
	App         AppName     `json:"app"`
	Service     ServiceName `json:"service"`
	Passed      uint64      `json:"passed"`
	Refused     uint64      `json:"refused"`
	LastPassed  time.Time   `json:"last_passed,omitzero"`
	LastRefused time.Time   `json:"last_refused,omitzero"`
	// Refusal says why such a call is refused now; "" if it is allowed.
	Refusal string `json:"refusal,omitempty"`
}

// Callee returns the service that was called.
func (c *Call) Callee() ServiceKey { return ServiceKey{App: c.App, Service: c.Service} }

// RefusedLately reports whether the last refusal is recent enough to be a trouble.
func (c *Call) RefusedLately(now time.Time) bool { return now.Sub(c.LastRefused) < 15*time.Minute }

// Last returns the time of the last call.
func (c *Call) Last() time.Time {
	if c.LastRefused.After(c.LastPassed) {
		return c.LastRefused
	}
	return c.LastPassed
}
