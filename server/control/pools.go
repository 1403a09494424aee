package control

import (
	"context"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/raftstore/state"
)

// pools lists the pools that have nodes or a record, sorted by name.
func (s *Server) pools(v *state.View) []pools.Pool {
	found := map[api.PoolName]pools.Pool{}
	get := func(name api.PoolName) pools.Pool {
		if p, ok := found[name]; ok {
			return p
		}
		return pools.Pool{Pool: api.Pool{Name: name, Strategy: api.BinPack}}
	}
	for p := range v.Pools() {
		found[p.Name] = pools.Pool{Pool: *p}
	}
	for n := range v.Nodes() {
		p := get(n.Pool)
		p.Nodes++
		found[n.Pool] = p
	}
	for f := range v.Fleets() {
		p := get(f.Pool)
		for _, m := range f.Machines {
			p.Machines = append(p.Machines, m.Machine)
		}
		p.Monthly = f.Price * float64(len(f.Machines))
		if !f.Manual {
			p.Growth = &f.Growth
			if s.cfg.NextOf != nil {
				p.Next = s.cfg.NextOf(f.Pool)
			}
		}
		found[f.Pool] = p
	}
	if c, ok := v.Cloud(); ok {
		for _, t := range c.Targets {
			p := get(t.Pool)
			p.TargetGroups, p.TargetProblem = t.Groups, t.Problem
			found[t.Pool] = p
		}
	}
	out := []pools.Pool{}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		out = append(out, found[name])
	}
	return out
}

// ListPools lists the pools.
func (s *Server) ListPools(ctx context.Context, _ *pb.ListPoolsRequest) ([]pools.Pool, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	return s.pools(v), nil
}

// PutPool sets how a pool fills its nodes, and how it gets them. The pool may have no nodes yet.
func (s *Server) PutPool(ctx context.Context, r *pb.PutPoolRequest) (*pools.Pool, error) {
	p, err := pb.Unmarshal[pools.Settings](r.GetPool())
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	if p.Growth != nil || p.Manual {
		if err := s.setGrowth(ctx, req, &p); err != nil {
			return nil, err
		}
	}
	if p.TargetGroups != nil {
		if err := s.setTargets(ctx, req, p.Name, *p.TargetGroups); err != nil {
			return nil, err
		}
	}
	if p.Strategy != "" || p.Growth == nil && !p.Manual && p.TargetGroups == nil {
		if _, err := s.propose(ctx, req, "pool", state.PutPool{Pool: p.Pool}); err != nil {
			return nil, err
		}
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	for _, pool := range s.pools(v) {
		if pool.Name == p.Name {
			return &pool, nil
		}
	}
	// The request has removed the last setting of a pool without nodes.
	return &pools.Pool{Pool: api.Pool{Name: p.Name, Strategy: api.BinPack}}, nil
}

// setTargets sets the target groups that get the nodes of a pool.
func (s *Server) setTargets(ctx context.Context, req request, pool api.PoolName, groups []string) error {
	if len(groups) > 0 && s.cfg.CheckTargets != nil {
		if err := s.cfg.CheckTargets(ctx, groups); err != nil {
			return err
		}
	}
	_, err := s.propose(ctx, req, "targets", state.SetTargets{Pool: pool, Groups: groups})
	return err
}

// setGrowth sets how a pool gets its nodes.
func (s *Server) setGrowth(ctx context.Context, req request, p *pools.Settings) (err error) {
	cmd := state.SetGrowth{Pool: p.Name, Growth: p.Growth}
	if p.Manual {
		cmd.Growth = nil
	} else if err := p.Growth.Check(p.Name); err != nil {
		return err
	} else if s.cfg.CheckProvider != nil {
		if err := s.cfg.CheckProvider(ctx, p.Name, p.Growth); err != nil {
			return err
		}
	}
	if p.Secret != "" && cmd.Growth != nil {
		if cmd.Secret, err = s.secrets.SealWebhook(p.Growth.URL, p.Secret); err != nil {
			return err
		}
	}
	_, err = s.propose(ctx, req, "growth", cmd)
	return err
}
