package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// newNodesMax limits the nodes that one question adds.
const newNodesMax = 10_000

// WhatIf returns the effects of a change.
func (q *Inspector) WhatIf(r *pb.WhatIfRequest) (api.WhatIf, error) {
	c, err := q.change(r)
	if err != nil {
		return api.WhatIf{}, err
	}
	w, err := q.Scheduler.WhatIf(q.View, c, q.Now, q.IDs)
	if w.Quota = releases.QuotaRefusal(q.View, api.AppName(r.GetApp()), c); w.Quota != "" {
		w.Fits = false
	}
	return w, err
}

// change parses a request.
func (q *Inspector) change(r *pb.WhatIfRequest) (c api.Change, err error) {
	switch k := r.GetChange().(type) {
	case *pb.WhatIfRequest_RemoveNode:
		c.Remove, err = q.node(k.RemoveNode)
	case *pb.WhatIfRequest_DrainNode:
		c.Drain, err = q.node(k.DrainNode)
	case *pb.WhatIfRequest_AddNodes:
		c.Nodes = int(k.AddNodes.GetCount())
		c.Add, err = q.newNode(k.AddNodes)
	case *pb.WhatIfRequest_Scale:
		c.Scale, err = q.newScale(r.GetApp(), k.Scale.GetCounts())
	case *pb.WhatIfRequest_Deploy:
		c.App = api.AppName(r.GetApp())
		c.Deploy, err = q.newServices(c.App, k.Deploy, r.GetSet())
	default:
		err = api.Errorf(api.CodeInvalid, "nothing to change: name a node, a scale or a manifest")
	}
	return c, err
}

// newNode parses a new node. What the request does not say is taken from what all nodes of the rack have in common.
// Otherwise a service that requires node.arch = amd64 would not fit on it.
func (q *Inspector) newNode(r *pb.NewNodes) (*api.Node, error) {
	asked, err := pb.Unmarshal[api.Node](r.GetNode())
	if err != nil {
		return nil, err
	}
	n := &api.Node{Capacity: asked.Capacity, Reserved: asked.Reserved, Pool: asked.Pool,
		Labels: asked.Labels, Devices: asked.Devices}
	if n.Pool == "" {
		n.Pool = api.DefaultPool
	}
	n.Attributes, n.Capacity.Disk = q.common(asked.Capacity.Disk)
	maps.Copy(n.Attributes, asked.Attributes)
	switch c := n.Capacity; {
	case r.GetCount() < 1 || r.GetCount() > newNodesMax:
		return nil, api.Errorf(api.CodeInvalid, "%d new nodes are not within 1 to %d", r.GetCount(), newNodesMax)
	case c.CPU < cpuMin || c.CPU > cpuMax:
		return nil, api.Errorf(api.CodeInvalid, "a new node: cpu %d is not within %d to %d (1000 is one core)", c.CPU,
			cpuMin, cpuMax)
	case c.Memory < memoryMin || c.Memory > memoryMax:
		return nil, api.Errorf(api.CodeInvalid, "a new node: memory %s is not within %s to %s", c.Memory,
			memoryMin, memoryMax)
	case c.Disk < 0:
		return nil, api.Errorf(api.CodeInvalid, "a new node: disk %s is below zero", c.Disk)
	}
	if err := api.CheckName("pool", string(n.Pool)); err != nil {
		return nil, err
	}
	return n, nil
}

// common returns the attributes that all nodes have in common, and the disk of a new node: as requested, or else that
// of the smallest node.
func (q *Inspector) common(disk api.Bytes) (map[string]string, api.Bytes) {
	attributes, asked, first := map[string]string{}, disk > 0, true
	for n := range q.View.Nodes() {
		if first {
			maps.Copy(attributes, n.Attributes)
		}
		maps.DeleteFunc(attributes, func(name, value string) bool { return n.Attributes[name] != value })
		if !asked && (first || n.Capacity.Disk < disk) {
			disk = n.Capacity.Disk
		}
		first = false
	}
	return attributes, disk
}

// newScale parses new counts of services.
func (q *Inspector) newScale(app string, counts map[string]int64) (map[api.ServiceKey]int, error) {
	if len(counts) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "nothing to change: name a service and its count, such as web=3")
	}
	out := map[api.ServiceKey]int{}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		k, err := q.service(app, name)
		if err != nil {
			return nil, err
		}
		n := counts[name]
		if n < 0 || n > countMax {
			return nil, api.Errorf(api.CodeInvalid, "service %q: count %d is not within 0 to %d", name, n, countMax)
		}
		if spec, ok := q.spec(k); ok && spec.Agent {
			return nil, api.Errorf(api.CodeInvalid, "service %q runs once on every node; its count cannot be set", name)
		} else if ok && spec.Singleton && n > 1 {
			return nil, api.Errorf(api.CodeInvalid, "service %q is a singleton; its count cannot be %d", name, n)
		}
		out[k] = int(n)
	}
	return out, nil
}

// spec returns a service as it is in the newest release that should run.
func (q *Inspector) spec(k api.ServiceKey) (*api.ServiceSpec, bool) {
	s, ok := q.View.Service(k)
	if !ok || len(s.Want) == 0 {
		return q.View.SpecFor(k)
	}
	return q.View.Spec(s.Want[0].Release, k.Service)
}

// newServices reads a manifest as a deployment of the app would, with the overrides of `slipway scale`.
func (q *Inspector) newServices(app api.AppName, text string, set map[string]string) ([]api.ServiceSpec, error) {
	if err := api.CheckName("app", string(app)); err != nil {
		return nil, err
	}
	if text == "" {
		return nil, api.Errorf(api.CodeInvalid, "nothing to change: the manifest is empty")
	}
	options := manifest.Options{SkipRequired: true, AllowPrivileged: q.AllowPrivileged, CheckHostPaths: true}
	options.Running, options.KeptDefaults = releases.RunningResources(q.View, app), releases.KeptDefaults(q.View, app)
	if q.Env != nil {
		var err error
		if options.Env, err = q.Env(app); err != nil {
			return nil, err
		}
	}
	if len(set) > 0 {
		env := map[string]string{}
		maps.Copy(env, options.Env)
		maps.Copy(env, set)
		options.Env = env
	}
	m, err := releases.LoadRenamed(q.View, app, text, options)
	if err != nil {
		return nil, fmt.Errorf("the manifest cannot be deployed: %w", err)
	}
	specs := releases.SizedSpecs(m)
	if len(specs) == 0 {
		return nil, api.Errorf(api.CodeInvalid, "the manifest has no services")
	}
	releases.LeaveToOthers(q.View, app, specs)
	if err := releases.PlaceVolumes(q.View, app, specs); err != nil {
		return nil, err
	}
	if err := checkHosts(q.View, app, specs, q.Visible); err != nil {
		return nil, err
	}
	for i := range specs {
		if s, ok := q.View.Service(api.ServiceKey{App: app, Service: specs[i].Name}); ok {
			specs[i].Scale = s.Scaled(specs[i].Scale)
		}
	}
	return specs, nil
}

// WhatIf returns the effects of a change on the apps that the caller may see.
func (s *Server) WhatIf(ctx context.Context, r *pb.WhatIfRequest) (*api.WhatIf, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	if r.GetApp() != "" {
		if err := s.whatIfApp(ctx, v, r); err != nil {
			return nil, err
		}
	}
	q := s.inspector(v)
	q.Visible = func(app api.AppName) bool { return s.cfg.Callers.Visible(ctx, app) }
	w, err := q.WhatIf(r)
	if err != nil {
		return nil, err
	}
	if w.Plan, err = s.dryRun(ctx, v, r); err != nil {
		return nil, err
	}
	w.Evictions = s.visibleEvictions(ctx, w.Evictions)
	all := len(w.Services)
	w.Services = slices.DeleteFunc(w.Services, func(x api.WhatIfService) bool {
		return !s.cfg.Callers.Visible(ctx, x.App)
	})
	if len(w.Services) < all {
		w.Fits = w.Quota == "" && !slices.ContainsFunc(w.Services, func(x api.WhatIfService) bool { return x.Missing > 0 })
	}
	return &w, nil
}

// whatIfApp checks the app that a question is about. For a first deployment, the app need not exist, unless its name
// looks like a typo of another one.
func (s *Server) whatIfApp(ctx context.Context, v *state.View, r *pb.WhatIfRequest) error {
	_, err := s.findApp(ctx, v, r.GetApp())
	if _, deploy := r.GetChange().(*pb.WhatIfRequest_Deploy); !deploy || api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	var known []string
	for a := range v.Apps() {
		if s.cfg.Callers.Visible(ctx, a.Name) {
			known = append(known, string(a.Name))
		}
	}
	if api.Nearest(r.GetApp(), known) != "" {
		return err
	}
	return nil
}

// visibleEvictions returns the evictions in the apps that the caller may see.
func (s *Server) visibleEvictions(ctx context.Context, all []api.Eviction) []api.Eviction {
	return slices.DeleteFunc(all, func(e api.Eviction) bool { return !s.cfg.Callers.Visible(ctx, e.App) })
}
