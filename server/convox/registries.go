package convox

import (
	"slices"

	"slipway/api"
	"slipway/server/convox/shapes"
)

func registryRoutes() []route {
	return []route{
		{
			method: "GET", path: "/registries",
			summary: "List the registries that the rack has a login for, without the passwords", right: rightAdmin,
			calls: []string{"ListRegistries"}, answer: []shapes.Registry{}, serve: func(c *call) error {
				list, err := c.rack.Registries(c)
				// Convox knows no teams, so these routes manage the logins of the apps without one.
				list = slices.DeleteFunc(list, func(r api.Registry) bool { return r.Team != "" })
				return c.json(shapes.ConvertAll(list, shapes.RegistryOf), err)
			},
		},
		{
			method: "POST", path: "/registries", summary: "Add or replace the login for a registry", right: rightAdmin,
			calls: []string{"PutRegistry"},
			params: []param{
				{name: "server", in: inForm, required: true, most: nameMax, doc: "host of the registry"},
				{name: "username", in: inForm, required: true, most: nameMax, doc: "user of the registry"},
				{name: "password", in: inForm, required: true, most: 16 << 10, doc: "password or token"},
			},
			answer: shapes.Registry{}, serve: func(c *call) error {
				r, err := c.rack.PutRegistry(c, api.RegistryLogin{Server: c.text("server"), Username: c.text("username"),
					Password: c.text("password")})
				return c.json(shapes.RegistryOf(r), err)
			},
		},
		{
			method: "DELETE", path: "/registries/{server...}", summary: "Remove the login for a registry", right: rightAdmin,
			calls: []string{"RemoveRegistry"},
			serve: func(c *call) error { return c.ok(c.rack.RemoveRegistry(c, c.text("server"))) },
		},
	}
}
