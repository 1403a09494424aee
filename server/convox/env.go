package convox

import (
	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// changeEnv sets change from the environment that a client sends for a new release. It determines what the client has
// changed in the newest release that it saw, and applies that to the current newest release, because someone else may
// have set a variable in the meantime.
func (c *call) changeEnv(change *client.EnvChange, text string) error {
	from, changed := api.ReleaseID(""), false
	if change.Build == "" && change.Parent == "" {
		from, changed = c.conn.envBase()
	}
	if !changed {
		env, err := c.environment(text)
		change.Set, change.Replace = env, true
		return err
	}
	var old map[string]string
	if from != "" {
		env, _, err := c.rack.Env(c, c.app(), string(from))
		if err != nil {
			return err
		}
		old = env
	}
	sent, err := shapes.ParseEnv(text)
	if err != nil {
		return err
	}
	newest, id, err := c.rack.Env(c, c.app(), "")
	if err != nil {
		return err
	}
	if id == from && c.conn.readNext() {
		old = newest
	}
	change.Set, change.Unset = shapes.EnvDifference(old, shapes.IntendedEnv(old, sent), newest)
	return nil
}

// environment parses the complete environment of a new release. The client has derived it from the parent release, or
// copied it from an older release together with the build.
func (c *call) environment(text string) (map[string]string, error) {
	old, _, err := c.rack.Env(c, c.app(), c.text("parent-release"))
	if err != nil || text == shapes.EnvText(old) {
		return old, err
	}
	if c.text("build") != "" {
		if env, err := c.matchingEnv(text); env != nil || err != nil {
			return env, err
		}
	}
	sent, err := shapes.ParseEnv(text)
	return shapes.IntendedEnv(old, sent), err
}

// matchingEnv returns the environment of the newest release with this text, or nil if there is none.
func (c *call) matchingEnv(text string) (map[string]string, error) {
	list, err := c.rack.Releases(c, c.app())
	if err != nil {
		return nil, err
	}
	for _, r := range list {
		env, _, err := c.rack.Env(c, c.app(), string(r.ID))
		if err != nil || text == shapes.EnvText(env) {
			return env, err
		}
	}
	return nil, nil
}
