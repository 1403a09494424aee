package api

import "time"

// AuthorityStage is the stage of a CA of the rack.
type AuthorityStage string

// The stages of a CA, in order.
const (
	// AuthorityAdded is trusted, but does not sign yet.
	AuthorityAdded AuthorityStage = "added"
	// AuthoritySigning signs the certificates of machines. There is always exactly one.
	AuthoritySigning AuthorityStage = "signing"
	// AuthorityLeaving no longer signs, and is trusted until no machine needs it.
	AuthorityLeaving AuthorityStage = "leaving"
)

// Authority is a rack CA, without its key.
type Authority struct {
	Fingerprint string         `json:"fingerprint"` // SHA-256 of the certificate, hex
	Stage       AuthorityStage `json:"stage"`
	Created     time.Time      `json:"created"`
	Since       time.Time      `json:"since,omitzero"` // when it started to sign
	Until       time.Time      `json:"until"`          // when its certificate expires
	Certificate string         `json:"certificate"`    // PEM
	// Behind lists the machines that are not ready for the next stage of its replacement, whether or not the
	// replacement waits for them.
	Behind []Laggard `json:"behind,omitempty"`
}

// Laggard is a machine that is not ready for the next stage of the replacement of a CA.
type Laggard struct {
	Machine string `json:"machine"` // "node/<id>" or "server/<id>"
	Name    string `json:"name"`
	Why     string `json:"why"`
	// Waited reports whether the replacement waits for the machine.
	Waited bool `json:"waited"`
}

// String returns text such as "node/n3 (web-3): it is down".
func (l Laggard) String() string { return l.Machine + " (" + l.Name + "): " + l.Why }
