package convox

import (
	"cmp"
	"maps"

	"slipway/api"
	"slipway/api/client"
	"slipway/manifest"
	"slipway/server/convox/shapes"
)

// calls returns more, and the calls that are needed to describe a shared resource.
func calls(more ...string) []string {
	return append(more, "ListApps", "ListResources", "GetDeployment", "GetBuild", "GetRelease")
}

func sharedRoutes() []route {
	options := param{name: "parameters", in: inForm, kind: kindPairs, most: textMax,
		doc: "options of the type, as OPTIONS /resources lists them"}
	return []route{
		{
			method: "GET", path: "/resources", summary: "List the resources that apps share", right: rightRead, calls: calls(),
			answer: []shapes.Resource{}, serve: func(c *call) error {
				resources, err := c.rack.SharedResources(c)
				return c.json(shapes.ConvertAll(resources, shapes.SharedOf), err)
			},
		},
		{
			method: "POST", path: "/resources", summary: "Create a resource that apps can share", right: rightDeploy,
			calls: calls("CreateApp", "CreateBuild", "DeleteApp"), answer: shapes.Resource{}, serve: createShared,
			params: []param{
				{name: "kind", in: inForm, required: true, most: nameMax, doc: "type of the resource"},
				{name: "name", in: inForm, most: nameMax, doc: "name of the resource and of its app; the type by default"}, options,
			},
		},
		{
			method: "OPTIONS", path: "/resources", summary: "List the types of resources and their options", right: rightRead,
			calls:  []string{"GetRack"},
			answer: []resourceType{}, serve: func(c *call) error {
				_, err := c.rack.Rack(c) // authenticates the caller
				return c.json(shapes.ConvertAll(manifest.Types(), typeOf), err)
			},
		},
		{
			method: "GET", path: "/resources/{name}", summary: "Describe a resource that apps share", right: rightRead,
			calls:  calls(),
			answer: shapes.Resource{}, serve: func(c *call) error { return c.shared(nil) },
		},
		{
			method: "PUT", path: "/resources/{name}", summary: "Change options of a resource that apps share",
			right: rightDeploy,
			calls: calls("CreateBuild"), params: []param{options}, answer: shapes.Resource{}, serve: func(c *call) error {
				return c.shared(updateShared(c))
			},
		},
		{
			method: "DELETE", path: "/resources/{name}", summary: "Delete a shared resource that no app uses",
			right: rightDeploy, calls: calls("DeleteApp"),
			serve: func(c *call) error {
				_, err := c.rack.SharedResource(c, c.sharedName())
				if err == nil {
					err = c.rack.DeleteApp(c, c.sharedName())
				}
				return c.ok(err)
			},
		},
		{
			method: "POST", path: "/resources/{name}/links",
			summary: "Create a release of an app with the URL of a shared resource", right: rightDeploy,
			calls: calls("GetApp", "GetEnv", "SetEnv"), answer: shapes.Resource{},
			params: []param{{name: "app", in: inForm, required: true, most: nameMax, doc: "name of the app"}},
			serve: func(c *call) error {
				change, err := c.rack.Link(c, c.sharedName(), c.app(), "")
				return c.shared(c.relink(change, err))
			},
		},
		{
			method: "DELETE", path: "/resources/{name}/links/{app}",
			summary: "Create a release of an app without the URL of a shared resource", right: rightDeploy,
			calls: calls("GetEnv", "SetEnv"), answer: shapes.Resource{}, serve: func(c *call) error {
				change, err := c.rack.Unlink(c, c.sharedName(), c.app())
				return c.shared(c.relink(change, err))
			},
		},
	}
}

func (c *call) sharedName() api.AppName { return api.AppName(c.text("name")) }

// relink creates the release that adds or removes a link. It is based on the newest release, like one of `convox env
// set`.
func (c *call) relink(change client.EnvChange, err error) error {
	if err == nil {
		change.Parent = client.NewestRelease
		_, err = c.rack.SetEnv(c, c.app(), change)
	}
	return err
}

// shared sends the description of a shared resource, unless err is an error.
func (c *call) shared(err error) error {
	if err != nil {
		return err
	}
	r, err := c.rack.SharedResource(c, c.sharedName())
	if err != nil {
		return err
	}
	out := shapes.SharedOf(r)
	if r.Status == "failed" { // clients would wait half an hour for "running"
		return api.Errorf(api.CodeConflict, "resource %s failed: %s; delete it and create it again", r.Name,
			cmp.Or(r.Waiting, "the reason is not known"))
	}
	if release, err := c.rack.Release(c, c.sharedName(), ""); err == nil {
		if _, options, err := manifest.Lone(release.Manifest); err == nil {
			out.Parameters = options
		}
	}
	return c.json(out, nil)
}

func createShared(c *call) error {
	options, given := arg[map[string]string](c, "parameters")
	if !given {
		options = map[string]string{}
	}
	name := api.AppName(cmp.Or(c.text("name"), c.text("kind")))
	text, err := manifest.Alone(api.ResourceName(name), c.text("kind"), options)
	if err != nil {
		return err
	}
	_, err = c.rack.CreateShared(c, name, text)
	return c.json(shapes.Resource{Name: string(name), Type: c.text("kind"), Status: "starting", Parameters: options}, err)
}

func updateShared(c *call) error {
	changes, _ := arg[map[string]string](c, "parameters")
	if _, err := c.rack.SharedResource(c, c.sharedName()); err != nil {
		return err
	}
	release, err := c.rack.Release(c, c.sharedName(), "")
	if err != nil {
		return err
	}
	r, options, err := manifest.Lone(release.Manifest)
	if err != nil {
		return err
	}
	maps.Copy(options, changes)
	text, err := manifest.Alone(r.Name, r.Type, options)
	if err == nil {
		_, err = c.rack.ChangeShared(c, c.sharedName(), text)
	}
	return err
}

// resourceType is a type of resource in the format of Convox.
type resourceType struct {
	Name       string           `json:"name"`
	Parameters []resourceOption `json:"parameters"`
}

type resourceOption struct {
	Name        string `json:"name"`
	Default     string `json:"default"`
	Description string `json:"description"`
}

func typeOf(t manifest.Type) resourceType {
	return resourceType{Name: t.Name,
		Parameters: shapes.ConvertAll(t.Options, func(o manifest.Option) resourceOption { return resourceOption(o) })}
}
