package isolation

import (
	"slices"

	"slipway/api"
)

// Service is what a manifest declares about the connections of a service. The zero value is a service that no other app
// reaches, and that connects with all services of its own app.
type Service struct {
	// Ports are open to the other apps of its team, unless something else closes the service.
	Ports []Port `json:"ports,omitempty"`
	// Protected means that routers check its clients, which a direct connection would get around.
	Protected bool `json:"protected,omitempty"`
	// Networks and Isolated are those of api.ServiceSpec.
	Networks []string `json:"networks,omitempty"`
	Isolated bool     `json:"isolated,omitempty"`
}

// Port is a port of a process.
type Port struct {
	Number uint16 `json:"number"`
	UDP    bool   `json:"udp,omitempty"`
}

// IsZero reports whether the service declares nothing.
func (s Service) IsZero() bool { return len(s.Ports) == 0 && !s.Protected && !s.Separate() }

// Separate reports whether the service reaches less than the other services of its app may.
func (s Service) Separate() bool { return len(s.Networks) > 0 || s.Isolated }

// meets reports whether two services of one app may connect. A service that names no network is on all of them.
func (s Service) meets(other Service) bool {
	return len(s.Networks) == 0 || len(other.Networks) == 0 ||
		slices.ContainsFunc(s.Networks, func(network string) bool { return slices.Contains(other.Networks, network) })
}

// Service returns what is declared about a service.
func (p *Policy) Service(k api.ServiceKey) Service { return p.Apps[k.App].Services[k.Service] }
