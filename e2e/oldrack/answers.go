package oldrack

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/programs"
)

// Answers are what a rack knows, as documents of JSON, by question.
type Answers map[string]any

// survey collects answers, and the errors of the questions.
type survey struct {
	*client.Client
	release programs.Release
	answers Answers
	errs    []error
}

func (s *survey) note(question ...any) func(any, error) {
	name := strings.TrimSpace(fmt.Sprintln(question...))
	return func(answer any, err error) {
		s.answers[name] = answer
		if err != nil {
			s.errs = append(s.errs, fmt.Errorf("ask for %s: %w", name, err))
		}
	}
}

// Ask returns what a rack knows about all that a release has stored, except for the apps with unfinished work.
func Ask(ctx context.Context, c *client.Client, release programs.Release) (Answers, error) {
	s := &survey{Client: c, release: release, answers: Answers{}}
	s.askRack(ctx)
	for _, app := range SettledApps(release) {
		s.askApp(ctx, app)
	}
	s.askData(ctx)
	text, err := json.Marshal(s.answers)
	var documents Answers
	return documents, errors.Join(errors.Join(s.errs...), err, json.Unmarshal(text, &documents))
}

func (s *survey) askRack(ctx context.Context) {
	s.note("tokens")(s.Tokens(ctx))
	s.note("registries")(s.Registries(ctx))
	s.note("events")(events(ctx, s.Client))
	if s.release.Since("0.2.0") {
		s.note("deleted apps")(s.DeletedApps(ctx))
		s.note("certificates")(s.Certificates(ctx))
		drains, err := s.Drains(ctx)
		for _, d := range drains {
			s.note("log drain", d.Name)(d.URL, nil)
		}
		s.note("number of log drains")(len(drains), err)
	}
	if s.release.Since("0.3.0") {
		s.note("teams")(s.Teams(ctx))
		s.note("alert channels")(s.Channels(ctx, ""))
		s.note("git hosts")(s.GitHosts(ctx))
		s.note("git connections")(s.GitConnections(ctx, ""))
		s.note("pipelines")(s.Pipelines(ctx, Gated))
		s.note("proposals")(s.Proposals(ctx, Gated))
		s.note("domains")(s.Domains(ctx, App))
		s.note("jobs")(s.Jobs(ctx, App))
	}
	if s.release.Since("0.4.0") {
		s.note("shared variables")(s.SharedVariables(ctx))
		known, err := s.Manifest(ctx, Derived)
		s.note("derived manifest")(known.Held, err)
	}
}

func (s *survey) askApp(ctx context.Context, app api.AppName) {
	s.note("app", app)(s.App(ctx, app))
	s.note("builds of", app)(s.Builds(ctx, app))
	s.note("releases of", app)(s.Releases(ctx, app))
	s.note("first release of", app)(s.Release(ctx, app, "v1"))
	s.note("newest release of", app)(s.Release(ctx, app, ""))
	s.note("deployments of", app)(s.Deployments(ctx, app))
	s.note("services of", app)(s.Services(ctx, app))
	env, _, err := s.Env(ctx, app, "")
	s.note("environment of", app)(env, err)
	if s.release.Since("0.3.0") {
		s.note("volumes of", app)(s.VolumeRecords(ctx, app))
	}
}

func (s *survey) askData(ctx context.Context) {
	if !s.release.Since("0.2.0") {
		return
	}
	s.note("timers")(s.Timers(ctx, App))
	for _, name := range []api.ResourceName{"cache", "database"} {
		resource, err := s.Resource(ctx, App, name)
		s.note("address of", name)(resource.URL, err)
	}
	shared, err := s.SharedResource(ctx, Shared)
	s.note("address of", Shared)(shared.URL, err)
	s.note("backups")(s.Backups(ctx, App))
	s.note("sums of backups")(sums(ctx, s.Client))
	if s.release.Since("0.3.0") {
		s.note("backups of the whole app")(s.AppBackups(ctx, App))
	}
}

// events returns the past events of App by their numbers, so that later ones do not matter.
func events(ctx context.Context, c *client.Client) (map[string]api.Event, error) {
	all := map[string]api.Event{}
	return all, c.Events(ctx, client.EventQuery{App: App, Past: true}, func(e api.Event) error {
		all[fmt.Sprint(e.Index, " ", e.Type, " ", e.Object)] = e
		return nil
	})
}

// sums reads each backup of the databases.
func sums(ctx context.Context, c *client.Client) (map[api.BackupID]string, error) {
	backups, err := c.Backups(ctx, App)
	all := map[api.BackupID]string{}
	for _, b := range backups {
		sum := sha256.New()
		err = errors.Join(err, c.ReadBackup(ctx, App, b.ID, sum))
		all[b.ID] = fmt.Sprintf("%x", sum.Sum(nil))
	}
	return all, err
}

// Lost lists what a has and other answers lack, or have with another value. They may have more.
func (a Answers) Lost(now Answers) []string {
	return lost("", map[string]any(a), map[string]any(now))
}

func lost(path string, was, is any) (out []string) {
	switch was := was.(type) {
	case map[string]any:
		is, _ := is.(map[string]any) // anything else lacks all keys
		for _, key := range slices.Sorted(maps.Keys(was)) {
			out = append(out, lost(path+"/"+key, was[key], is[key])...)
		}
	case []any:
		is, _ := is.([]any) // anything else has no elements
		if len(is) != len(was) {
			return []string{fmt.Sprintf("%s has %d elements, and had %d", path, len(is), len(was))}
		}
		for i := range was {
			out = append(out, lost(fmt.Sprint(path, "/", i), was[i], is[i])...)
		}
	case nil:
	default:
		// A field that the release did not have is empty.
		if is != was && was != "" && was != 0.0 && was != false && !keptLonger(path, was, is) {
			return []string{fmt.Sprintf("%s is %v, and was %v", path, is, was)}
		}
	}
	return out
}

// keptLonger reports whether a deleted app is now kept until a later time, which loses nothing.
func keptLonger(path string, was, is any) bool {
	return strings.HasPrefix(path, "/deleted apps/") && strings.HasSuffix(path, "/until") && is != nil &&
		fmt.Sprint(is) > fmt.Sprint(was)
}
