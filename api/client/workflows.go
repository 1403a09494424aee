package client

import (
	"context"
	"fmt"

	"slipway/api"
)

// Workflow is a way by which an app gets new code, under the name that Convox has for it.
type Workflow struct {
	// ID of a pipeline is the name of its app. That of a git connection is the name with ".git".
	ID   string      `json:"id"`
	Kind string      `json:"kind"` // "deployment"
	Name string      `json:"name"`
	App  api.AppName `json:"app"`
	// Git is set for a git connection.
	Git bool `json:"git,omitempty"`
}

// Workflows lists the pipelines that promote from one app to another, and the git connections.
func (c *Client) Workflows(ctx context.Context) ([]Workflow, error) {
	pipelines, err := c.Pipelines(ctx, "")
	if err != nil {
		return nil, err
	}
	list := []Workflow{}
	for _, p := range pipelines {
		if p.From != "" {
			list = append(list,
				Workflow{ID: string(p.App), Kind: "deployment", Name: fmt.Sprintf("%s to %s", p.From, p.App), App: p.App})
		}
	}
	connections, err := c.GitConnections(ctx, "")
	for i := range connections {
		g := &connections[i]
		list = append(list, Workflow{ID: string(g.App) + ".git", Kind: "deployment", App: g.App, Git: true,
			Name: fmt.Sprintf("%s %s to %s", g.URL, g.Branch, g.App)})
	}
	return list, err
}

// FindWorkflow returns a workflow by its ID.
func (c *Client) FindWorkflow(ctx context.Context, id string) (Workflow, error) {
	list, err := c.Workflows(ctx)
	if err != nil {
		return Workflow{}, err
	}
	var known []string
	for _, w := range list {
		known = append(known, w.ID)
		if w.ID == id {
			return w, nil
		}
	}
	return Workflow{}, api.NotFoundSee("workflow", id, known, "slipway pipeline workflows")
}

// RunWorkflow starts a workflow, and returns the ID of its proposal or of its build. Only a git connection takes a
// branch; "" is its own.
func (c *Client) RunWorkflow(ctx context.Context, w Workflow, branch string) (string, error) {
	if w.Git {
		run, err := c.DeployBranch(ctx, w.App, branch)
		return string(run.Build), err
	}
	if branch != "" {
		return "", api.Errorf(api.CodeInvalid, "workflow %s promotes what another app runs, so it takes no branch", w.ID)
	}
	p, err := c.PromoteFrom(ctx, w.App, "", false)
	return string(p.ID), err
}
