package isolation

import (
	"net/netip"

	"slipway/api"
)

// SurveyKind is the kind of stream that asks a node for its Survey.
const SurveyKind = "survey"

// Survey is what an upgrade needs from a node besides its Report, which has no ports and lacks old connections.
type Survey struct {
	Connections []Connection `json:"connections"`
	// Listeners has the ports on which each running process listens. It lacks those that could not be inspected.
	Listeners map[api.ProcessID][]Port `json:"listeners"`
}

// Connection stands for the open connections from one process to a port of another.
type Connection struct {
	From netip.Addr `json:"from"`
	To   netip.Addr `json:"to"`
	Port Port       `json:"port"`
}
