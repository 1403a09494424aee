package processes

import (
	"context"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// ownDeleted returns the ID of the deleted app that a token for some apps means with a name or an ID. The apps of
// others do not exist for it. For other callers, it returns ref.
func (s Processes) ownDeleted(ctx context.Context, ref string) (string, error) {
	v, err := s.Read(ctx)
	if err != nil {
		return "", err
	}
	t, limited := s.LimitedToken(ctx, v)
	if !limited {
		return ref, nil
	}
	if a, ok := v.App(api.AppName(ref)); ok && a.Deleting {
		return "", state.StillStopping(a.Name)
	}
	own := slices.DeleteFunc(slices.Collect(v.DeletedApps()), func(d *state.DeletedApp) bool {
		return !v.Reaches(t, &d.App) || d.ID != ref && string(d.App.Name) != ref
	})
	switch len(own) {
	case 0:
		return "", api.NotFoundSee("deleted app", ref, nil, "slipway apps undelete")
	case 1:
		return own[0].ID, nil
	}
	return "", state.SeveralDeleted(len(own), ref)
}
