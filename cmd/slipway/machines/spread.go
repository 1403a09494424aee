package machines

import (
	"context"
	"fmt"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// Spread asks the rack to rebalance copies now, until it has none left to move. It returns how many have moved. It
// needs no ssh.
func Spread(ctx context.Context, s *shell.Shell, options Options) (moved int, err error) {
	o := &Operator{Shell: s, options: options}
	if err := o.connect(ctx); err != nil {
		return 0, err
	}
	return o.spread(ctx)
}

// spread is Spread for an operator that is connected.
func (o *Operator) spread(ctx context.Context) (moved int, err error) {
	seen := map[api.ProcessID]bool{}
	err = o.Step("Spreading copies", func() (string, error) {
		for before := -1; before < len(seen); { // each copy gets the whole timeout
			before = len(seen)
			err := o.await(ctx, func(ctx context.Context) (string, error) {
				now, err := o.rack.SpreadCopies(ctx)
				for _, id := range now.Moving {
					seen[id] = true
				}
				if len(now.Moving) == 0 || len(seen) > before {
					return "", err
				}
				return fmt.Sprintf("the replacement of %s is not ready", now.Moving[0]), nil
			})
			if err != nil {
				return "", late(err, "the copies are not spread yet", "see: slipway status")
			}
		}
		return fmt.Sprintf("%d moved", len(seen)), nil
	})
	return len(seen), err
}
