package stops

import "slipway/api"

// Allowance says how far a service may be from its wanted number of copies while they are replaced. All optional stops
// of the service share it, and a rollout plans with it.
type Allowance struct {
	// Surge is how many more copies may run, not counting those that are leaving.
	Surge int
	// Missing is how many fewer copies may serve.
	Missing int
	// Alone means that no new copy starts before the last old one has ended.
	Alone bool
}

// InTurn returns the allowance of n copies whose successors must not run at the same time as they do.
func InTurn(n int) Allowance { return Allowance{Missing: n, Alone: true} }

// AllowanceOf returns the allowance of n copies. A service with one copy at 50/200 starts the new one first, unless it
// has a volume.
func AllowanceOf(spec *api.ServiceSpec, n int) Allowance {
	var a Allowance
	a.Surge, a.Missing = spec.Limits(n)
	switch {
	case spec.Alone(n):
		return InTurn(n)
	case spec.Stateful(), spec.Agent && (spec.GuardsVolume() || spec.Maximum <= 100):
		// A new copy needs the volume of an old one, or its node.
		a.Surge, a.Missing = 0, max(1, a.Missing)
	}
	return a
}
