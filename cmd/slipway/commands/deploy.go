package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

func (s CLI) deployCommand() *cobra.Command {
	f := &BuildFlags{}
	wait, attach, dryRun, image := true, false, false, ""
	c := s.NewCommand(shell.Command{
		Use: "deploy [DIR]", Names: shell.DirectoryNames, Short: "Build and deploy an app",
		Long: "Build the app in DIR (default: the current directory) and deploy it without\n" +
			"downtime. The command uploads the source, shows the progress of the build and\n" +
			"the deployment, and prints the app's URL. It exits when all new copies\n" +
			"(replicas) are ready and the old release has stopped.\n\n" +
			"If the new release does not become healthy, the rack rolls back to the old\n" +
			"release and the command exits with code 10.\n\n" +
			"You do not need a manifest (slipway.yml). Without one, Slipway generates a\n" +
			"manifest from the source for each build, and shows what it detected. The rack\n" +
			"stores that manifest, and keeps the changes that you make with commands such as\n" +
			"`slipway resources add`.\n\n" +
			"Once the upload is complete, the deployment runs on the rack and continues even\n" +
			"if you press Ctrl-C. Use --attach to follow it again, from any machine.\n\n" +
			rehearseHelp,
		Example: "  slipway deploy\n  slipway deploy -d \"fix the login\"\n  slipway deploy --image nginx --port 80 -a site\n" +
			"  slipway deploy --dry-run\n  slipway deploy --rehearse\n  slipway deploy --attach",
		Args: shell.Between(0, 1),
		Run: s.OnAppIn(func(ctx context.Context, c shell.Call) error {
			dir := shell.Directory(c.Args)
			s.Quiet = f.id
			if attach && f.rehearse {
				return shell.Usage("--attach starts no deployment, so there is none to rehearse")
			}
			if attach {
				return s.attachDeployment(ctx, c.Rack, c.App, PromoteFlags{Wait: wait, id: f.id})
			}
			if image != "" {
				return s.deployImage(ctx, c.Rack, c.App, image, f, PromoteFlags{Wait: wait, id: f.id})
			}
			if dryRun {
				return s.dryRun(ctx, c.Rack, c.App, dir, f)
			}
			f.promote, f.create = true, true
			return s.deploy(ctx, c.Rack, c.App, dir, f, PromoteFlags{Wait: wait, id: f.id})
		}),
	})
	f.add(c.Flags())
	c.Flags().BoolVarP(&wait, "wait", "w", true, "wait for the deployment to finish")
	c.Flags().StringVar(&image, "image", "", "deploy this image instead of building a directory")
	c.Flags().BoolVar(&attach, "attach", false, "follow the app's latest deployment instead of starting a new one")
	c.Flags().BoolVar(&f.rehearse, "rehearse", false, rehearseUsage)
	c.Flags().BoolVar(&dryRun, "dry-run", false,
		"show what would be started, restarted and removed, without changing anything")
	s.addYesFlag(c)
	for _, other := range []string{"attach", "image", "id"} {
		c.MarkFlagsMutuallyExclusive("dry-run", other)
	}
	for _, other := range []string{"attach", "rehearse", "manifest", "build-args", "development", "description"} {
		c.MarkFlagsMutuallyExclusive("image", other)
	}
	return c
}

// deploy builds a directory and deploys it. If a port of a Compose file was taken for HTTP and does not speak it, it
// does that once more, and publishes the port as Docker does. A script gets one answer, and so only the warning.
func (s CLI) deploy(
	ctx context.Context, rack *client.Client, app api.AppName, dir string, f *BuildFlags, p PromoteFlags,
) error {
	b, err := s.Build(ctx, rack, app, dir, f)
	if err == nil {
		err = s.AfterBuild(ctx, rack, app, b, p)
	}
	if err != nil || len(f.guessed) == 0 || f.Compose.NotHTTP != nil || b.Deployment == "" || !p.Wait || p.id || s.JSON {
		return err
	}
	d, err := rack.Deployment(ctx, app, string(b.Deployment))
	if err != nil || d.Receipt == nil {
		return err
	}
	f.Compose.NotHTTP = map[string]int{}
	for _, r := range d.Receipt.Services {
		if r.NotHTTP != 0 && f.guessed[string(r.Service)] == r.NotHTTP {
			f.Compose.NotHTTP[string(r.Service)] = r.NotHTTP
			s.Say("Deploying again, with port %d of %s as plain TCP.", r.NotHTTP, r.Service)
		}
	}
	if len(f.Compose.NotHTTP) == 0 {
		return nil
	}
	return s.deploy(ctx, rack, app, dir, f, p)
}

// AfterBuild follows the deployment that the rack started after the build.
func (s CLI) AfterBuild(
	ctx context.Context, rack *client.Client, app api.AppName, b api.BuildInfo, p PromoteFlags,
) error {
	if b.Proposal != "" {
		return s.followProposal(ctx, rack, app, b.Proposal, p)
	}
	var d api.Deployment
	err := s.detail("Promoting "+string(b.Release), func() (string, error) {
		if b.Deployment == "" {
			return "", api.Errorf(api.CodeConflict, "build %s was not promoted: app %q is being deleted", b.ID, app)
		}
		var err error
		d, err = rack.Deployment(ctx, app, string(b.Deployment))
		return string(d.ID), err
	})
	if err != nil {
		return err
	}
	p.notesPrinted = true
	return s.afterPromotion(ctx, rack, app, d, p)
}

// attachDeployment follows the newest deployment of an app. If a build that will be deployed is in progress, it
// follows that first.
func (s CLI) attachDeployment(ctx context.Context, rack *client.Client, app api.AppName, p PromoteFlags) error {
	builds, err := rack.Builds(ctx, app)
	if err != nil {
		return err
	}
	for _, b := range builds {
		if b.Status.Ended() || !b.Promote {
			continue
		}
		s.sayChecks(b.Notes)
		b, err := s.followBuild(ctx, rack, app, b)
		if err != nil {
			return err
		}
		return s.AfterBuild(ctx, rack, app, b, p)
	}
	if found, err := s.attachRebuild(ctx, rack, app, p); found || err != nil {
		return err
	}
	return s.WatchDeployment(ctx, rack, app, "", p.id)
}

// isTypo reports whether a name is close to that of an app. One that begins with such a name, as shop2 does, is meant.
// So is one that differs only in a number, and one that is too short to have a slip.
func isTypo(ctx context.Context, rack *client.Client, app api.AppName) bool {
	const shortest = 3
	letters := func(name api.AppName) string { return digits.ReplaceAllString(string(name), "") }
	apps, _ := rack.Apps(ctx) // the next call fails too
	var known []string
	for _, a := range apps {
		if strings.HasPrefix(string(app), string(a.Name)) || letters(a.Name) == letters(app) {
			return false
		}
		known = append(known, string(a.Name))
	}
	return len(app) >= shortest && api.Nearest(string(app), known) != ""
}

var digits = pattern.New(`[0-9]+`)

// EnsureApp creates an app if it does not exist, unless its name was given with -a and looks like a typo of an
// existing one.
func (s CLI) EnsureApp(ctx context.Context, rack *client.Client, app api.AppName) error {
	_, err := rack.App(ctx, app)
	if api.CodeOf(err) != api.CodeNotFound {
		return err
	}
	if s.AppFlag != "" && isTypo(ctx, rack, app) {
		return api.Errorf(api.CodeNotFound, "%w; if it is a new app, run: slipway apps create %s", err, app)
	}
	return s.Step("Creating "+string(app), func() (string, error) {
		_, err := rack.CreateApp(ctx, app)
		return "", err
	})
}
