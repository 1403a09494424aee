package convox

import (
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// workflowRoutes are those of the Convox Console. The name of a rack there is ORG/RACK.
func workflowRoutes() (all []route) {
	for _, rack := range []string{"/racks/{rack}", "/racks/{org}/{rack}"} {
		all = append(all, route{
			method: "GET", path: rack + "/workflows", summary: "List pipelines and git connections", right: rightRead,
			calls: []string{"ListPipelines", "ListGit"}, answer: shapes.Workflows{}, serve: func(c *call) error {
				list, err := c.rack.Workflows(c)
				return c.json(shapes.Workflows{Workflows: shapes.ConvertAll(list, workflowOf)}, err)
			},
		}, route{
			method: "POST", path: rack + "/workflows/{id}/run", right: rightDeploy,
			summary: "Start the promotion of a pipeline, or the deployment of a branch",
			calls:   []string{"ListPipelines", "ListGit", "PromoteFrom", "DeployGit"},
			params: []param{
				{name: "app", in: inForm, most: nameMax, doc: "ignored: a pipeline has one app"},
				{name: "title", in: inForm, doc: "ignored"},
				{name: "branch", in: inForm, most: nameMax, doc: "branch to deploy; only for a git connection"},
				{name: "commit", in: inForm, unsupported: true, doc: "name a branch"},
			},
			answer: shapes.WorkflowRun{}, serve: func(c *call) error {
				w, err := c.rack.FindWorkflow(c, c.text("id"))
				if err != nil {
					return err
				}
				id, err := c.rack.RunWorkflow(c, w, c.text("branch"))
				return c.json(shapes.WorkflowRun{Job: id}, err)
			},
		})
	}
	return all
}

func workflowOf(w client.Workflow) shapes.Workflow {
	return shapes.Workflow{ID: w.ID, Name: w.Name, Kind: w.Kind}
}
