package pools

import (
	"context"
	"regexp"

	"slipway/api"
)

// Machine is a machine to create or to end.
type Machine struct {
	ID   api.NodeID
	Pool api.PoolName
	// Token is the join token with which only this machine joins, and Servers are the addresses to join. Both are empty
	// if it is to end.
	Token   string
	Servers []string
}

// Provider creates and ends machines. It may be asked for the same more than once, and must then not do it again.
type Provider interface {
	Add(ctx context.Context, m Machine) error
	Remove(ctx context.Context, m Machine) error
	// List returns the IDs of all machines of the pool that Add has created and that exist, in whatever state.
	List(ctx context.Context, pool api.PoolName) ([]api.NodeID, error)
}

// listMax is the maximum number of machines in a list.
const listMax = 10_000

var validID = regexp.MustCompile(`^[a-zA-Z0-9-]{1,64}$`)

// ids checks the names of machines in a list.
func ids(names []string) (out []api.NodeID, err error) {
	if len(names) > listMax {
		return nil, api.Errorf(api.CodeInvalid, "it lists %d machines, the limit is %d", len(names), listMax)
	}
	for _, name := range names {
		if !validID.MatchString(name) {
			return nil, api.Errorf(api.CodeInvalid,
				"it lists %.80q, which is not the name of a machine: letters, digits and dashes", name)
		}
		out = append(out, api.NodeID(name))
	}
	return out, nil
}
