package convox

import (
	"io"
	"slices"

	"slipway/api"
	"slipway/server/convox/shapes"
)

func resourceRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps/{app}/resources", summary: "List the resources of an app", right: rightRead,
			calls:  []string{"ListResources"},
			answer: []shapes.Resource{}, serve: func(c *call) error {
				resources, err := c.rack.Resources(c, c.app())
				return c.json(shapes.ConvertAll(resources,
					func(r api.ResourceInfo) shapes.Resource { return shapes.ResourceOf(r, c.app()) }), err)
			},
		},
		{
			method: "GET", path: "/apps/{app}/resources/{name}", summary: "Describe a resource", right: rightRead,
			calls:  []string{"ListResources"},
			answer: shapes.Resource{}, serve: func(c *call) error {
				r, err := c.rack.Resource(c, c.app(), c.resource())
				return c.json(shapes.ResourceOf(r, c.app()), err)
			},
		},
		{
			method: "GET", path: "/apps/{app}/resources/{name}/data", summary: "Export the data of a resource",
			right: rightDeploy,
			calls: []string{"ListResources", "Session"},
			serve: func(c *call) error {
				return c.stream(func(w io.Writer) error { return c.rack.Export(c, c.app(), c.resource(), w) })
			},
		},
		{
			method: "PUT", path: "/apps/{app}/resources/{name}/data", summary: "Import a dump into a resource",
			right: rightDeploy,
			calls: []string{"ListResources", "Session"}, body: "a dump",
			serve: func(c *call) error { return c.ok(c.rack.Import(c, c.app(), c.resource(), c.r.Body)) },
		},
		{
			method: socketMethod, path: "/apps/{app}/resources/{name}/console", summary: "Open the console of a resource",
			right: rightDeploy,
			calls: []string{"ListResources", "Session"}, params: append(slices.Clone(terminal), param{name: "Tty", in: inHeader,
				kind: kindBool, doc: "give the client a terminal; by default it gets one unless a line of input comes at once"}),

			answer: exitStatus, shownAsItIs: true, serve: enterResource,
		},
	}
}

func (c *call) resource() api.ResourceName { return api.ResourceName(c.text("name")) }
