package convox

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/server/convox/shapes"
)

func resourceRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps/{app}/resources", summary: "List the resources of an app", right: rightRead,
			calls:  []string{"ListResources"},
			answer: []shapes.Resource{}, serve: func(c *call) error {
				resources, err := c.rack.Resources(c, c.app())
				c.conn.recordResources()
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
			serve: exportResource,
		},
		{
			method: "PUT", path: "/apps/{app}/resources/{name}/data", summary: "Import a dump into a resource",
			right: rightDeploy,
			calls: []string{"ListResources", "Session", "GetOperation"}, body: "a dump",
			serve: importResource,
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

// hasNoDump reports whether an app's export leaves out the data of a resource: that of a cache without a dump, of an
// external resource, or of one that is no database. A database that cannot be dumped right now is an error instead.
func hasNoDump(r api.ResourceInfo) bool {
	isDatabase := slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool {
		return !e.Cache && len(e.Tools().Export) > 0 && strings.HasSuffix(r.Type, e.Type) // also rds-postgres
	})
	return len(r.Export) == 0 && (!isDatabase || r.Status == "elsewhere")
}

// exportResource sends a dump. `apps export` asks for that of every resource, and gives up at the first error. So it
// gets an empty one for a resource that has none, such as a bucket. Whoever asks for it alone gets the error.
func exportResource(c *call) error {
	if c.conn.listedResources() {
		r, err := c.rack.Resource(c, c.app(), c.resource())
		if err != nil {
			return err
		}
		if hasNoDump(r) {
			return c.stream(func(io.Writer) error { return nil })
		}
	}
	return c.stream(func(w io.Writer) error { return c.rack.Export(c, c.app(), c.resource(), w) })
}

// importResource loads a dump. `apps import` also sends the empty one of a resource that has none, on any connection.
func importResource(c *call) error {
	dump := bufio.NewReader(c.r.Body)
	if _, err := dump.Peek(1); errors.Is(err, io.EOF) {
		r, err := c.rack.Resource(c, c.app(), c.resource())
		if err != nil || hasNoDump(r) || c.conn.importsApp(c.app()) && engines.Of(r.Type).Cache {
			return c.okOrSilent(err)
		}
	} else if err != nil {
		return api.Errorf(api.CodeInvalid, "the dump cannot be read: %w", err)
	}
	if !c.conn.importsApp(c.app()) {
		return c.ok(c.rack.Import(c, c.app(), c.resource(), dump))
	}
	return c.okOrSilent(c.replaceData(dump))
}
