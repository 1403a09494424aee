package console

import (
	"fmt"

	"slipway/api"
)

func askClone(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Clone " + string(l.app()), Label: "Clone", Back: l.at("settings"), Tab: "settings",
		Says: "Creates an app with the same variables, scale and active release, and deploys it. Domains stay here, and its timers are suspended. It does not get the mail settings. The rack refuses a clone whose settings lead to the data of this app, unless you allow that.",
		Fields: []field{
			{Name: "name", Label: "Name of the clone", Required: true, Hint: string(l.app()) + "-test"},
			{Name: "expires", Label: "Delete the clone", Kind: "select", Options: lives},
			{Name: "data", Label: "Copy the data of databases and volumes", Kind: "checkbox"},
			{Name: "env", Label: "Variables that differ (--env)", Kind: "area", Hint: "NAME=VALUE"},
			{Name: "share", Label: "Let it write to this app's shared and external data (--share-data)", Kind: "checkbox"},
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
	_, err = l.rack.BeginCloneWith(l, api.CloneRequest{
		Origin: l.app(), Name: name, Expires: at, Data: l.checked("data"), ShareData: l.checked("share"),
	}, env)
	return outcome{To: appPath(name, ""), Says: fmt.Sprintf("Created %s. The rack fills and deploys it.", name)}, err
}
