package control

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/secrets"
)

// createToMove creates the new database, unless there is one.
func (s *Server) createToMove(ctx context.Context, m *move, r *pb.MoveResourceRequest) error {
	switch {
	case m.Done || m.toAWS && m.held != nil || !m.toAWS && m.inRack != nil:
		return nil
	case !m.toAWS:
		if err := s.waitEmptied(ctx, m); err != nil {
			return err
		}
		return s.retype(ctx, m, r)
	}
	_, options, err := s.retyped(m)
	if err != nil {
		return err
	}
	if version := versionOf(imageName(m.v, m.app.Name, m.inRack), m.kind); options["version"] == "" && version != "" {
		options["version"] = version
	}
	req := s.request(ctx, r.GetRequestId())
	id := managed.NewID(m.app.Name, m.Name, req.ids.Uint64())
	one := &state.ManagedResource{Born: m.app.Created, Spare: true, Resource: managed.Resource{
		App: m.app.Name, Name: m.Name, Type: m.kind.Type, Options: m.kind.WithDefaults(options),
	}}
	if one.Sealed, err = s.secrets.SealManaged(id, secrets.NewPassword()); err != nil {
		return err
	}
	_, err = s.propose(ctx, req, "move", state.MoveResource{ID: id, To: managed.Creating, New: one})
	return err
}

// emptiedMax limits the wait for a node that removes old data. After that, the release with the new database is
// refused, with the name of the node.
const emptiedMax = time.Minute

// waitEmptied waits until the node has removed the data of an older database, which somebody has just deleted.
func (s *Server) waitEmptied(ctx context.Context, m *move) error {
	wait, cancel := context.WithTimeout(ctx, emptiedMax)
	defer cancel()
	old := state.VolumeDir(m.app) + "/" + string(m.Name.Service())
	err := s.follow(wait, m.v, func(v *state.View) (bool, error) {
		for p := range v.ProcessesOf(api.ServiceKey{}) {
			if p.Run != nil && p.Run.Purge == old {
				return true, nil
			}
		}
		return false, nil
	})
	if ctx.Err() == nil && wait.Err() != nil {
		return nil
	}
	return err
}

var versionRule = regexp.MustCompile(`:([0-9]+(\.[0-9]+)?)[^/]*$`)

// versionOf returns the version of an image as AWS names it: an older one there could not load the data. "" leaves it
// to AWS.
func versionOf(image string, kind managed.Kind) string {
	found := versionRule.FindStringSubmatch(image)
	if found == nil {
		return ""
	}
	if kind.Plain == "postgres" {
		major, _, _ := strings.Cut(found[1], ".")
		return major
	}
	return found[1]
}

// targetInRack looks at the new database if it is in the rack.
func (m *move) targetInRack() error {
	if !m.held.Usable() {
		return api.Errorf(api.CodeUnavailable, "AWS does not have the data of resource %s ready: %s", m.Name,
			m.held.Waits(m.Name))
	}
	m.Kept = api.ResourceName(m.held.ID)
	key := api.ServiceKey{App: m.app.Name, Service: m.Name.Service()}
	switch service, ok := m.v.Service(key); {
	case m.inRack != nil:
		m.Waiting = string(m.Name) + ": it starts"
		if ok && service.Waiting != "" {
			m.Waiting = string(m.Name) + ": " + service.Waiting
		}
		for p := range m.v.LiveOf(key) {
			if p.Kind == api.KindService && p.Ready {
				m.Waiting = ""
			}
		}
	case len(m.v.VolumesOf(key)) > 0 && !m.spareVolume():
		return api.Errorf(api.CodeConflict,
			"the rack has older data of resource %s, which the move would replace; if you do not need that data, delete it first: slipway resources delete %s -a %s",
			m.Name, key.Service, m.app.Name)
	default:
		m.Takes, m.Waiting = "a minute", string(m.Name)+": the rack starts it in a moment"
	}
	return nil
}

// spareVolume reports whether the data in the rack are those of an earlier attempt: the last release with them used the
// database at AWS.
func (m *move) spareVolume() bool {
	for d := range m.v.Deployments(m.app.Name) {
		r, ok := m.v.Release(d.Release)
		if _, has := m.v.Spec(d.Release, m.Name.Service()); ok && has {
			return r.Managed[m.Name] != nil
		}
	}
	return false
}

// moveAgain returns a copy of a release whose services are stopped, or not.
func moveAgain(r *api.Release, stopped bool) *api.Release {
	changed := *r
	changed.Services = slices.Clone(r.Services)
	for i := range changed.Services {
		if changed.Services[i].Resource == "" {
			changed.Services[i].Scale.Stopped = stopped
		}
	}
	return &changed
}

// stopToMove deploys the app without its services, so that nobody writes during the copy.
func (s *Server) stopToMove(ctx context.Context, m *move, r *pb.MoveResourceRequest) error {
	if m.Stopped || m.Done {
		return nil
	}
	if m.Waiting != "" {
		return api.Errorf(api.CodeConflict, "the new database is not ready: %s", m.Waiting)
	}
	req := s.request(ctx, r.GetRequestId())
	if len(m.app.Pauses.All()) == 0 { // somebody else's pause stays as it is
		p := api.Pause{Wait: api.PauseWaitDefault, Page: api.MovingPage, Reason: api.ReasonMoving}
		if _, err := s.propose(ctx, req, "pause", state.PauseApp{App: m.app.Name, Pause: p}); err != nil {
			return err
		}
		if err := s.waitRouters(ctx); err != nil {
			return err
		}
	}
	return s.deployOnceMore(ctx, moveAgain(m.now, true), req,
		"stopped while "+string(m.Name)+" moves")
}

// changeToMove deploys the app with the new database, which has the data by now.
func (s *Server) changeToMove(ctx context.Context, m *move, r *pb.MoveResourceRequest) error {
	switch {
	case m.Done || m.v.MovingBuild(m.app.Name) != nil:
		return nil
	case !m.Stopped || m.now.ID != m.app.Release || len(m.Writers) > 0:
		return api.Errorf(api.CodeConflict,
			"app %s has run while its resource %s moved, so the copy may lack data; the app keeps the old one; try again", m.app.Name,
			m.Name)
	case m.toAWS:
		return s.retype(ctx, m, r)
	}
	changed := moveAgain(m.now, false)
	changed.Managed = maps.Clone(changed.Managed)
	delete(changed.Managed, m.Name)
	if len(changed.Managed) == 0 {
		changed.Managed = nil
	}
	return s.deployOnceMore(ctx, changed, s.request(ctx, r.GetRequestId()), "moves "+string(m.Name))
}
