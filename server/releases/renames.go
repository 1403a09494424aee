package releases

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

// DataFate is what a deployment does with the data of a resource or a volume.
type DataFate string

// The fates of data.
const (
	DataLeft    DataFate = "left"    // it stays on its node, but nothing uses it any more
	DataReturns DataFate = "returns" // it was left behind earlier, and is used again as it was then
	DataCarried DataFate = "carried" // it stays in use under another name
	DataEmpty   DataFate = "empty"   // there is none yet
)

// DataChange describes a resource or a volume whose use differs between two releases.
type DataChange struct {
	Fate DataFate
	// Name is "resource db", "volume files" or "volume data of service web". From is the former Name of carried data.
	Name, From string
	// Service uses the data, or has used it until now. Resource is its type, or "" if it is no resource.
	Service  api.ServiceName
	Resource string
	// Home is the service of the data's volume records, and Directory is the volume in them, without a slot.
	Home      api.ServiceName
	Directory string
	// Advice names the line that would keep data that is left behind; "" if the change does not look like a rename.
	Advice string
}

// DataChanges compares the data in the rack that two releases use. records are the volume records of their app. The
// data that is left behind comes first.
func DataChanges(records []*api.VolumeRecord, before, next []api.ServiceSpec) (all []DataChange) {
	filled := filledPlaces(records)
	old, now := volumeUses(before), volumeUses(next)
	var empty []volumeUse
	var others []DataChange
	for _, use := range now {
		switch i := slices.IndexFunc(old, use.samePlace); {
		case i < 0 && filled[use.place]:
			others = append(others, use.change(DataReturns))
		case i < 0:
			empty = append(empty, use)
			others = append(others, use.change(DataEmpty))
		case filled[use.place] && old[i].name() != use.name():
			change := use.change(DataCarried)
			change.From = old[i].name()
			others = append(others, change)
		}
	}
	for _, use := range old {
		if filled[use.place] && !slices.ContainsFunc(now, use.samePlace) {
			change := use.change(DataLeft)
			change.Advice = renameAdvice(use, empty, next)
			all = append(all, change)
		}
	}
	return append(all, others...)
}

// placeOfData is a directory in a home. If each copy has its own, it stands for all of them.
type placeOfData struct {
	home      api.ServiceName
	directory string
	perCopy   bool
}

// filledPlaces returns the places that have data.
func filledPlaces(records []*api.VolumeRecord) map[placeOfData]bool {
	filled := map[placeOfData]bool{}
	for _, record := range records {
		for _, dir := range record.Current.Used {
			name, _, perCopy := strings.Cut(dir, "@")
			filled[placeOfData{record.Service, name, perCopy}] = true
		}
	}
	return filled
}

// volumeUse is a kept volume with the first service that mounts it.
type volumeUse struct {
	spec   *api.ServiceSpec
	volume api.Volume
	place  placeOfData
}

func volumeUses(services []api.ServiceSpec) (all []volumeUse) {
	seen := map[placeOfData]bool{}
	for i := range services {
		spec := &services[i]
		for _, volume := range spec.Volumes {
			if place := placeOf(spec, volume); volume.Kept() && !seen[place] {
				seen[place] = true
				all = append(all, volumeUse{spec, volume, place})
			}
		}
	}
	return all
}

func (u volumeUse) samePlace(other volumeUse) bool { return u.place == other.place }

func (u volumeUse) change(fate DataFate) DataChange {
	return DataChange{
		Fate: fate, Name: u.name(), Service: u.spec.Name, Resource: u.spec.Resource,
		Home: u.place.home, Directory: u.place.directory,
	}
}

func (u volumeUse) name() string {
	switch {
	case u.spec.Resource != "":
		return "resource " + string(u.spec.ResourceName())
	case u.volume.Shared:
		return "volume " + u.volume.ManifestName()
	}
	return fmt.Sprintf("volume %s of service %s", u.volume.ManifestName(), u.spec.Name)
}

// renameAdvice names the lines that would give data to one of the volumes that start empty. A volume at the same path
// is the likeliest successor.
func renameAdvice(left volumeUse, empty []volumeUse, next []api.ServiceSpec) string {
	var likely, possible []string
	for _, heir := range empty {
		switch lines := strings.Join(renameLines(left, heir, next), " and "); {
		case lines == "":
		case heir.volume.Path == left.volume.Path:
			likely = append(likely, lines)
		default:
			possible = append(possible, lines)
		}
	}
	if len(likely) == 0 {
		likely = possible
	}
	if len(likely) == 0 {
		return ""
	}
	advice := "if this is a rename, keep the data by adding " + strings.Join(likely[:min(len(likely), 3)], ", or ")
	if slices.ContainsFunc(next, func(s api.ServiceSpec) bool { return s.Docker != "" }) {
		advice += " (in a Compose file, under its x-slipway key; for a mounted path, under x-slipway.volumes at the top)"
	}
	return advice
}

// renameLines returns the lines that give the data of one volume to another; nil if no line can.
func renameLines(left, heir volumeUse, next []api.ServiceSpec) (lines []string) {
	switch {
	case left.spec.Resource != heir.spec.Resource, left.volume.PerCopy != heir.volume.PerCopy,
		left.volume.Shared && !heir.volume.Shared:
		return nil
	case left.spec.Resource != "":
		return []string{fmt.Sprintf(`"renamedFrom: %s" to resource %s`, left.spec.ResourceName(), heir.spec.ResourceName())}
	case !left.volume.Shared && left.spec.DataName() != heir.spec.DataName():
		if slices.ContainsFunc(next, func(s api.ServiceSpec) bool { return s.Name == left.spec.Name }) {
			return nil
		}
		lines = append(lines, fmt.Sprintf(`"renamedFrom: %s" to service %s`, left.spec.Name, heir.spec.Name))
	}
	switch from, to := left.volume.ManifestName(), heir.volume.ManifestName(); {
	case from == to:
	case heir.volume.Shared:
		lines = append(lines, fmt.Sprintf(`"renamedFrom: %s" to volume %s`, from, to))
	default:
		lines = append(lines, fmt.Sprintf(`"volumesRenamedFrom: {%s: %s}" to service %s`, to, from, heir.spec.Name))
	}
	return lines
}
