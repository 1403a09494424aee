package commands

import (
	"context"
	"fmt"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// CheckGuess refuses an app that has only the name of a directory, and is known to be of another project. Code from the
// directory would replace that one, and get its variables and its data.
func (s CLI) CheckGuess(ctx context.Context, rack *client.Client, app api.AppName, dir string) error {
	if !s.Guessed(app) {
		return nil
	}
	b, err := currentBuild(ctx, rack, app)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	if err != nil || b.Project == nil {
		return err
	}
	here := source.ProjectIn(ctx, s.Shell, dir)
	if !source.Foreign(ctx, s.Shell, dir, here, &b) {
		return nil
	}
	return api.Errorf(api.CodeConflict,
		"app %s has the name of this directory, but is another project: it was built from %s, and this is %s; "+
			"nothing was changed; give this project a name of its own with -a NAME or in the file .slipway/app, "+
			"or use that app with its variables and data: -a %[1]s", app, projectText(b.Project), projectText(here))
}

// currentBuild returns the build of the active release of an app, or else its newest one.
func currentBuild(ctx context.Context, rack *client.Client, app api.AppName) (api.BuildInfo, error) {
	info, err := rack.App(ctx, app)
	if err != nil {
		return api.BuildInfo{}, err
	}
	var active api.ReleaseInfo
	if info.Release != "" {
		if active, err = rack.Release(ctx, app, string(info.Release)); err != nil {
			return api.BuildInfo{}, err
		}
	}
	return rack.Build(ctx, app, string(active.Build))
}

// projectText names a project for people.
func projectText(p *api.Project) string {
	text := "a repository without a remote"
	switch {
	case len(p.Remotes) > 0:
		text = p.Remotes[0]
	case len(p.Roots) > 0:
		text = fmt.Sprintf("the repository that begins with commit %.10s", p.Roots[0])
	}
	if p.Dir != "" {
		text = p.Dir + " in " + text
	}
	return shell.OneLine(text)
}
