package api

import (
	"slices"
	"time"
)

// WatchDefault is how long a new copy without a health check must run before it is ready. Rails and Django need several
// seconds to load, and only then find that a setting is wrong.
const WatchDefault = 10 * time.Second

// Watched returns how long a new copy must run before it is ready. If it depends on the image whether there is a
// check, the node waits instead, before it calls the copy healthy.
func (s *ServiceSpec) Watched() time.Duration {
	if s.ProvedByCommand() || s.Health.Image {
		return s.Watch
	}
	if s.Watch == 0 && (s.Health.Disabled || s.Port.Number == 0 && s.Health.Port == 0) {
		return WatchDefault
	}
	return s.Watch
}

// Limits returns how many copies above count may run while copies are replaced or moved, and how many may be missing.
// It rounds the manifest's percentages as Kubernetes does: extra copies up, and missing copies down.
func (s *ServiceSpec) Limits(count int) (extra, missing int) {
	extra, missing = (count*max(0, s.Maximum-100)+99)/100, count*(100-s.Minimum)/100
	if extra == 0 && missing == 0 {
		extra = 1 // otherwise nothing could ever move
	}
	return extra, missing
}

// WritesSharedVolume reports whether two copies on a node would write to the same directory.
func (s *ServiceSpec) WritesSharedVolume() bool {
	return slices.ContainsFunc(s.Volumes, Volume.writtenByAll)
}

// GuardsVolume reports whether a copy must not start beside the one that it replaces, because both would write to the
// same directory. A canary needs both releases at once, so it allows that, as Overlap does.
func (s *ServiceSpec) GuardsVolume() bool {
	return !s.Overlap && s.Canary == nil && s.WritesSharedVolume()
}

// Alone reports whether a service that should have count copies never has two: the old one ends before the new one
// starts.
func (s *ServiceSpec) Alone(count int) bool {
	return s.Singleton || count <= 1 && !s.Agent && s.GuardsVolume()
}

// LendsVolumes reports whether one-offs, timers and hooks get the volumes of the service. Those of a resource belong to
// its server alone: the process that tries a backup is a second server.
func (s *ServiceSpec) LendsVolumes() bool {
	return s.Resource == "" && slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Kept() })
}

// LentSlot is the slot whose volumes one-offs, timers and hooks get, if each copy has its own.
const LentSlot = 1
