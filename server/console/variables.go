package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/dotenv"
	"slipway/manifest"
)

// noRelease stands for the newest release of an app that has none, as in client.EnvChange.
const noRelease = "none"

// newest returns the newest release of the app, with the names of the variables that the next one gets. Its ID may be
// noRelease.
func (l *call) newest() (api.AppInfo, api.ReleaseInfo, error) {
	app, err := l.rack.App(l, l.app())
	if err != nil {
		return app, api.ReleaseInfo{}, err
	}
	r, err := l.rack.Release(l, l.app(), "")
	if api.CodeOf(err) == api.CodeNotFound {
		return app, api.ReleaseInfo{ID: noRelease}, nil
	}
	if r.Next != nil {
		r.EnvNames = r.Next.EnvNames
	}
	return app, r, err
}

// variableRow is a variable without its value.
type variableRow struct {
	Name   string
	Change string // how it differs from the active release: add, change, remove, or ""
	Unused bool   // no service gets it
}

// variablesPage is the data of the page with the variables.
type variablesPage struct {
	App     api.AppInfo
	Release api.ReleaseInfo
	Rows    []variableRow
	Waiting int // changes that are not deployed
	// NeedsCode means that the changes that wait were saved for a build that has failed.
	NeedsCode bool
	Failed    []api.FailedVariables
	Deploys   bool
}

// showVariables lists the names of the variables of an app.
func showVariables(l *call) (*page, error) {
	app, r, err := l.newest()
	if err != nil {
		return nil, err
	}
	changes := map[string]string{}
	for _, name := range r.EnvNames {
		changes[name] = ""
	}
	data := variablesPage{App: app, Release: r, Deploys: l.deploys()}
	if r.Next != nil {
		data.Failed = r.Next.Failed
	}
	if app.Release != "" && r.Next != nil {
		for _, d := range r.Next.NotLive {
			changes[d.Name] = d.Change
		}
		data.Waiting = len(r.Next.NotLive)
		data.NeedsCode = r.Next.Build != r.Build && !r.Next.Outdated
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		data.Rows = append(data.Rows, variableRow{name, changes[name], slices.Contains(r.Unused, name)})
	}
	return &page{Title: l.title("Variables"), Tab: "variables",
		Parts: []part{{ID: "variables", Data: data}}}, nil
}

// variablesForm completes a form that changes the variables of release r.
func (l *call) variablesForm(f *form, app *api.AppInfo, r *api.ReleaseInfo, change func() client.EnvChange) *form {
	f.Back, f.Tab, f.Basis = l.at("variables"), "variables", string(r.ID)
	runs := app.Release != "" || r.Build != ""
	if f.Label == "" && runs {
		f.Label, f.Also = "Save and deploy", "Save only"
	}
	f.Label = cmp.Or(f.Label, "Save")
	if app.Release != "" && r.Next != nil && len(r.Next.NotLive) > 0 {
		f.Warnings = append(f.Warnings,
			fmt.Sprintf("Your change is based on the variables in v%d, which is not live. Deploying will apply its "+
				"saved changes too.", r.Number))
	}
	f.do = func() (outcome, error) {
		c, deploy := change(), runs && !l.also()
		c.IfRelease = string(r.ID)
		if !deploy {
			c.Parent = client.NewestRelease
		}
		made, err := l.rack.SetEnv(l, l.app(), c)
		switch {
		case err != nil:
			return outcome{}, err
		case made.ID == app.Release && made.ID == r.ID:
			return said("Nothing was changed, because the app already has these values.", nil)
		case !deploy:
			return said(fmt.Sprintf("Saved as v%d, but not deployed yet.", made.Number), nil)
		}
		next, err := l.deployed(l.rack.Promote(l, l.app(), string(made.ID)))
		if err != nil {
			f.Basis = string(made.ID)
			err = fmt.Errorf("the variables were saved as v%d, but that release was not deployed: %w", made.Number, err)
		}
		return next, err
	}
	return f
}

// pasted reads the variables in a field.
func (l *call) pasted(name string) (env map[string]string, notes []string, err error) {
	if env, notes, err = dotenv.ParseInput(l.text(name)); err != nil {
		return nil, nil, api.Errorf(api.CodeInvalid, "the variables are not valid: %w", err)
	}
	return env, notes, nil
}

// askSetVariables takes a .env, and shows what it changes before it is saved.
func askSetVariables(l *call) (*form, error) {
	app, r, err := l.newest()
	if err != nil {
		return nil, err
	}
	set, notes, invalid := l.pasted("text")
	if invalid == nil && len(set) == 0 {
		invalid = api.Errorf(api.CodeInvalid, "no variables were entered; enter one NAME=VALUE per line")
	}
	replace, input := l.checked("replace"), basis(l.text("text"), l.checked("replace"), r.ID)
	f := &form{
		Title: "Set variables for " + string(l.app()), Warnings: notes, Command: l.command("env set --promote") + " < .env",
		Says: "Paste a .env file, or enter one NAME=VALUE per line. You can review the changes before they are saved.",
		Fields: []field{
			{Name: "text", Label: "Environment variables", Kind: "area", Required: true, Hint: "LOG_LEVEL=debug"},
			{Name: "replace", Label: "Remove all variables that are not listed here", Kind: "checkbox"},
		},
	}
	if invalid != nil {
		f.Label = "Review changes"
		l.variablesForm(f, &app, &r, nil).do = func() (outcome, error) { return outcome{}, invalid }
		return f, nil
	}
	f.Says = "These changes will be saved. If you edit the variables, you will be asked to review them again."
	f.Fields = append(f.Fields, field{Name: "compared", Kind: "hidden", Value: input})
	if f.Again = l.field("compared") != input; f.Again {
		have, _, err := l.rack.Env(client.WithReason(l, "to compare them with new values"), l.app(), "")
		if err != nil {
			return nil, err
		}
		f.Items = difference(have, set, replace)
	}
	if warning := undelivered(&r, set); warning != "" {
		f.Warnings = append(f.Warnings, warning)
	}
	f.Warnings = append(f.Warnings, hiding(&r, set)...)
	if replace {
		f.Command = l.command("env set --replace --promote") + " < .env"
	}
	change := client.EnvChange{Set: set, Replace: replace}
	return l.variablesForm(f, &app, &r, func() client.EnvChange { return change }), nil
}

// hiding returns a warning for each new variable that would hide a resource of a release.
func hiding(r *api.ReleaseInfo, set map[string]string) (warnings []string) {
	env := map[string]string{}
	for _, name := range r.EnvNames {
		env[name] = "1"
	}
	maps.Copy(env, set)
	running := func(name api.ResourceName) bool {
		return slices.ContainsFunc(r.Supplied, func(v api.SuppliedVariable) bool { return v.Resource == name })
	}
	m, err := manifest.Load(r.Manifest,
		manifest.Options{Env: env, SkipRequired: true, AllowPrivileged: true, Running: running})
	if err != nil { // the manifest needs the real values; the page of the deployment has the warning
		return nil
	}
	for _, v := range m.Supplied() {
		if set[v.Name] != "" && !slices.Contains(r.EnvNames, v.Name) && v.Warning() != "" {
			warnings = append(warnings, v.Warning())
		}
	}
	return warnings
}

// difference says by names what setting variables changes.
func difference(have, set map[string]string, replace bool) (items []item) {
	same := 0
	for _, name := range slices.Sorted(maps.Keys(set)) {
		switch old, ok := have[name]; {
		case !ok:
			items = append(items, item{Tone: "ok", Word: "add", Name: name})
		case old != "" && set[name] == "":
			items = append(items, item{Tone: "bad", Word: "empty", Name: name, Says: "will be set to an empty value"})
		case old != set[name]:
			items = append(items, item{Tone: "info", Word: "change", Name: name})
		default:
			same++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, ok := set[name]; !ok && replace {
			items = append(items, item{Tone: "bad", Word: "remove", Name: name})
		}
	}
	if same > 0 {
		items = append(items, item{Tone: "off", Word: "unchanged", Says: count(same, "variable")})
	}
	return items
}

func askChangeVariable(l *call) (*form, error) {
	app, r, err := l.newest()
	name := l.field("name")
	f := l.variablesForm(&form{
		Title: "Set " + name, Says: "This creates a new release with the new value.",
		Fields: []field{{Name: "name", Kind: "hidden", Value: name},
			{Name: "value", Label: "New value", Kind: "area",
				Help: "The value is saved exactly as you enter it, so do not add quotes."}},
		Command: l.command("env set %s=VALUE --promote", name),
	}, &app, &r, func() client.EnvChange { return client.EnvChange{Set: map[string]string{name: l.text("value")}} })
	if l.r.PostForm.Has("value") && strings.TrimSpace(l.text("value")) == "" {
		l.askBeforeEmptying(f, name)
	} else if hides := hiding(&r, map[string]string{name: l.text("value")}); len(hides) > 0 {
		f.Fields = append(f.Fields, field{Name: "compared", Kind: "hidden", Value: "hides"})
		f.Again = l.field("compared") != "hides"
		f.Warnings = append(f.Warnings, hides...)
	} else if warning := undelivered(&r, map[string]string{name: l.text("value")}); warning != "" &&
		!slices.Contains(r.EnvNames, name) { // else its row has said so
		f.Fields = append(f.Fields, field{Name: "compared", Kind: "hidden", Value: "unused"})
		f.Again, f.Warnings = l.field("compared") != "unused", append(f.Warnings, warning)
	}
	return f, err
}

// askBeforeEmptying shows a form once more that would leave a variable empty. Its field begins so, whatever the value.
func (l *call) askBeforeEmptying(f *form, name string) {
	f.Fields = append(f.Fields, field{Name: "compared", Kind: "hidden", Value: "empty"})
	f.Again, f.Danger = l.field("compared") != "empty", true
	f.Warnings = append(f.Warnings,
		fmt.Sprintf("The new value is empty, so %s will lose its current value. Enter a value, or submit the form again "+
			"to clear it.",
			name))
}

func askRemoveVariable(l *call) (*form, error) {
	app, r, err := l.newest()
	name := l.query("name")
	return l.variablesForm(&form{
		Title: "Remove " + name, Says: "This creates a new release without the variable. Earlier releases keep their value.",
		Command: l.command("env unset %s --promote", name),
	}, &app, &r, func() client.EnvChange { return client.EnvChange{Unset: []string{name}} }), err
}

// askShowVariables shows the value of one variable, or of all. The control API records that.
func askShowVariables(l *call) (*form, error) {
	name := l.query("name")
	f := &form{
		Title: "Show all variable values", Label: "Show", Back: l.at("variables"), Tab: "variables",
		Says: "Viewing values is recorded in the audit log.", Command: l.command("env"), AsksWhy: true,
	}
	if name != "" {
		f.Title, f.Command = "Show the value of "+name, l.command("env get %s", name)
	}
	f.do = func() (outcome, error) {
		why := strings.TrimSuffix(fmt.Sprintf("to see %.80s: %.100s", cmp.Or(name, "all"), l.field("reason")), ": ")
		env, _, err := l.rack.Env(client.WithReason(l, why), l.app(), "")
		o := outcome{Title: "Variables for " + string(l.app())}
		for _, one := range slices.Sorted(maps.Keys(env)) {
			if name == "" || one == name {
				o.Values = append(o.Values, secret{one, env[one]})
			}
		}
		if err == nil && len(o.Values) == 0 {
			err = api.Errorf(api.CodeNotFound, "app %s has no variable %.80s", l.app(), name)
		}
		return o, err
	}
	return f, nil
}
