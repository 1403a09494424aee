package control

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// Inspector answers questions about one state of a rack. It never changes anything.
type Inspector struct {
	View      *state.View
	Scheduler Scheduler
	// Env returns the environment that the next release of an app would have. It is nil if that cannot be opened.
	Env func(app api.AppName) (map[string]string, error)
	// Visible reports whether the caller may see an app. If it is nil, the caller may see all.
	Visible func(app api.AppName) bool
	// AllowPrivileged is the same as in Config.
	AllowPrivileged bool
	Now             time.Time
	IDs             *api.IDs
}

// Explain returns where copies of a service can run, and why they cannot run elsewhere.
func (q *Inspector) Explain(app, service string) (api.Explanation, error) {
	k, err := q.service(app, service)
	if err != nil {
		return api.Explanation{}, err
	}
	e, err := q.Scheduler.Explain(q.View, k)
	if spec, ok := q.View.Spec(e.Release, k.Service); ok {
		e.Balancers = spec.Balancers
	}
	return e, err
}

// WhyNot lists all reasons why a copy of a service cannot run on a node. node is an ID or a name.
func (q *Inspector) WhyNot(app, service, node string) (api.WhyNot, error) {
	k, err := q.service(app, service)
	if err != nil {
		return api.WhyNot{}, err
	}
	id, err := q.node(node)
	if err != nil {
		return api.WhyNot{}, err
	}
	return q.Scheduler.WhyNot(q.View, k, id)
}

// Capacity describes the room of every pool.
func (q *Inspector) Capacity() []api.Capacity { return q.Scheduler.Capacity(q.View) }

// service finds a service of an app that should run, or that is in the current release.
func (q *Inspector) service(app, service string) (api.ServiceKey, error) {
	k := api.ServiceKey{App: api.AppName(app), Service: api.ServiceName(service)}
	if s, ok := q.View.Service(k); ok && len(s.Want) > 0 {
		return k, nil // the newest release may not have it any more
	}
	if app == "" {
		return k, api.Errorf(api.CodeInvalid, "no app is named")
	}
	a, ok := q.View.App(k.App)
	if !ok {
		var known []string
		for a := range q.View.Apps() {
			known = append(known, string(a.Name))
		}
		return k, api.NotFoundSee("app", app, known, "slipway apps")
	}
	var known []string
	for s := range q.View.Services(k.App) {
		known = append(known, string(s.Key.Service))
	}
	if _, ok := currentRelease(q.View, a); ok || len(known) == 0 {
		_, _, err := findService(q.View, a, service)
		k.Service = api.ServiceName(serviceName(q.View, a, service))
		return k, err
	}
	return k, api.NotFoundSee("service", service, known, "slipway ps services -a "+app)
}

// node finds a node by its ID, or by its name if only one has it.
func (q *Inspector) node(ref string) (api.NodeID, error) {
	if n, ok := q.View.Node(api.NodeID(ref)); ok {
		return n.ID, nil
	}
	var known []string
	var named []api.NodeID
	for n := range q.View.Nodes() {
		known = append(known, string(n.ID), n.Name)
		if n.Name == ref {
			named = append(named, n.ID)
		}
	}
	switch len(named) {
	case 0:
		return "", api.NotFoundSee("node", ref, known, "slipway nodes")
	case 1:
		return named[0], nil
	}
	return "", api.Errorf(api.CodeConflict, "%d nodes have the name %q; name one by its ID, see: slipway nodes",
		len(named), ref)
}

// inspector returns an Inspector of a view.
func (s *Server) inspector(v *state.View) *Inspector {
	return &Inspector{
		View: v, Scheduler: s.cfg.Scheduler, AllowPrivileged: s.cfg.AllowPrivileged, Now: s.cfg.Now(),
		IDs: api.NewIDs(s.cfg.Rand()),
		Env: func(app api.AppName) (map[string]string, error) {
			newest, ok := releases.Newest(v, app)
			if !ok {
				return nil, nil
			}
			return s.releases.Values(newest)
		},
	}
}

// Explain returns where copies of a service can run, and why they cannot run elsewhere.
func (s *Server) Explain(ctx context.Context, r *pb.ServiceRequest) (*api.Explanation, error) {
	v, _, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	return document(s.inspector(v).Explain(r.GetApp(), r.GetService()))
}

// WhyNot lists all reasons why a copy of a service cannot run on a node.
func (s *Server) WhyNot(ctx context.Context, r *pb.WhyNotRequest) (*api.WhyNot, error) {
	v, _, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	return document(s.inspector(v).WhyNot(r.GetApp(), r.GetService(), r.GetNode()))
}

// Capacity describes the room of every pool.
func (s *Server) Capacity(ctx context.Context, _ *pb.CapacityRequest) ([]api.Capacity, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	return s.inspector(v).Capacity(), nil
}
