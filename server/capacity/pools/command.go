package pools

import (
	"context"
	"strings"

	"slipway/api"
	"slipway/server/programs"
)

// ProgramsDefault is where operators put the programs that create machines.
const ProgramsDefault = "/etc/slipway/pools"

// Program is a program of the operator. It is called with one argument: add, remove or list. Everything else is in its
// environment, because other users of the server can read the arguments.
type Program struct{ Path string }

// OpenProgram returns a program if it may be run: if it is in dir, and only its owner can change it. Callers with an
// admin token choose among the programs there, and must not be able to run anything else on the server.
func OpenProgram(dir, path string) (Program, error) {
	return Program{Path: path}, programs.Check(dir, path, "--pool-programs")
}

// Add implements Provider.
func (p Program) Add(ctx context.Context, m Machine) error {
	_, err := p.run(ctx, "add", m)
	return err
}

// Remove implements Provider.
func (p Program) Remove(ctx context.Context, m Machine) error {
	_, err := p.run(ctx, "remove", m)
	return err
}

// List implements Provider.
func (p Program) List(ctx context.Context, pool api.PoolName) ([]api.NodeID, error) {
	out, err := p.run(ctx, "list", Machine{Pool: pool})
	if err != nil {
		return nil, err
	}
	return ids(strings.Fields(string(out)))
}

// run runs the program, and returns its standard output.
func (p Program) run(ctx context.Context, verb string, m Machine) ([]byte, error) {
	return programs.Run(ctx, programs.Call{Path: p.Path, Args: []string{verb}, Secret: m.Token, Env: []string{
		"SLIPWAY_POOL=" + string(m.Pool), "SLIPWAY_MACHINE=" + string(m.ID), "SLIPWAY_JOIN_TOKEN=" + m.Token,
		"SLIPWAY_SERVERS=" + strings.Join(m.Servers, ","),
	}})
}
