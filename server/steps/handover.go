package steps

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// LiveDonors returns the copies that must end before a process of a service mounts its volumes, because these volumes
// get their files.
func LiveDonors(v *state.View, release api.ReleaseID, spec *api.ServiceSpec) []state.Donor {
	if !spec.LendsVolumes() {
		return nil
	}
	return slices.DeleteFunc(v.Donors(release, spec.Home()), func(d state.Donor) bool {
		return !d.Live() || !slices.ContainsFunc(spec.Volumes, func(own api.Volume) bool {
			return own.Directory(api.LentSlot) == d.Volume.Directory(api.LentSlot)
		})
	})
}

// GainsVolume reports whether a release gives a service of an earlier one a volume at a new path.
func GainsVolume(v *state.View, from, to api.ReleaseID) bool {
	r, ok := v.Release(from)
	return ok && slices.ContainsFunc(r.Services, func(old api.ServiceSpec) bool {
		heir, ok := v.HeirIn(to, &old)
		return ok && len(heir.Gains(&old)) > 0
	})
}

// NoHandover returns why the files of a running copy cannot go into a new volume of its service; "" if they can.
func NoHandover(v *state.View, svc *api.Service, spec *api.ServiceSpec, release api.ReleaseID) string {
	scale := svc.Scaled(spec.Scale)
	for _, d := range LiveDonors(v, release, spec) {
		n, ok := v.Node(d.Node)
		if !ok || d.Heir.Name != spec.Name || !d.Running() || d.Observed.Healthy.IsZero() || n.Status != api.NodeReady ||
			scale.Count == 0 || spec.Stateful() && d.Slot > scale.Count {
			continue
		}
		why := ""
		switch node := v.HeirNode(d, release); {
		case node != "" && node != n.ID:
			continue
		case api.ParseLevel(n.Attributes[api.AttributeLevel]) < state.HandoverLevel:
			why = "runs a version of Slipway that cannot move them; upgrade the node"
		case !v.SuitsSharers(n, release, spec):
			why = "does not match the new pool or constraints; add the volume in a deployment of its own first"
		case node == "":
			why = "takes no new processes; see: slipway nodes"
		default:
			why = refusal(v, n, d.Process, spec, scale.Ask, release)
		}
		if why != "" {
			return fmt.Sprintf("the files for its new volume at %s are on node %s, which %s", d.Volume.Path, n.Name, why)
		}
	}
	return ""
}
