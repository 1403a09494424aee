package machines

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// Spread moves copies off nodes that have more than their share of a service, one at a time. It returns how many it has
// moved. It needs no ssh.
func Spread(ctx context.Context, s *shell.Shell, options Options) (moved int, err error) {
	o := &Operator{Shell: s, options: options}
	if err := o.connect(ctx); err != nil {
		return 0, err
	}
	return o.spread(ctx)
}

func (o *Operator) spread(ctx context.Context) (moved int, err error) {
	err = o.Step("Spreading copies", func() (string, error) {
		var all map[api.ServiceKey][]replica
		if err := o.ask(ctx, func(ctx context.Context) (err error) { all, err = o.replicas(ctx); return err }); err != nil {
			return "", err
		}
		for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b api.ServiceKey) int {
			return cmp.Or(cmp.Compare(a.App, b.App), cmp.Compare(a.Service, b.Service))
		}) {
			n, err := o.spreadOne(ctx, key, all[key])
			moved += n
			if err != nil {
				return "", err
			}
		}
		return fmt.Sprintf("%d moved", moved), nil
	})
	return moved, err
}

func (o *Operator) replicas(ctx context.Context) (map[api.ServiceKey][]replica, error) {
	nodes, err := o.rack.Nodes(ctx)
	if err != nil {
		return nil, err
	}
	infos := make([]api.NodeInfo, len(nodes))
	err = each(len(nodes), func(i int) (err error) {
		infos[i], err = o.rack.Node(ctx, string(nodes[i].ID))
		return err
	})
	return movable(infos), err
}

// spreadOne spreads one service. It ends when a move has not helped, because other rules of placement weigh more.
func (o *Operator) spreadOne(ctx context.Context, key api.ServiceKey, copies []replica) (moved int, err error) {
	for crowding(copies) > len(copies) {
		e, err := o.rack.Explain(ctx, key.App, key.Service)
		if api.CodeOf(err) == api.CodeNotFound || err == nil && (len(e.Top) == 0 || e.Wanted != len(copies)) {
			break // it is gone, has no room elsewhere, or is changing
		}
		if err != nil {
			return moved, err
		}
		id, ok := nextMove(copies, e.Top[0].Node)
		if !ok {
			break
		}
		before := crowding(copies)
		if copies, err = o.replace(ctx, key, id); err != nil {
			return moved, err
		}
		if crowding(copies) >= before {
			break
		}
		moved++
	}
	return moved, nil
}

// replace stops a copy, waits until its successor is ready, and returns the copies then.
func (o *Operator) replace(ctx context.Context, key api.ServiceKey, id api.ProcessID) (copies []replica, err error) {
	if err := o.rack.StopProcess(ctx, key.App, id); err != nil {
		return nil, err
	}
	err = o.await(ctx, func(ctx context.Context) (string, error) {
		all, err := o.replicas(ctx)
		if err != nil {
			return "", err
		}
		e, err := o.rack.Explain(ctx, key.App, key.Service)
		if copies = all[key]; !allReady(copies) || len(copies) < e.Wanted && e.Wanted > 1 {
			return "not all of its copies are ready", err
		}
		return "", err
	})
	return copies, late(err, fmt.Sprintf("%s/%s", key.App, key.Service),
		fmt.Sprintf("see: slipway why %s -a %s", key.Service, key.App))
}
