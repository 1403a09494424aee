package api

import "slices"

// VolumeUse says whether a service writes to its inherited volumes, see Volume.Inherited.
type VolumeUse string

// The uses of such volumes. The zero value means that no node has looked yet, and counts as used.
const (
	VolumesUnused VolumeUse = "unused" // they contain nothing but the image's own files
	VolumesUsed   VolumeUse = "used"
)

// InheritedVolumes returns the volumes that a service has only because somebody else's image declares them.
func (s *ServiceSpec) InheritedVolumes() []Volume {
	return slices.DeleteFunc(slices.Clone(s.Volumes), func(v Volume) bool { return !v.Inherited })
}

// AsUsed returns a spec without its inherited volumes if the service is known not to use them. Ask the result
// whether two copies may run at once, but never mount its volumes. s may be nil.
func (s *Service) AsUsed(spec *ServiceSpec) *ServiceSpec {
	if s == nil || s.Inherited != VolumesUnused {
		return spec
	}
	used := *spec
	used.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(v Volume) bool { return v.Inherited })
	return &used
}

// MostCopies returns how many copies of a service can run at once without anybody changing its scale. A rolling
// deployment does not count, because it can stop the only copy first. A canary cannot.
func (s *Service) MostCopies(spec *ServiceSpec) int {
	scale := s.Override.Apply(spec.Scale)
	most := scale.Count
	if scale.Targets != nil && (s.Override == nil || s.Override.Count == nil) {
		most = max(most, scale.Max)
	}
	switch {
	case scale.Stopped:
		return 0
	case spec.Singleton || spec.Agent: // the copies of an agent are on different nodes
		return 1
	case most == 1 && spec.Canary != nil:
		return 2
	}
	return most
}

// ContestedVolume returns a volume that several copies of a service would write to, although nobody has said that they
// may. This is the only definition of that rule.
func (s *Service) ContestedVolume(spec *ServiceSpec) (Volume, bool) {
	volumes := s.AsUsed(spec).Volumes
	i := slices.IndexFunc(volumes, Volume.writtenByAll)
	if i < 0 || spec.Overlap || s.SharesVolumes || spec.Resource != "" || s.MostCopies(spec) < 2 {
		return Volume{}, false
	}
	return volumes[i], true
}

// writtenByAll reports whether all copies of its service write to the same directory.
func (v Volume) writtenByAll() bool { return v.Kept() && !v.PerCopy && !v.ReadOnly }
