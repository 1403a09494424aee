package commands

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// addProfileFlag defines the flags of a command that only reads.
func addProfileFlag(flags *pflag.FlagSet, f *source.ComposeFlags) {
	flags.StringSliceVar(&f.Profiles, "profile", nil, "include the services in this Compose profile; may be repeated")
}

// AddComposeFlags defines the flags of a command that makes a release.
func AddComposeFlags(flags *pflag.FlagSet, f *source.ComposeFlags) {
	addProfileFlag(flags, f)
	flags.BoolVar(&f.UpdateEnv, "update-env", false,
		"take all values from a Compose file's .env and env files, changed or not")
	update := flags.Lookup("update-env")
	update.Value = updateEnvValue{update.Value, f}
}

// updateEnvValue tells an explicit --update-env=false from the absence of the flag.
type updateEnvValue struct {
	pflag.Value
	flags *source.ComposeFlags
}

// Set implements pflag.Value.
func (v updateEnvValue) Set(text string) error {
	err := v.Value.Set(text)
	v.flags.KeepEnv = !v.flags.UpdateEnv
	return err
}

// ReadSource returns the manifest of a directory. It asks a person for the port if no file tells it.
func (s CLI) ReadSource(ctx context.Context, rack *client.Client, r source.Request) (m source.ManifestFile, err error) {
	if err := r.Ask(ctx, rack); err != nil {
		return m, err
	}
	if m, err = s.read(ctx, r); errors.Is(err, source.ErrExposed) && isLocalRack(ctx, rack) {
		r.LocalRack = true
		m, err = s.read(ctx, r)
	}
	if api.ReasonOf(err) != api.ReasonNoPort {
		return m, err
	}
	if r.Changes, err = s.askPort(ctx, err); err != nil {
		return m, err
	}
	return s.read(ctx, r)
}

// isLocalRack reports whether the rack is known to serve its apps under localhost.
func isLocalRack(ctx context.Context, rack *client.Client) bool {
	info, err := rack.Rack(ctx)
	return err == nil && strings.HasSuffix("."+info.Domain, ".localhost")
}

// read is source.Read, with usage errors for flags that do not fit the kind of the source.
func (s CLI) read(ctx context.Context, r source.Request) (source.ManifestFile, error) {
	m, err := source.Read(ctx, s.Shell, r)
	switch {
	case errors.Is(err, source.ErrComposeFlags):
		err = shell.Usage("%w", err)
	case errors.Is(err, source.ErrOwnManifest):
		err = shell.Usage("--port is for a directory without a manifest; write the port into %s", m.Name)
	}
	return m, err
}

// askRackMax is how long init and validate wait for a rack, which they can do without.
const askRackMax = 5 * time.Second

// askIfDeployed adds what the rack knows to a request, if there is a rack and it has the app of the directory. If the
// rack has no such app, it returns the name that it looked for.
func (s CLI) askIfDeployed(ctx context.Context, r *source.Request) (missing api.AppName) {
	if r.Name != "" || r.HasManifest() {
		return ""
	}
	rack, app, err := s.OpenIn(ctx, r.Dir)
	if err != nil {
		return ""
	}
	asking, cancel := context.WithTimeout(ctx, askRackMax)
	defer cancel()
	asked := *r
	asked.App = app
	if _, err = rack.App(asking, app); err == nil {
		err = s.CheckGuess(asking, rack, app, r.Dir)
	}
	if err == nil {
		err = asked.Ask(ctx, rack)
	}
	switch code := api.CodeOf(err); {
	case err == nil:
		*r = asked
	case code == api.CodeNotFound, code == api.CodeConflict: // a conflict is the app of another project
		return app
	default:
		s.Say("warning: the rack does not say whether app %s exists; if it does, compare: slipway releases manifest", app)
	}
	return ""
}
