package routes

import "slipway/internal/requests"

// TakeRequests returns what all services have counted by route since the last call.
func (m *Metrics) TakeRequests() (out []requests.RouteCounts) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for key, service := range m.routes {
		out = append(out, service.ByRoute.Take(key)...)
	}
	return out
}
