package api

import (
	"slices"
	"strings"
)

// Gains returns the volumes that a service mounts where the copies of an older spec of it write to something else,
// usually their container. These volumes start with the files of those copies.
func (s *ServiceSpec) Gains(old *ServiceSpec) (gained []Volume) {
	if s.Resource != "" || old.Resource != "" || s.Once || old.Once {
		return nil
	}
	for _, v := range s.Volumes {
		mounted := slices.ContainsFunc(old.Volumes, func(o Volume) bool { return o.Path == v.Path })
		onNFS := slices.ContainsFunc(old.Mounts, func(m Mount) bool {
			return m.Share != "" && strings.HasPrefix(v.Path+"/", m.Path+"/")
		})
		if v.Kept() && !v.ReadOnly && !mounted && !onNFS {
			gained = append(gained, v)
		}
	}
	return gained
}

// Handover tells a node how files move between the container of an old copy and a volume that replaces it.
type Handover struct {
	// Leave has the paths whose files the node sets aside when this process ends.
	Leave []Leave `json:"leave,omitempty"`
	// Take has the files that go into the volumes of this process before it starts, the most important first.
	Take []OldFiles `json:"take,omitempty"`
	// TakeBack has the files that return into the container of this process, because their deployment has failed.
	TakeBack []OldFiles `json:"take_back,omitempty"`
}

// Leave is a path at which the successors of a copy have a volume.
type Leave struct {
	Path string `json:"path"`
	// Elsewhere means that the volume is on another node. The files are then reported as strays.
	Elsewhere bool `json:"elsewhere,omitempty"`
}

// OldFiles are the files that an earlier process on the same node wrote at a path.
type OldFiles struct {
	Process ProcessID   `json:"process"`
	Service ServiceName `json:"service"`
	Path    string      `json:"path"`
	// Volume is the directory of the volume that gets them, as Volume.Directory names it. Sub is the directory in it.
	Volume string `json:"volume,omitempty"`
	Sub    string `json:"sub,omitempty"`
	// Running means that nobody has asked the process to stop, so its files cannot be taken yet.
	Running bool `json:"running,omitempty"`
}
