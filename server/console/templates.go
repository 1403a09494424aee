package console

import (
	"slipway/api"
	"slipway/api/client"
	"slipway/source/templates"
)

// templatesPage is the data of the page on which a user chooses a template.
type templatesPage struct {
	Templates []api.Template
	Problems  []string
	More      int
	Find      string
}

func showTemplates(l *call) (*page, error) {
	if err := l.may(api.RoleDeployer); err != nil {
		return nil, err
	}
	found, err := l.rack.Templates(l, l.query("find"))
	data := templatesPage{Problems: found.Problems, Find: l.query("find")}
	data.Templates, data.More = first(found.Templates, rowsShown)
	return &page{Title: "Choose a template", Tab: "new", Still: true, Parts: []part{{ID: "templates", Data: data}}}, err
}

func askNewTemplate(l *call) (*form, error) {
	t, err := l.rack.Template(l, l.query("name"))
	if err != nil {
		return nil, err
	}
	f := l.newAppForm(&form{
		Title: "New app from " + t.Name, Says: t.Description, Label: "Install", Files: t.Files, Upload: true,
		Command: "slipway apps templates install " + t.Name + " -a NAME", Basis: basis(t),
		Fields: []field{
			{Name: "updates", Label: "Check for new images every night, test them on a copy of the data, and propose the " +
				"update", Kind: "checkbox"},
			variablesField,
		},
	}, appNameOf(t.Name))
	f.Back = Path + "new/templates"
	if project, err := templates.Convert(t, templates.Options{}); err != nil {
		f.Warnings = []string{err.Error()}
	} else {
		f.Warnings = project.Warnings
	}
	f.do = func() (outcome, error) {
		o, err := l.deployNewApp(client.Deploy{Template: l.query("name"), Updates: l.field("updates") != ""})
		if api.CodeOf(err) == api.CodeInvalid {
			err = api.Errorf(api.CodeInvalid, "%s", templates.Explain(err))
		}
		return o, err
	}
	return f, nil
}
