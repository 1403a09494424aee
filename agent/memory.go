package agent

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"slipway/agent/containers"
	"slipway/agent/fingerprint"
	"slipway/agent/memory"
	"slipway/api"
	"slipway/runtime"
)

// guardMemory keeps the machine from running out of memory, until ctx ends.
func (n *Node) guardMemory(ctx context.Context) {
	a := n.agent
	engine, ok := a.cfg.Runtime.(runtime.Evictor)
	if !ok {
		return
	}
	if err := memory.LockCode(); err != nil {
		a.log.Warn("the agent may react slowly when memory runs out", "err", err)
	}
	guard := memory.Guard{
		Capacity: a.engine.Memory,
		Measure:  func() (memory.Level, error) { return memory.Measure(os.DirFS("/")) },
		Users: func(ctx context.Context) []memory.User {
			return append(a.memoryUsers(ctx), memory.User{Name: "builds", Class: memory.Build, Used: n.builder.Memory()})
		},
		Evict: func(u memory.User) error {
			if u.Class == memory.Build {
				return n.builder.Evict()
			}
			return engine.Evict(u.ID)
		},
		LimitGrowth: engine.LimitGrowth,
		Report:      func(c *api.NodeCondition) { a.setCondition(api.NodeMemory, c) },
		Kills:       a.ranOut,
		Log:         a.log,
	}
	guard.Run(ctx)
}

// memoryUsers measures the running containers.
func (a *Agent) memoryUsers(ctx context.Context) (users []memory.User) {
	for _, as := range a.Assignments() {
		for _, id := range []api.ProcessID{as.Process, containers.InitOf(as.Process)} {
			if stats, err := a.cfg.Runtime.Stats(ctx, id); err == nil { // otherwise it does not run
				u := memory.UserOf(&as, stats)
				u.ID = id
				users = append(users, u)
			}
		}
	}
	return users
}

// reserveForServer raises the reserved memory of a node that has shared its machine with a server since its first
// start. Other nodes keep their reserve: their processes may need all the rest, and would not fit after a restart.
func (o *Options) reserveForServer(machine *api.Node) error {
	if !o.BesideServer {
		return nil
	}
	marker := filepath.Join(o.Dir, "beside-server")
	if _, err := os.Stat(filepath.Join(o.Dir, "logs")); os.IsNotExist(err) { // every version creates it at its first start
		if err := os.WriteFile(marker, nil, 0o600); err != nil {
			return fmt.Errorf("reserve memory for the server: %w", err)
		}
	}
	if _, err := os.Stat(marker); err == nil {
		machine.Reserved.Memory = fingerprint.ReservedWithServer(machine.Capacity.Memory)
	}
	return nil
}
