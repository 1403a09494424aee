package source

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/manifest"
	"slipway/source/detect"
)

// ErrExposed is in the error for a first deployment that would give visitors the app's code, its secrets or an account.
var ErrExposed = errors.New("the app is not safe to publish")

// IsFirst reports whether the app has never been deployed, except for a developer.
func (r Request) IsFirst() bool {
	if held := r.Known.Held; held != nil && held.Settled {
		return false
	}
	return r.Known.File == "" || r.Known.Development
}

// publishes reports whether the source is read for the deployment that makes the app public. Without Earlier, there is
// no rack to deploy to.
func (r Request) publishes() bool {
	return r.IsFirst() && r.Earlier != nil && !r.Development && !r.LocalRack && !r.WritesManifest
}

// checkExposures refuses to publish a derived app, unless its variables decide each exposure.
func (r Request) checkExposures(exposures []detect.Exposure) error {
	if len(exposures) == 0 || !r.publishes() {
		return nil
	}
	newest, err := r.Earlier()
	if err != nil {
		return err
	}
	var lines []string
	for _, e := range exposures {
		if e.Variable == "" {
			lines = append(lines, e.Problem+"; "+e.Remedy+", or run slipway init and remove internal: true to keep it")
		} else if _, set := newest.Env[e.Variable]; !set {
			lines = append(lines, e.Problem+"; "+e.Remedy)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrExposed, strings.Join(lines, "\n"))
}

// checkDebugging refuses to publish a Compose app in debug mode, unless the user has given the app that setting. env
// has the app's variables before this deployment.
func (r Request) checkDebugging(m ManifestFile, env map[string]string) error {
	if !r.publishes() {
		return nil
	}
	settings := slices.DeleteFunc(m.DebugSettings(r.Dir), func(setting string) bool {
		name, value, _ := strings.Cut(setting, "=")
		return env[name] == value
	})
	if len(settings) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %s or its env file sets %s, which can show visitors the source code and secrets; change it "+
		"there, or keep it with: slipway env set %[3]s", ErrExposed, m.Name, strings.Join(settings, " "))
}

// DebugSettings returns the variables that turn on a debug mode in a service with a public URL, as NAME=value.
func (m ManifestFile) DebugSettings(dir string) (settings []string) {
	loaded, err := manifest.Load(m.Text, manifest.Options{Env: m.env(), SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return nil // Check reports it
	}
	for _, s := range loaded.Services {
		has := func(file string) bool {
			_, err := readInside(dir, file)
			return err == nil && s.Spec.Build != nil
		}
		for _, name := range slices.Sorted(maps.Keys(s.Env)) {
			setting := name + "=" + s.Env[name]
			if s.Spec.Routed() && detect.TurnsOnDebugging(name, s.Env[name], has) && !slices.Contains(settings, setting) {
				settings = append(settings, setting)
			}
		}
	}
	return settings
}
