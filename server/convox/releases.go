package convox

import (
	"maps"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// envMax limits the text of an environment, in bytes. The rack's own limit is lower.
const envMax = 256 << 10

// listMax is how many builds or releases a list has by default.
const listMax = 20

func releaseRoutes() []route {
	return []route{
		{
			method: "GET", path: "/apps/{app}/releases", summary: "List releases, newest first", right: rightRead,
			calls: []string{"ListReleases"},
			params: []param{{name: "limit", in: inQuery, kind: kindNumber, least: 1, most: 10_000,
				doc: "how many; 20 by default"}},
			answer: []shapes.Release{}, serve: listReleases,
		},
		{
			method: "POST", path: "/apps/{app}/releases",
			summary: "Create a release with another environment or build; by default, it has the deployed build",
			right:   rightDeploy,
			calls:   []string{"SetEnv", "GetEnv", "GetRelease", "ListReleases"},
			params: []param{
				{name: "env", in: inForm, most: envMax, doc: "the whole environment, one NAME=value per line"},
				{name: "build", in: inForm, most: nameMax, doc: "ID of the build"},
				{name: "description", in: inForm, doc: "ignored: the release says what changed"},
				{name: "parent-release", in: inForm, most: nameMax, doc: "start from the build and environment of this release"},
			},
			answer: shapes.Release{}, serve: createRelease,
		},
		{
			method: "GET", path: "/apps/{app}/releases/{id}",
			summary: "Describe a release; its environment is shown to tokens that may deploy", right: rightRead,
			calls: []string{"GetRelease", "GetEnv"}, answer: shapes.Release{}, serve: func(c *call) error {
				r, err := c.rack.Release(c, c.app(), c.text("id"))
				if err != nil {
					return err
				}
				c.conn.recordManifest(r.ID)
				return c.release(r)
			},
		},
		{
			method: "POST", path: "/apps/{app}/releases/{id}/promote",
			summary: "Deploy a release; a destructive plan fails with 409, and waits for approval as a proposal",
			right:   rightDeploy,
			calls:   []string{"Promote", "GetProposal"},
			params: []param{
				{name: "force", in: inForm, kind: kindBool, doc: "ignored: a new deployment always replaces the one in progress"},
				{name: "development", in: inForm, kind: kindBool, doc: "not used"},
				{name: "idle", in: inForm, kind: kindBool, doc: "not used"},
				{name: "min", in: inForm, kind: kindNumber, most: 100, doc: "ignored: set deployment.minimum in the manifest"},
				{name: "max", in: inForm, kind: kindNumber, most: 10_000, doc: "ignored: set deployment.maximum in the manifest"},
				{name: "timeout", in: inForm, kind: kindNumber,
					doc: "ignored: a deployment that makes no progress fails by itself"},
			},
			serve: func(c *call) error {
				_, err := c.rack.Promote(client.WithConsent(c, api.ConsentHold), c.app(), c.text("id"))
				if id := api.Rebuilding(err); id != "" {
					err = awaitRebuild(c, id)
				}
				return c.okOrSilent(err)
			},
		},
	}
}

// awaitRebuild waits until a proposal has built its images again and has started their deployment. Convox's clients
// expect the app to be updating when a promotion returns.
func awaitRebuild(c *call, id api.ProposalID) error {
	for {
		p, err := c.rack.Proposal(c, c.app(), id, false)
		if err == nil {
			err = p.Unfinished()
		}
		if api.Rebuilding(err) == "" && api.CodeOf(err) != api.CodeUnavailable {
			return err
		}
		select {
		case <-c.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}

func listReleases(c *call) error {
	list, err := c.rack.Releases(c, c.app())
	if err == nil {
		c.conn.recordReleases(newestOf(list))
	}
	list = list[:min(len(list), c.number("limit", listMax))]
	return c.json(shapes.ConvertAll(list, func(r api.ReleaseInfo) shapes.Release { return shapes.ReleaseOf(c.app(), r) }),
		err)
}

// newestOf returns the first release of a list, or "" if it is empty.
func newestOf(list []api.ReleaseInfo) api.ReleaseID {
	if len(list) == 0 {
		return ""
	}
	return list[0].ID
}

// release sends a release, with its environment if the caller may see it. A client that asks for the current
// environment gets the one that the next release starts from.
func (c *call) release(r api.ReleaseInfo) error {
	out := shapes.ReleaseOf(c.app(), r)
	env, _, err := c.rack.Env(c, c.app(), string(r.ID))
	if err != nil && api.CodeOf(err) != api.CodeDenied {
		return err
	}
	if err == nil && r.Next != nil && c.conn.listedAsNewest(r.ID) {
		next, newest, err := c.rack.Env(c, c.app(), "")
		if err != nil {
			return err
		}
		if newest == r.ID && !maps.Equal(env, next) {
			env = next
			c.conn.recordNext()
		}
	}
	if err == nil {
		c.conn.recordEnv(r.ID)
	}
	out.Env = shapes.EnvText(env)
	return c.json(out, nil)
}

// createRelease creates one release with a new environment, a new build, or both, as in a rollback to an older release.
func createRelease(c *call) error {
	change := client.EnvChange{Build: api.BuildID(c.text("build")), Parent: c.text("parent-release")}
	if text, given := arg[string](c, "env"); given {
		if err := c.changeEnv(&change, text); err != nil {
			return err
		}
	}
	r, err := c.setEnv(change)
	if api.CodeOf(err) == api.CodeNotFound && len(change.Unset) > 0 { // someone else has just removed it
		if err := c.changeEnv(&change, c.text("env")); err != nil {
			return err
		}
		r, err = c.setEnv(change)
	}
	if err != nil {
		return err
	}
	c.conn.recordCreated(r.ID)
	return c.release(r)
}

// setEnv creates the release for a change. Unless the client names a build or a parent, it gets the deployed build, so
// that a changed variable never starts code that nobody has promoted.
func (c *call) setEnv(change client.EnvChange) (api.ReleaseInfo, error) {
	if change.Build == "" && change.Parent != "" {
		parent, err := c.rack.Release(c, c.app(), change.Parent)
		if err != nil {
			return api.ReleaseInfo{}, err
		}
		change.Build = parent.Build // so that the rack adds no second release for a build that is not promoted yet
	}
	return c.rack.SetEnv(c, c.app(), change)
}
