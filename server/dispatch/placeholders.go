package dispatch

import (
	"encoding/json"
	"errors"
	"fmt"

	"slipway/api"
	"slipway/api/managed"
	"slipway/manifest"
	"slipway/manifest/links"
	"slipway/raftstore/state"
)

// fillPlaceholders returns the secrets of a release for a process, with the parts of resources that are known only now.
// It works on their JSON, so that it finds the placeholders in each kind of text.
func fillPlaceholders(
	v *state.View, app *api.App, p *api.Process, secret api.ReleaseSecrets, open secrets,
) (filled api.ReleaseSecrets, err error) {
	if !secret.Placeholders {
		return secret, nil
	}
	secret.Services = map[api.ServiceName]api.ServiceSecrets{p.Service: secret.Services[p.Service]}
	text, err := json.Marshal(secret)
	if err != nil {
		return filled, fmt.Errorf("secrets of release %s: %w", p.Release, err)
	}
	whole := links.FillPlaceholders(string(text), func(resource, part, given string) string {
		address, failed := presentURL(v, app, p, api.ResourceName(resource), part, given, open)
		quoted, _ := json.Marshal(links.Split(address)[part]) // each string has one
		if err == nil {
			err = failed
		}
		return string(quoted[1 : len(quoted)-1])
	})
	return filled, errors.Join(err, json.Unmarshal([]byte(whole), &filled))
}

// presentURL returns the URL with a part of a resource as a process gets it now. given is the one in its release.
func presentURL(
	v *state.View, app *api.App, p *api.Process, resource api.ResourceName, part, given string, open secrets,
) (string, error) {
	if held, asked := v.Managed(app, p.Release, resource); asked && held.Usable() {
		password, err := open.Managed(held)
		kind, _ := managed.KindOf(held.Type, "")
		if part != "URL" {
			return kind.Parts(held.Address, password), err
		}
		return kind.URL(held.Address, password), err
	}
	if managed.IsReference(given) {
		values, err := open.Values(valuesOf(v, app))
		return values[given], err
	}
	for r := range v.PasswordsFor(app) {
		if p.Rehearses() != "" && r.App == app.Name { // a copy knows only the first user
			continue
		}
		logins, err := open.Logins(r)
		if err != nil {
			return "", err
		}
		given = manifest.NewRenewal(&logins, r.Password.Phase).Text(given)
	}
	return given, nil
}
