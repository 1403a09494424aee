package machines

import (
	"context"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/api/pools"
	"slipway/raftstore/state"
	"slipway/server/control/core"
)

// pools lists the pools that have nodes or a record, sorted by name.
func (s Machines) pools(v *state.View) []pools.Pool {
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
			if s.Cfg.NextOf != nil {
				p.Next = s.Cfg.NextOf(f.Pool)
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
func (s Machines) ListPools(ctx context.Context, _ *pb.ListPoolsRequest) (*pb.Documents, error) {
	v, err := s.Read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	return core.Docs(s.pools(v), nil)
}

// PutPool sets how a pool fills its nodes, and how it gets them. The pool may have no nodes yet.
func (s Machines) PutPool(ctx context.Context, r *pb.PutPoolRequest) (*pb.Document, error) {
	p, err := pb.Unmarshal[pools.Settings](r.GetPool())
	if err != nil {
		return nil, pb.Error(err)
	}
	req := s.Request(ctx, r.GetRequestId())
	if p.Growth != nil || p.Manual {
		if err := s.setGrowth(ctx, req, &p); err != nil {
			return nil, pb.Error(err)
		}
	}
	if p.TargetGroups != nil {
		if err := s.setTargets(ctx, req, p.Name, *p.TargetGroups); err != nil {
			return nil, pb.Error(err)
		}
	}
	if p.Strategy != "" || p.Growth == nil && !p.Manual && p.TargetGroups == nil {
		if _, err := s.Propose(ctx, req, "pool", state.PutPool{Pool: p.Pool}); err != nil {
			return nil, pb.Error(err)
		}
	}
	v, err := s.Read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	all := s.pools(v)
	return core.Doc(all[slices.IndexFunc(all, func(one pools.Pool) bool { return one.Name == p.Name })], nil)
}

// setTargets sets the target groups that get the nodes of a pool.
func (s Machines) setTargets(ctx context.Context, req core.Request, pool api.PoolName, groups []string) error {
	if len(groups) > 0 && s.Cfg.CheckTargets != nil {
		if err := s.Cfg.CheckTargets(ctx, groups); err != nil {
			return err
		}
	}
	_, err := s.Propose(ctx, req, "targets", state.SetTargets{Pool: pool, Groups: groups})
	return err
}

// setGrowth sets how a pool gets its nodes.
func (s Machines) setGrowth(ctx context.Context, req core.Request, p *pools.Settings) (err error) {
	cmd := state.SetGrowth{Pool: p.Name, Growth: p.Growth}
	if p.Manual {
		cmd.Growth = nil
	} else if err := p.Growth.Check(p.Name); err != nil {
		return err
	} else if s.Cfg.CheckProvider != nil {
		if err := s.Cfg.CheckProvider(ctx, p.Name, p.Growth); err != nil {
			return err
		}
	}
	if p.Secret != "" && cmd.Growth != nil {
		if cmd.Secret, err = s.Secrets.SealWebhook(p.Growth.URL, p.Secret); err != nil {
			return err
		}
	}
	_, err = s.Propose(ctx, req, "growth", cmd)
	return err
}
