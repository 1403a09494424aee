package machines

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// visit checks that ssh reaches each of some machines, and that they are the right ones. It returns their facts.
func (o *Operator) visit(ctx context.Context, some fleet, hosts map[string]Host) ([]*facts, error) {
	found := make([]*facts, len(some))
	return found, o.step("Checking "+shell.Count(len(some), "machine"), func() error {
		return each(len(some), func(i int) error {
			m := some[i]
			f, err := o.probe(ctx, hosts[m.id()], netip.Addr{})
			if code := api.CodeOf(err); code == api.CodeUnavailable || code == api.CodeDenied {
				return fmt.Errorf("%w\n  For %s, name another host with --ssh %s=USER@HOST, or leave it out with --skip %[3]s",
					err, m.name(), m.id())
			}
			if err != nil {
				return err
			}
			found[i] = &f
			return checkSame(m, &f)
		})
	})
}

// current returns the machines of the rack, and waits for it if it does not answer.
func (o *Operator) current(ctx context.Context) (all fleet, err error) {
	err = o.ask(ctx, func(ctx context.Context) (err error) {
		all, err = o.members(ctx)
		return err
	})
	return all, late(err, "the rack does not answer", "see docs/rack/troubleshoot.md, then run the command again")
}

// awaitBack waits until a machine does its part again, by its own word and by that of the rack. For some seconds after
// a server has stopped, the rack alone would say that it is alive. lacks says what else is missing.
func (o *Operator) awaitBack(ctx context.Context, id string, host Host, lacks func(member, *facts) string) error {
	return o.await(ctx, func(ctx context.Context) (string, error) {
		f, err := o.probe(ctx, host, netip.Addr{})
		if err != nil { // a machine that goes down or comes up may fail in any way
			return "", api.Errorf(api.CodeUnavailable, "%w", err)
		}
		all, err := o.members(ctx)
		if err != nil {
			return "", err
		}
		m, err := all.find(id)
		if err != nil {
			return "", err
		}
		return cmp.Or(stopped(m, &f), m.missing(), lacks(m, &f)), nil
	})
}
