package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/api/pools"
	"slipway/cmd/slipway/shell"
)

// login connects the shell to the rack, and returns its name on this computer. The secrets of the first server leave
// the bucket only when the login is saved and has worked.
func (s *Stack) login(ctx context.Context, addr string) (name string, err error) {
	conf, err := s.shell.LoadConfig()
	if err != nil {
		return "", err
	}
	name, access, err := s.access(ctx, conf, addr)
	if err != nil {
		return "", err
	}
	return name, s.step("Logging in at "+addr, func() error {
		if s.shell.Rack, err = client.Dial(ctx, access); err != nil {
			return err
		}
		if err := s.await(ctx, func() (string, error) { return s.answers(ctx) }); err != nil {
			return err
		}
		conf.Racks[name], conf.Current = access, name
		if err := s.shell.SaveConfig(conf); err != nil {
			return err
		}
		return s.files().remove(ctx, adminFile, serverFile)
	})
}

// nameIn returns the name under which this computer knows the rack, or else one that no other rack has. Racks behind a
// tunnel share their address, so only the CA tells them apart.
func (s *Stack) nameIn(conf shell.Config, rack client.Context) string {
	names := slices.DeleteFunc(conf.Names(), func(name string) bool { return conf.Racks[name].Addr != rack.Addr })
	for _, name := range names {
		if strings.TrimSpace(conf.Racks[name].CA) == strings.TrimSpace(rack.CA) {
			return name
		}
	}
	if rack.Token == "" && len(names) > 0 { // no login is replaced, and the rack may have a newer CA than the bucket
		return names[0]
	}
	name := s.Name
	for n := 2; conf.Racks[name].Addr != ""; n++ {
		name = fmt.Sprint(s.Name, "-", n)
	}
	return name
}

// access returns the login that the first server has put into the bucket, or else the saved one, with its name.
func (s *Stack) access(ctx context.Context, conf shell.Config, addr string) (string, client.Context, error) {
	token, err := s.files().get(ctx, adminFile)
	ca, other := s.files().get(ctx, trustFile)
	found := client.Context{Addr: addr, CA: ca, Token: strings.TrimSpace(token)}
	name := s.nameIn(conf, found)
	switch err = cmp.Or(err, other); {
	case err != nil || found.Token != "":
		return name, found, err
	case conf.Racks[name].Token != "":
		return name, conf.Racks[name], nil
	}
	return name, found, api.Errorf(api.CodeDenied, "rack %s runs, but this computer has no login, and the bucket has none "+
		"either; get a token from who has installed it, and run: slipway login %s --ca FILE", s.Name, addr)
}

// answers says what is missing while the rack does not answer. A new balancer takes some minutes.
func (s *Stack) answers(ctx context.Context) (string, error) {
	_, err := s.shell.Rack.Rack(ctx)
	if code := api.CodeOf(err); err != nil && (code == api.CodeUnavailable || code == api.CodeNotLeader) {
		return fmt.Sprintf("an answer of the rack, for which this computer must be in the network of --admins (%v)", err), nil
	}
	return "", err
}

// configure gives the rack the account and the pool, unless it has them: an admin may have changed them since.
func (s *Stack) configure(ctx context.Context, set *Settings, st status) error {
	rack := s.shell.Rack
	_, err := rack.AWS(ctx)
	if api.CodeOf(err) == api.CodeNotFound {
		_, err = rack.SetAWS(ctx, managed.Account{Region: s.Region, Endpoint: s.Endpoint,
			Subnets: strings.Split(st.output("Subnets"), ","), SecurityGroups: []string{st.output("DataGroup")}}, "")
	}
	if err != nil {
		return err
	}
	pool, err := s.pool(ctx)
	next := pools.Settings{Pool: api.Pool{Name: api.DefaultPool}}
	if err == nil && pool.Growth == nil {
		next.Growth = &pools.Growth{Min: set.MinNodes, Max: set.MaxNodes, Provider: pools.AWS, Group: s.id(),
			Idle: pools.IdleDefault}
		err = s.suspend(ctx, "AZRebalance") // a template cannot say this
	}
	if len(pool.TargetGroups) == 0 {
		next.TargetGroups = new(strings.Split(st.output("TargetGroups"), ","))
	}
	if err == nil && (next.Growth != nil || next.TargetGroups != nil) {
		_, err = rack.SetPool(ctx, next)
	}
	return err
}

// pool returns the default pool.
func (s *Stack) pool(ctx context.Context) (pools.Pool, error) {
	all, err := s.shell.Rack.DescribePools(ctx)
	if i := slices.IndexFunc(all, func(p pools.Pool) bool { return p.Name == api.DefaultPool }); i >= 0 {
		return all[i], err
	}
	return pools.Pool{}, err
}

// awaitNodes waits until the pool has its minimum of ready nodes, and returns how many there are.
func (s *Stack) awaitNodes(ctx context.Context) (ready int, err error) {
	err = s.await(ctx, func() (string, error) {
		nodes, err := s.shell.Rack.Nodes(ctx)
		pool, other := s.pool(ctx)
		if err = cmp.Or(err, other); err != nil {
			return "", err
		}
		ready = len(slices.DeleteFunc(nodes, func(n api.Node) bool { return !n.Eligible() || n.Pool != api.DefaultPool }))
		return lacks(pool, ready), nil
	})
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w%s", err, s.bootLog(ctx))
	}
	return ready, err
}

// lacks says what a pool lacks until it serves apps, and why; "" for nothing.
func lacks(pool pools.Pool, ready int) string {
	if pool.Growth != nil && ready < pool.Growth.Min {
		why := pool.Next
		for _, m := range pool.Machines {
			why = cmp.Or(m.Problem, why)
		}
		return fmt.Sprintf("%s (%s; see: slipway rack pools)", shell.Count(pool.Growth.Min-ready, "node"), shell.OneLine(why))
	}
	if pool.TargetProblem != "" {
		return "the balancer to take the nodes (" + shell.OneLine(pool.TargetProblem) + ")"
	}
	return ""
}
