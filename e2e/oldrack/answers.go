package oldrack

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/client"
	"slipway/raftstore/state"
)

// What each rack has, as far as its release could do that.
const (
	// App has two releases, the service web with a volume, the Redis cache with a backup, and a timer.
	App api.AppName = "shop"
	// Site is an app with one build from a Dockerfile. Its image is whole, and has Precious in a file.
	Site api.AppName = "site"
	// File is in the volume of web. It has Precious, and in the backup of the volume Earlier.
	File = "/files/uploads/kept"
	// Precious is also the value of a variable, of a key in the database, and a line in the log of web.
	Precious = "precious words"
	Earlier  = "earlier words"
)

// Answers are what a rack knows, as documents of JSON, by question.
type Answers map[string]any

// Ask returns what a rack knows. It leaves out the questions that are newer than a format.
func Ask(ctx context.Context, c *client.Client, format uint32) (Answers, error) {
	answers := Answers{}
	var errs []error
	note := func(question string) func(any, error) {
		return func(answer any, err error) {
			answers[question] = answer
			if err != nil {
				errs = append(errs, fmt.Errorf("ask for %s: %w", question, err))
			}
		}
	}
	note("apps")(c.Apps(ctx))
	note("builds")(c.Builds(ctx, App))
	note("releases")(c.Releases(ctx, App))
	note("first release")(c.Release(ctx, App, "v1"))
	note("deployments")(c.Deployments(ctx, App))
	note("services")(c.Services(ctx, App))
	note("tokens")(c.Tokens(ctx))
	note("registries")(c.Registries(ctx))
	note("events")(events(ctx, c))
	env, _, err := c.Env(ctx, App, "")
	note("environment")(env, err)
	if format >= state.FormatBackups {
		note("timers")(c.Timers(ctx, App))
		database, err := c.Resource(ctx, App, "cache")
		note("address of the database")(database.URL, err)
		note("backups")(c.Backups(ctx, App))
		note("sums of backups")(sums(ctx, c))
	}
	if format >= state.FormatVolumes {
		note("volumes")(c.VolumeRecords(ctx, App))
	}
	text, err := json.Marshal(answers)
	var documents Answers
	return documents, errors.Join(errors.Join(errs...), err, json.Unmarshal(text, &documents))
}

// events returns the past events of App by their numbers, so that later ones do not matter.
func events(ctx context.Context, c *client.Client) (map[string]api.Event, error) {
	all := map[string]api.Event{}
	return all, c.Events(ctx, client.EventQuery{App: App, Past: true}, func(e api.Event) error {
		all[fmt.Sprint(e.Index, " ", e.Type, " ", e.Object)] = e
		return nil
	})
}

// sums reads each backup of the database.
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
		if is != was && was != "" && was != 0.0 && was != false {
			return []string{fmt.Sprintf("%s is %v, and was %v", path, is, was)}
		}
	}
	return out
}
