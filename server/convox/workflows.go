package convox

import (
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// workflowRoutes are those of the Convox Console. Its name for a rack is ORG/RACK; that of a rack without it has no slash.
func workflowRoutes() (all []route) {
	for _, rack := range []string{"/racks/{rack}", "/racks/{org}/{rack}"} {
		all = append(all, route{
			method: "GET", path: rack + "/workflows", summary: "List the pipelines", right: rightRead,
			calls: []string{"ListPipelines"}, answer: shapes.Workflows{}, serve: func(c *call) error {
				list, err := c.rack.Workflows(c)
				return c.json(shapes.Workflows{Workflows: shapes.ConvertAll(list, workflowOf)}, err)
			},
		}, route{
			method: "POST", path: rack + "/workflows/{id}/run", right: rightDeploy,
			summary: "Propose the promotion of a pipeline, which acts when its gates are open",
			calls:   []string{"ListPipelines", "PromoteFrom"},
			params: []param{
				{name: "app", in: inForm, most: nameMax, doc: "ignored: a pipeline has one app"},
				{name: "title", in: inForm, doc: "ignored"},
				{name: "branch", in: inForm, unsupported: true, doc: "a pipeline promotes what the app before it runs"},
				{name: "commit", in: inForm, unsupported: true, doc: "a pipeline promotes what the app before it runs"},
			},
			answer: shapes.WorkflowRun{}, serve: func(c *call) error {
				w, err := c.rack.FindWorkflow(c, c.text("id"))
				if err != nil {
					return err
				}
				p, err := c.rack.PromoteFrom(c, w.App, "", false)
				return c.json(shapes.WorkflowRun{Job: string(p.ID)}, err)
			},
		})
	}
	return all
}

func workflowOf(w client.Workflow) shapes.Workflow {
	return shapes.Workflow{ID: w.ID, Name: w.Name, Kind: w.Kind}
}
