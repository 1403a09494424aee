package client

import (
	"context"
	"fmt"

	"slipway/api"
)

// Workflow is a way by which an app gets new code, under the name that Convox has for it.
type Workflow struct {
	// ID of a pipeline is the name of its app.
	ID   string      `json:"id"`
	Kind string      `json:"kind"` // "deployment"
	Name string      `json:"name"`
	App  api.AppName `json:"app"`
}

// Workflows lists the pipelines that promote from one app to another.
func (c *Client) Workflows(ctx context.Context) ([]Workflow, error) {
	pipelines, err := c.Pipelines(ctx, "")
	list := []Workflow{}
	for _, p := range pipelines {
		if p.From != "" {
			list = append(list,
				Workflow{ID: string(p.App), Kind: "deployment", Name: fmt.Sprintf("%s to %s", p.From, p.App), App: p.App})
		}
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
		if known = append(known, w.ID); w.ID == id {
			return w, nil
		}
	}
	return Workflow{}, api.NotFoundSee("workflow", id, known, "slipway workflows")
}
