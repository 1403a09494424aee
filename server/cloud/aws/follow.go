package aws

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/server/panics"
)

const (
	// valuesEvery is how often the rack reads the values of references again.
	valuesEvery = 5 * time.Minute
	// unusedMax is how long a value stays that no release refers to. Its release may be on its way.
	unusedMax = 10 * time.Minute
)

// follow restarts the services whose values have changed at AWS, and reads all values again when it is time to.
func (t *loop) follow(ctx context.Context, c *state.Cloud) {
	v := t.Store.View()
	for i := range c.Values {
		t.restart(ctx, v, &c.Values[i])
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := t.Now(); len(c.Values) > 0 && !t.reading && now.Sub(t.valuesRead) >= valuesEvery {
		t.reading, t.valuesRead = true, now
		t.calls.Go(func() {
			defer panics.Recover(ctx)
			t.readValues(ctx, c)
			t.mu.Lock()
			t.reading = false
			t.mu.Unlock()
		})
	}
}

// restart restarts services that still have old values. An earlier leader may have stored the new ones.
func (t *loop) restart(ctx context.Context, v *state.View, held *state.CloudValues) {
	if a, ok := v.App(held.App); !ok || !a.Created.Equal(held.Born) {
		return
	}
	for _, name := range held.Restart {
		key := api.ServiceKey{App: held.App, Service: name}
		if s, ok := v.Service(key); ok && s.RestartAt.Before(held.Changed) {
			at := t.Now()
			if at.Before(held.Changed) { // the clock of the earlier leader was ahead
				at = held.Changed
			}
			t.proposeAt(ctx, at, state.RestartService{Key: key})
		}
	}
}

// reader asks AWS once for each reference, also if several apps have it.
type reader struct {
	account *account
	values  map[string]string
	errs    map[string]error
	away    error // why AWS cannot be asked at all
}

func (r *reader) read(ctx context.Context, text string) (string, error) {
	if _, known := r.values[text]; !known && r.errs[text] == nil && r.away == nil {
		ctx, cancel := context.WithTimeout(ctx, callLimit)
		defer cancel()
		value, err := r.account.value(ctx, text)
		switch {
		case err == nil:
			r.values[text] = value
		case api.CodeOf(err) == api.CodeUnavailable:
			r.away = err
		default:
			r.errs[text] = err
		}
	}
	if value, known := r.values[text]; known {
		return value, nil
	}
	return "", cmp.Or(r.errs[text], r.away)
}

// readValues reads the values of all apps.
func (t *loop) readValues(ctx context.Context, c *state.Cloud) {
	from := &reader{account: t.opened.Load(), values: map[string]string{}, errs: map[string]error{}}
	for i := range c.Values {
		cmd, err := t.refresh(ctx, from, &c.Values[i])
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			t.Log.Error("values of an app not read", "app", c.Values[i].App, "err", err)
		} else if cmd != nil {
			t.propose(ctx, *cmd)
		}
	}
}

// refresh reads the values of an app, and returns the command that follows; nil for none.
func (t *loop) refresh(ctx context.Context, from *reader, held *state.CloudValues) (*state.PutValues, error) {
	v := t.Store.View()
	cmd := &state.PutValues{App: held.App, Born: held.Born, Was: held.Version}
	a, ok := v.App(held.App)
	if !ok || !a.Created.Equal(held.Born) {
		for d := range v.DeletedAppsNamed(held.App) {
			if d.App.Created.Equal(held.Born) {
				return nil, nil // it may come back
			}
		}
		return cmd, nil // which removes them
	}
	old, err := t.Secrets.Values(held)
	if err != nil {
		return nil, err
	}
	all, present, err := t.references(v, a)
	if err != nil {
		return nil, err
	}
	next, changed := map[string]string{}, map[string]bool{}
	for _, text := range slices.Sorted(maps.Keys(old)) {
		if len(all[text]) == 0 && t.Now().Sub(held.At) > unusedMax {
			continue
		}
		if next[text], err = from.read(ctx, text); err != nil {
			next[text] = old[text]
			cmd.Problem = cmp.Or(cmd.Problem, fmt.Sprintf("%s keeps the last value: %v", strings.Join(all[text], ", "), err))
		}
		if changed[text] = next[text] != old[text]; changed[text] {
			cmd.Variables = append(cmd.Variables, present.variables[text]...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(present.services)) {
		s, _ := v.Service(api.ServiceKey{App: a.Name, Service: name})
		due := s != nil && slices.Contains(held.Restart, name) && s.RestartAt.Before(held.Changed)
		if due || slices.ContainsFunc(present.services[name], func(text string) bool { return changed[text] }) {
			cmd.Restart = append(cmd.Restart, name)
		}
	}
	if maps.Equal(next, old) && held.Has(cmd.Problem) {
		return nil, nil
	}
	if len(cmd.Variables) > 0 {
		cmd.Problem = held.Problem // an event tells one thing; the next time tells the other
	}
	cmd.Sealed, err = t.Secrets.SealValues(held.App, next)
	if len(next) == 0 {
		cmd.Sealed = nil
	}
	return cmd, err
}

// uses says what the releases in force do with references.
type uses struct {
	variables map[string][]string          // by reference
	services  map[api.ServiceName][]string // their references
}

// references returns the variables of all releases of an app by their values, and what the releases in force do.
func (t *loop) references(v *state.View, a *api.App) (all map[string][]string, present uses, err error) {
	all, present = map[string][]string{}, uses{map[string][]string{}, map[api.ServiceName][]string{}}
	for r := range v.Releases(a.Name) {
		secret, err := t.Secrets.Release(r)
		if err != nil {
			return nil, present, err
		}
		inForce := r.ID == a.Release || r.ID == v.TargetRelease(a)
		environments := []map[string]string{secret.Env}
		for i := range r.Services {
			s := &r.Services[i]
			environments = append(environments, secret.Services[s.Name].Env)
			if inForce && s.Resource == "" {
				present.services[s.Name] = append(present.services[s.Name], textsOf(&secret, s)...)
			}
		}
		for _, env := range environments {
			for name, text := range env {
				note(all, text, name)
				if inForce {
					note(present.variables, text, name)
				}
			}
		}
	}
	return all, present, nil
}

func note(names map[string][]string, text, name string) {
	if !slices.Contains(names[text], name) {
		names[text] = append(names[text], name)
		slices.Sort(names[text])
	}
}

// textsOf returns everything from the environment that a service gets, also as files and as parts of URLs.
func textsOf(secret *api.ReleaseSecrets, s *api.ServiceSpec) []string {
	out := slices.Collect(maps.Values(secret.Services[s.Name].Env))
	_, files := secret.FilesOf(s)
	out = slices.AppendSeq(out, maps.Values(files))
	for _, link := range s.Resources {
		resource, _ := links.Read(link)
		out = append(out, secret.Env[links.Prefix(resource)+"_URL"])
	}
	return out
}
