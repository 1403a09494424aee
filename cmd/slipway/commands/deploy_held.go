package commands

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/engines"
	"slipway/source"
)

// portChange returns the change that the flag --port asks for; none for "".
func portChange(text string) ([]api.ManifestChange, error) {
	if text == "" {
		return nil, nil
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, shell.Usage("%.20q is no port; write one from 1 to 65535, or 0 for none", text)
	}
	return []api.ManifestChange{{Kind: api.SetPort, Port: int(port)}}, nil
}

// askPort asks a person for the port of an app. Without one, it returns unknown.
func (s CLI) askPort(ctx context.Context, unknown error) ([]api.ManifestChange, error) {
	if !s.Attended() {
		return nil, unknown
	}
	answer, err := s.Ask(ctx, "On which port does the app listen? Type 0 if it takes no requests:")
	if err != nil || answer == "" {
		return nil, cmp.Or(err, unknown)
	}
	return portChange(answer)
}

// knownManifest returns what the rack has of the manifest of an app, which need not exist.
func knownManifest(ctx context.Context, rack *client.Client, app api.AppName) (api.ManifestInfo, error) {
	known, err := rack.Manifest(ctx, app)
	if api.CodeOf(err) == api.CodeNotFound {
		return known, nil
	}
	return known, err
}

// sayHeld shows a manifest that is in no file, if it is new.
func (s CLI) sayHeld(m source.ManifestFile, app api.AppName) {
	if m.Held == nil {
		return
	}
	if m.Proposal == nil {
		s.Say("There is no %s, so this uses the manifest that the rack holds: slipway releases manifest -a %s", m.Name, app)
		return
	}
	if !m.Proposal.First {
		s.Say("There is no %s, so the manifest is derived from the source, with your changes: slipway releases manifest -a %s",
			m.Name, app)
		s.sayChecks(m.Proposal.Checks)
		return
	}
	s.Say("There is no %s. The rack uses this one for %s, and derives it again at each build:\n", m.Name, app)
	s.Say("  %s\n", strings.ReplaceAll(strings.TrimSpace(shell.Clean(m.Text)), "\n", "\n  "))
	for _, d := range m.Proposal.Decisions {
		s.Say("%s", shell.OneLine("Decided: "+d.What+" ("+d.From+")"))
	}
	s.sayChecks(m.Proposal.Checks)
	s.Say("To save this manifest and %s in the directory, run: slipway init",
		strings.Join(slices.Sorted(maps.Keys(m.Held.Files)), " and "))
}

func (s CLI) sayChecks(checks []string) {
	for _, check := range checks {
		s.Say("Check: %s", shell.OneLine(check))
	}
}

// deployImage runs an image, as a new app or in the place of the one that an app has.
func (s CLI) deployImage(
	ctx context.Context, rack *client.Client, app api.AppName, image string, f *BuildFlags, p PromoteFlags,
) error {
	port, err := portChange(f.port)
	if err != nil {
		return err
	}
	known, err := knownManifest(ctx, rack, app)
	if err == nil && port == nil && known.File == "" && cmp.Or(known.Held, &api.Held{}).Manifest == "" {
		port, err = s.askPort(ctx, shell.Usage("name the port on which %s listens, or 0 for none: --port PORT", image))
	}
	if err == nil {
		err = s.EnsureApp(ctx, rack, app)
	}
	if err != nil {
		return err
	}
	s.Verbose = f.verbose
	changes := append([]api.ManifestChange{{Kind: api.SetImage, Image: image}}, port...)
	return s.changeManifest(ctx, rack, app, p, changes...)
}

// changeManifest changes the manifest that the rack holds, and follows its deployment. For one in the source, it prints
// what to add there.
func (s CLI) changeManifest(
	ctx context.Context, rack *client.Client, app api.AppName, p PromoteFlags, changes ...api.ManifestChange,
) error {
	var result api.ManifestResult
	err := s.withConsent(ctx, func(ctx context.Context) (err error) {
		result, err = rack.ChangeManifest(ctx, app, changes...)
		return err
	})
	switch {
	case err != nil:
		return err
	case result.File != "":
		return cmp.Or[error](s.Print(result, func() error { return s.Println(strings.TrimSpace(shell.Clean(result.Lines))) }),
			api.Errorf(api.CodeConflict, "nothing was changed: the manifest of %s is %s in its source; add the lines "+
				"above there, and deploy it", app, shell.OneLine(result.File)))
	case result.Build == nil:
		return s.Print(result, func() error {
			return s.Println("The app gets it with its first deployment, if its source has no manifest: slipway deploy -a " +
				string(app))
		})
	}
	b, err := s.followBuild(ctx, rack, app, *result.Build)
	if err != nil {
		return err
	}
	return s.AfterBuild(ctx, rack, app, b, p)
}

// changeCommand returns a command that changes the manifest of an app once for each of its arguments.
func (s CLI) changeCommand(v shell.Command, change func(arg string) []api.ManifestChange) *cobra.Command {
	p := PromoteFlags{}
	v.Long += "\n\n" +
		"If the rack stores the app's manifest, as it does for an app without a manifest\n" +
		"or Compose file, the command updates that manifest and deploys a new release.\n" +
		"If the manifest is in your source, the command changes nothing: it prints the\n" +
		"lines for you to add, and exits with code 3."
	v.Run = s.OnApp(func(ctx context.Context, c shell.Call) error {
		var changes []api.ManifestChange
		for _, arg := range c.Args {
			changes = append(changes, change(arg)...)
		}
		return s.changeManifest(ctx, c.Rack, c.App, p, changes...)
	})
	c := s.NewCommand(v)
	c.Flags().BoolVarP(&p.Wait, "wait", "w", true, "wait for the deployment to finish")
	s.addYesFlag(c)
	return c
}

func resourceTypesHelp() string {
	return "The available types are:\n" + engines.Names(func(*engines.Engine) bool { return true }) + "."
}

func (s CLI) addResourceCommand() *cobra.Command {
	var name, version, image string
	c := s.changeCommand(shell.Command{
		Use: "add TYPE", Short: "Add a database, cache, bucket or mailbox", Args: shell.Between(1, 1),
		Long: "Add a resource, such as a database, to the app. Every service gets the\n" +
			"resource's URL in an environment variable named after the resource, such as\n" +
			"DATABASE_URL or REDIS_URL.\n\n" +
			resourceTypesHelp(),
		Example: "  slipway resources add postgres\n  slipway resources add redis --name cache\n" +
			"  slipway resources add postgres --version 17\n  slipway resources add postgres --image pgvector/pgvector:pg18",
	}, func(kind string) []api.ManifestChange {
		add := api.ManifestChange{Kind: api.AddResource, Type: kind, Name: api.ResourceName(name)}
		if version == "" && image == "" {
			return []api.ManifestChange{add}
		}
		return []api.ManifestChange{
			add, {Kind: api.SetResourceImage, Type: kind, Name: add.Name, Version: version, Image: image},
		}
	})
	c.Flags().StringVar(&version, "version", "", "tag of the type's image, such as 17 (default: the rack's default)")
	c.Flags().StringVar(&image, "image", "", "image to run instead of the type's image")
	c.Flags().StringVarP(&name, "name", "n", "",
		"name of the resource (default: database for SQL, files for a bucket, mail for a mailbox, else the type)")
	return c
}

func (s CLI) addVolumeCommand() *cobra.Command {
	service := ""
	c := s.changeCommand(shell.Command{
		Use: "add PATH...", Short: "Add a volume", Args: shell.Between(1, api.StraysMax),
		Long: "Add a volume, so that the files that a service writes to PATH survive\n" +
			"deployments and restarts. If another service already has a volume at PATH, the\n" +
			"two share it, and its files are kept.\n\n" +
			"A new volume starts with the files that the service has already written there.\n" +
			"The image's own files at PATH are copied only once: later deployments do not\n" +
			"update them.",
		Example: "  slipway volumes add /app/uploads\n  slipway volumes add /app/uploads --service worker",
	}, func(path string) []api.ManifestChange {
		return []api.ManifestChange{{Kind: api.AddVolume, Service: api.ServiceName(service), Path: path}}
	})
	c.Flags().StringVarP(&service, "service", "s", "", "service to add the volume to (default: the first service)")
	return c
}
