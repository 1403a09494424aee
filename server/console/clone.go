package console

import (
	"fmt"

	"slipway/api"
)

func askClone(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Clone " + string(l.app()), Label: "Clone app", Back: l.at("settings"), Tab: "settings",
		Says: "This creates and deploys a new app with the same release, environment variables and scale. Domains and " +
			"mail settings are not copied, and the clone's cron jobs are suspended. If the clone's settings would point to " +
			"this app's data, the rack refuses to create it unless you allow that below.",
		Fields: []field{
			{Name: "name", Label: "New app's name", Required: true, Hint: string(l.app()) + "-test"},
			{Name: "expires", Label: "Delete the clone automatically", Kind: "select", Options: lives},
			{Name: "data", Label: "Copy the data in databases and volumes", Kind: "checkbox"},
			{Name: "env", Label: "Variables to override (--env)", Kind: "area", Hint: "NAME=VALUE"},
			{Name: "share", Label: "Allow the clone to write to this app's shared and external data (--share-data)",
				Kind: "checkbox"},
		},
		Command: fmt.Sprintf("slipway apps clone %s --name NAME", l.app()), Basis: basis(app.Created, app.Release),
		do: l.clone,
	}, err
}

func (l *call) clone() (outcome, error) {
	name := api.AppName(l.field("name"))
	at, err := l.end()
	if err = firstError(api.CheckName("app", string(name)), err); err != nil {
		return outcome{}, err
	}
	env, _, err := l.pasted("env")
	if err != nil {
		return outcome{}, err
	}
	_, err = l.rack.BeginClone(l, api.CloneRequest{
		Origin: l.app(), Name: name, Expires: at, Data: l.checked("data"), ShareData: l.checked("share"),
	}, env)
	return outcome{To: appPath(name, ""), Says: fmt.Sprintf("Created %s. The rack is now setting it up and deploying it.",
		name)}, err
}
