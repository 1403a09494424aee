package convox

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/server/convox/shapes"
)

func appRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps", summary: "List apps", right: rightRead, calls: []string{"ListApps"},
			answer: []shapes.App{}, serve: listApps,
		},
		{
			method: "POST", path: "/apps", summary: "Create an app", right: rightDeploy,
			calls: []string{"CreateApp", "GetApp", "ListBuilds", "ListVolumeRecords"},
			params: []param{
				{name: "name", in: inForm, required: true, doc: "name of the app"},
				{name: "generation", in: inForm, doc: "generation of the manifest, 2 or 3; ignored"},
			},
			answer: shapes.App{}, serve: createApp,
		},
		{
			// The v3 client requests this in many of its commands, and reports an error if it fails.
			method: "GET", path: "/apps/{app}/budget", summary: "Tell that an app has no budget", right: rightRead,
			calls:  []string{"GetApp"},
			answer: struct{}{}, serve: func(c *call) error {
				_, err := c.rack.App(c, c.app())
				return c.json(struct{}{}, err)
			},
		},
		{
			method: "GET", path: "/apps/{app}", summary: "Describe an app", right: rightRead, calls: []string{"GetApp"},
			answer: shapes.App{}, serve: func(c *call) error {
				a, err := c.rack.App(c, c.app())
				c.conn.recordApp()
				return c.json(shapes.AppOf(a), err)
			},
		},
		{
			method: "PUT", path: "/apps/{app}", summary: "Lock or unlock an app", right: rightAdmin,
			calls: []string{"LockApp", "GetApp"},
			params: []param{
				{name: "lock", in: inForm, kind: kindBool, doc: "a locked app cannot be deleted"},
				{name: "parameters", in: inForm, kind: kindPairs, most: 64 << 10,
					doc: "refused, because apps have no parameters; those of an imported app are ignored"},
			},
			serve: updateApp,
		},
		{
			method: "DELETE", path: "/apps/{app}", summary: "Delete an app, unless it is locked", right: rightDeploy,
			calls: []string{"DeleteApp"}, serve: func(c *call) error { return c.ok(c.rack.DeleteApp(c, c.app())) },
		},
		{
			method: "POST", path: "/apps/{app}/cancel", summary: "Cancel the deployment in progress", right: rightDeploy,
			calls: []string{"CancelDeployment"},
			serve: func(c *call) error {
				_, err := c.rack.CancelDeployment(c, c.app())
				return c.ok(err)
			},
		},
	}
}

// updateApp locks and unlocks an app. It rejects parameters with an explanation, except at the end of an import: then
// the client has just requested the app, and tries to set the parameters that it had in its old rack.
func updateApp(c *call) error {
	if params, given := arg[map[string]string](c, "parameters"); given {
		names := strings.Join(slices.Sorted(maps.Keys(params)), ", ")
		if !c.sawApp {
			return shapes.NotImplemented("apps have no parameters (%s); configure the app in the manifest: see docs/reference/convox.md",
				clip(names))
		}
		if _, err := c.rack.App(c, c.app()); err != nil {
			return err
		}
		c.log.Info("left parameters of an imported app out", "app", c.app(), "parameters", names)
		return c.ok(nil)
	}
	lock, given := arg[bool](c, "lock")
	if !given {
		return api.Errorf(api.CodeInvalid, "parameter required: lock (a locked app cannot be deleted)")
	}
	return c.ok(c.rack.LockApp(c, c.app(), lock))
}

func listApps(c *call) error {
	apps, err := c.rack.Apps(c)
	return c.json(shapes.ConvertAll(apps, shapes.AppOf), err)
}
