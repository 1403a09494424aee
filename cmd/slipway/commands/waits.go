package commands

import (
	"context"
	"fmt"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// appWork describes work for an app that the rack finishes by itself. follow and cancel are commands without "slipway"
// and -a; cancel may be "".
func appWork(app api.AppName, noun, follow, cancel string) *shell.Work {
	flag := " -a " + string(app)
	w := &shell.Work{What: fmt.Sprintf("the %s of %s", noun, app), Then: shell.Continues(noun, follow+flag)}
	if cancel != "" {
		w.Cancel = cancel + flag
	}
	return w
}

// rackWork describes a change of the rack that does not depend on any one node being up.
func rackWork(noun, follow string) *shell.Work {
	return &shell.Work{What: "the " + noun, Then: shell.Continues(noun, follow), Nodes: shell.NoNodes}
}

func deploymentWork(app api.AppName) *shell.Work {
	return appWork(app, "deployment", "deploy --attach", "apps cancel")
}

func buildWork(app api.AppName, b *api.BuildInfo) *shell.Work {
	w := appWork(app, "build", "builds logs "+string(b.ID), "apps cancel")
	if b.Promote {
		w = deploymentWork(app)
	}
	w.What = "build " + string(b.ID)
	return w
}

func operationWork(kind api.OperationKind, id api.OperationID) *shell.Work {
	return &shell.Work{
		What:   fmt.Sprintf("%s %s", kind, id),
		Then:   shell.Continues(string(kind), "apps operations watch "+string(id)),
		Cancel: "apps operations cancel " + string(id),
	}
}

func proposalWork(app api.AppName, noun string, id api.ProposalID) *shell.Work {
	return appWork(app, noun, "pipeline proposals info "+string(id), "pipeline proposals reject "+string(id))
}

// oneOffWork describes the start of a one-off, which its command stops when it gives up.
func oneOffWork(id api.ProcessID) *shell.Work {
	return &shell.Work{What: "process " + string(id), Then: "the process was stopped, and will not start later"}
}

// stoppingWork describes work that ends when all processes of an app have stopped.
func stoppingWork(rack *client.Client, app api.AppName, noun string) *shell.Work {
	w := appWork(app, noun, "apps info", "")
	w.Nodes = func(ctx context.Context) (nodes []string) {
		processes, _ := rack.Processes(ctx, client.ProcessFilter{App: app}) // the app may be gone by now
		for _, p := range processes {
			nodes = append(nodes, p.Node)
		}
		return nodes
	}
	return w
}
