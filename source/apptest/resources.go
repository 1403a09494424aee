package apptest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/engines"
	"slipway/manifest"
	"slipway/manifest/copies"
)

// testResources are databases only for the tests of a release. They have a different name and different data than
// those of the app. They end soon after the last client detaches, even if the caller is killed.
type testResources struct {
	*Tests
	attached sync.WaitGroup
}

// testResourceMax is the maximum lifetime of a test resource.
const testResourceMax = 24 * time.Hour

// stopTimeout limits the call that stops a test resource.
const stopTimeout = 5 * time.Second

// prepare starts the resources, and returns the variables that the tests get instead of the app's. m is the manifest
// that text gives with the options o.
func (t *testResources) prepare(
	ctx context.Context, text string, m *manifest.Manifest, o manifest.Options,
) (map[string]string, error) {
	o.Passwords = randomPasswords(m) // m has none, so that those of the tests are among what differs
	planned, err := manifest.Load(text, o)
	if err != nil {
		return nil, err
	}
	env, err := t.start(ctx, planned)
	if err != nil {
		return nil, err
	}
	mail := copies.Mail{Inside: true, Mailboxes: map[string]string{}}
	for _, r := range m.Resources {
		if at := env[r.Variable()]; at != "" && r.Type == api.TypeMailbox {
			mail.Mailboxes[r.Variable()] = at
		}
	}
	maps.Copy(env, mail.Redirect(text, o.Env))
	maps.Copy(env, copies.WithholdKeys(o.Env))
	maps.Copy(env, t.Env)
	return env, nil
}

// start starts the resources that the tests and their hooks use. It returns their URLs by the name of the variable that
// holds them. The resources run until ctx ends; t.attached waits until they have been stopped.
func (t *testResources) start(ctx context.Context, m *manifest.Manifest) (map[string]string, error) {
	urls := map[string]string{}
	for i := range m.Resources {
		r := &m.Resources[i]
		switch {
		case t.Env[r.Variable()] != "":
		case t.Mode == api.TestLive && (r.Type != api.TypeMailbox || !r.Given):
		case r.Type != api.TypeMailbox && !usedByTests(m, r):
		case r.Service == nil && r.Drain == nil && (r.Given || r.Managed != "") && t.Mode != api.TestShared:
			return nil, api.Errorf(api.CodeConflict, "the tests would write to the app's resource %s, which the rack cannot "+
				"create for them; give them another one with --env %s=URL, or let them use it with --share-data",
				r.Name, r.Variable())
		case r.Service == nil && r.As != "": // a file system in the rack is a volume, and tests get empty ones
		case r.Service == nil:
			fmt.Fprintf(t.Err, "WARNING: the tests use the same resource %s as the app, because the rack does not run it\n",
				r.Name)
		default:
			at, err := t.startOne(ctx, r)
			if err != nil {
				return nil, fmt.Errorf("resource %s for the tests: %w", r.Name, err)
			}
			urls[r.Variable()] = at
		}
	}
	return urls, nil
}

// usedByTests reports whether a resource is used by a test, or by a hook that prepares a database for a test.
func usedByTests(m *manifest.Manifest, resource *manifest.Resource) bool {
	tested := func(r *manifest.Resource) bool {
		return slices.ContainsFunc(m.Services, func(s manifest.Service) bool { return s.Test != "" && usesResource(&s, r) })
	}
	return tested(resource) || slices.ContainsFunc(m.Services, func(s manifest.Service) bool {
		return len(s.Hooks[api.HookBefore]) > 0 && usesResource(&s, resource) &&
			slices.ContainsFunc(m.Resources, func(r manifest.Resource) bool {
				return r.Type != api.TypeMailbox && usesResource(&s, &r) && tested(&r)
			})
	})
}

// usesResource reports whether a service links to a resource, or has the resource's host in a variable.
func usesResource(s *manifest.Service, r *manifest.Resource) bool {
	host := string(r.StoredName().Service())
	for _, value := range s.Env {
		if value == host || strings.Contains(value, host+":") {
			return true
		}
	}
	return slices.ContainsFunc(s.Links, func(l manifest.Link) bool { return l.Resource == r.Name })
}

// startOne starts a resource, waits until it accepts connections and returns its URL.
func (t *testResources) startOne(ctx context.Context, r *manifest.Resource) (string, error) {
	env := map[string]string{api.TestVariable: string(api.TestIsolated)} // never empty, so that p.Variables is set
	maps.Copy(env, r.Service.Env)
	if r.Type == api.TypeBucket {
		env[manifest.BucketNameVariable] = api.PlainBucketName
	}
	var p api.ProcessInfo
	err := t.Terminal.Step("Starting "+string(r.Name)+" for the tests", func() (_ string, err error) {
		p, err = t.Rack.Run(ctx, t.App, client.Run{
			Service: r.Service.Spec.Name, Release: t.Release, Command: r.Service.Command, Env: env,
			Timeout: testResourceMax,
		})
		if err != nil {
			return "", err
		}
		t.attached.Go(func() { t.stayAttached(ctx, p.ID) })
		if p, err = t.awaitRunning(ctx, p); err != nil {
			return "", err
		}
		return string(p.ID), t.awaitReady(ctx, p.ID, r.Kind())
	})
	if err != nil {
		return "", err
	}
	return r.URLAt(p.Addr)
}

// stayAttached stays attached to a process until ctx ends, and then stops it.
func (t *testResources) stayAttached(ctx context.Context, id api.ProcessID) {
	// the tests notice if it ends early
	_, _ = t.Rack.Attach(ctx, t.App, id, client.Streams{Out: io.Discard, Err: io.Discard})
	leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := t.Rack.StopProcess(leaving, t.App, id); err != nil {
		fmt.Fprintf(t.Err, "process %s still runs, and will end within a minute: %q\n", id, err)
	}
}

// awaitRunning waits until a process is running.
func (t *testResources) awaitRunning(ctx context.Context, p api.ProcessInfo) (api.ProcessInfo, error) {
	if err := t.Terminal.AwaitNode(ctx, p); err != nil {
		return p, err
	}
	err := t.Terminal.AwaitProcess(ctx, p.ID, func() (bool, error) {
		now, err := t.Rack.Process(ctx, t.App, p.ID)
		if err != nil {
			return false, err
		}
		p = now
		if !p.Ended.IsZero() {
			return true, api.Errorf(api.CodeConflict, "process %s ended: %s", p.ID, cmp.Or(p.Message, p.Status))
		}
		return p.Status == api.StateRunning.String() && p.Addr != "", nil
	})
	return p, err
}

// awaitReady waits until a database accepts connections.
func (t *testResources) awaitReady(ctx context.Context, id api.ProcessID, kind string) error {
	e := engines.Of(kind)
	if !e.Dump.Can() { // other servers have no data to initialise
		return nil
	}
	script := e.Tools().Ready
	var said bytes.Buffer
	code, err := t.Rack.Exec(ctx, t.App, client.Exec{Process: id, Command: []string{"sh", "-c", script}},
		client.Streams{Out: io.Discard, Err: &said})
	if err == nil && code != 0 {
		err = api.Errorf(api.CodeUnavailable, "it accepts no connections: %s", strings.TrimSpace(said.String()))
	}
	return err
}

// randomPasswords generates a password for each resource of a manifest.
func randomPasswords(m *manifest.Manifest) map[api.ResourceName]string {
	out := map[api.ResourceName]string{}
	for i := range m.Resources {
		out[m.Resources[i].StoredName()] = strings.ToLower(rand.Text())
	}
	return out
}

// changed returns the variables of to that are missing or different in from.
func changed(from, to map[string]string) map[string]string {
	out := map[string]string{}
	for name, value := range to {
		if old, was := from[name]; !was || old != value {
			out[name] = value
		}
	}
	for name := range from { // a database for the tests has neither standbys nor a pooler
		for _, ending := range []string{"_READ_URL", "_DIRECT_URL"} {
			if resource, cut := strings.CutSuffix(name, ending); cut && to[name] == "" {
				out[name] = to[resource+"_URL"]
			}
		}
	}
	return out
}
