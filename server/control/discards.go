package control

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// confirmStop must precede each change that a user asks for and that stops copies of an app, other than a deployment.
// It refuses the call if that would discard files outside of volumes without consent, and remembers a consent.
func (s *Server) confirmStop(
	ctx context.Context, req request, v *state.View, a *api.App, action string, copies []*api.Process,
) error {
	agreed, err := releases.ReviewStop(v, a, copies, action, req.consent)
	for _, cmd := range agreed {
		if _, err := s.propose(ctx, req, "discard/"+string(cmd.Key.Service), cmd); err != nil {
			return err
		}
	}
	return err
}

// copiesWhere returns the running copies of an app whose services meet a condition.
func copiesWhere(v *state.View, a *api.App, meets func(*api.ServiceSpec) bool) (all []*api.Process) {
	for p := range v.ProcessesOfApp(a.Name) {
		if spec, ok := v.Spec(p.Release, p.Service); ok && p.Kind == api.KindService && p.Live() && meets(spec) {
			all = append(all, p)
		}
	}
	return all
}

// allCopies returns the running copies of an app.
func allCopies(v *state.View, a *api.App) []*api.Process {
	return copiesWhere(v, a, func(*api.ServiceSpec) bool { return true })
}

// copiesOnVolume returns the running copies that stop while the contents of a volume are replaced.
// The volume belongs to the app from, which is another one if a restore takes its backup.
func copiesOnVolume(v *state.View, a *api.App, from api.AppName, id api.VolumeID) []*api.Process {
	r, ok := v.Volume(from, id)
	if !ok {
		return nil
	}
	all := copiesWhere(v, a, func(spec *api.ServiceSpec) bool { return spec.Pinned() && spec.HomeIn(from) == r.Key() })
	return slices.DeleteFunc(all, func(p *api.Process) bool {
		spec, _ := v.Spec(p.Release, p.Service)
		return spec.Stateful() && p.Slot != r.Slot
	})
}

// copiesRestored returns the running copies that a restore stops.
func copiesRestored(v *state.View, a *api.App, cmd *state.BeginOwnedRestore) []*api.Process {
	switch {
	case cmd.Whole != nil:
		return copiesWhere(v, a, (*api.ServiceSpec).Pinned)
	case cmd.Files == nil:
		return nil
	case cmd.Files.Rescue == nil:
		return copiesOnVolume(v, a, cmd.Files.From, cmd.Files.Volume)
	}
	p, ok := v.Process(cmd.Files.Rescue.Process)
	return copiesWhere(v, a, func(spec *api.ServiceSpec) bool { return ok && spec.Pinned() && spec.Name == p.Service })
}

// copiesLinkedTo returns the running copies that have the address of a resource.
func copiesLinkedTo(v *state.View, a *api.App, resource api.ResourceName) []*api.Process {
	return copiesWhere(v, a, func(spec *api.ServiceSpec) bool {
		return slices.ContainsFunc(spec.Resources, func(link string) bool {
			name, _ := links.Read(link)
			return api.ResourceName(name) == resource
		})
	})
}
