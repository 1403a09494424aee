package control

import (
	"maps"
	"reflect"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// An overlay has variables that one release has in the place of those of its app. The next release does not inherit
// them.

// sessionOf returns the variables of the session that a stored build is for; nil if it is for none.
func (s *Server) sessionOf(id api.BuildID) (map[string]string, error) {
	b, ok := s.cfg.Store.View().Build(id)
	if !ok || !b.Options.Development {
		return nil, nil
	}
	secrets, err := s.secrets.Build(b)
	if err != nil {
		return nil, err
	}
	return api.SessionVariables(secrets.Args)
}

// overlay returns the environment with which a manifest is read for an app, and what env has instead. Clones and
// previews get their mailboxes, whatever is set.
func overlay(
	v *state.View, app api.AppName, text string, env, session map[string]string,
) (read map[string]string, replaced map[string]*string) {
	if v.Format() < state.FormatPlaces {
		return env, nil
	}
	read, replaced = map[string]string{}, map[string]*string{}
	maps.Copy(read, env)
	put := func(instead map[string]string) {
		for name, value := range instead {
			read[name], replaced[name] = value, nil
			if before, set := env[name]; set {
				replaced[name] = &before
			}
		}
	}
	put(session)
	if a, ok := v.App(app); ok && (a.Origin != "" || a.Preview != nil) {
		put(manifest.Mailboxes(text, read))
	}
	return read, replaced
}

// mailless returns api.ReleaseSecrets.Mailless for the secrets that a manifest has given with some options.
func mailless(text string, o manifest.Options, real api.ReleaseSecrets) (*api.ReleaseSecrets, error) {
	instead := manifest.Mailboxes(text, o.Env)
	if instead == nil || o.Format < state.FormatPlaces {
		return nil, nil
	}
	o.Env = maps.Clone(o.Env)
	maps.Copy(o.Env, instead)
	m, err := manifest.Load(text, o)
	if err != nil {
		return nil, err
	}
	other := m.Secrets(o.Env)
	maps.DeleteFunc(other.Configs, func(id, text string) bool { return text == real.Configs[id] })
	maps.DeleteFunc(other.Services, func(name api.ServiceName, s api.ServiceSecrets) bool {
		return reflect.DeepEqual(s, real.Services[name])
	})
	return &api.ReleaseSecrets{Env: instead, Configs: other.Configs, Services: other.Services}, nil
}

// overlayNotes says which variables of an app have no effect, because it is a copy of another.
func (s *Server) overlayNotes(r *api.Release) (notes []string) {
	secrets, err := s.secrets.Release(r)
	if err != nil { // the summary of the release has said so
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(manifest.Mailboxes(r.Manifest, secrets.Written()))) {
		if secrets.Replaced[name] != nil {
			notes = append(notes, name+" has no effect here: clones and previews send their mail to the mailbox")
		}
	}
	return notes
}
