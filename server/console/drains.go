package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
)

// drainsPage is the data of the page with the log drains.
type drainsPage struct {
	Drains []api.Drain
	Late   bool
}

// showDrains lists the log drains, with what the nodes say about them.
func showDrains(l *call) (*page, error) {
	if err := l.may(api.RoleAdmin); err != nil { // the rack may be too late to say so
		return nil, err
	}
	all, err := slowly(l, "", l.rack.Drains)
	data := drainsPage{all, errors.Is(err, errLate) && len(all) == 0}
	if errors.Is(err, errLate) {
		err = nil
	}
	return &page{Title: "Log drains", Tab: "drains", Parts: []part{{ID: "drains", Data: data}}}, err
}

func askAddDrain(l *call) (*form, error) {
	return &form{
		Title: "Add a log drain", Label: "Add log drain", Back: Path + "drains", Tab: "drains",
		Says: "A log drain forwards your apps' logs from every node to an external service.",
		Fields: append([]field{
			{Name: "url", Label: "URL", Required: true, Hint: "syslog+tls://logs.example.com:6514",
				Help: "A syslog URL, or an HTTPS URL for JSON, Loki, Datadog, Elasticsearch or OTLP."},
			{Name: "name", Label: "Name", Help: "Leave empty to name the log drain after the URL's host."},
		}, drainFields(&api.Drain{}, "Headers will not be shown again.")...),
		Command: "slipway rack drains add URL",
		do: func() (outcome, error) {
			d, err := l.storeDrain(client.DrainChange{Name: l.field("name"), OnlyNew: true})
			return said(fmt.Sprintf("Added log drain %s.", d.Name), err)
		},
	}, nil
}

func askEditDrain(l *call) (*form, error) {
	d, err := l.namedDrain()
	if err != nil {
		return nil, err
	}
	const headers = "Headers that you leave out stay as they are, and an empty value removes one. If you change the " +
		"URL's host, enter them again."
	return &form{
		Title: "Edit log drain " + d.Name, Label: "Save", Back: Path + "drains", Tab: "drains",
		Says: fmt.Sprintf("Logs are sent to %s.", d.URL), Basis: basis(d.URL, d.App, d.Rack, d.Created),
		Fields: append([]field{{Name: "url", Label: "New URL", Help: "Leave empty to keep the URL."}},
			drainFields(d, headers)...),
		do: func() (outcome, error) {
			_, err := l.storeDrain(client.DrainChange{Name: d.Name, Edit: true})
			return said(fmt.Sprintf("Saved log drain %s.", d.Name), err)
		},
	}, nil
}

// drainFields returns the fields for what a log drain sends, and for its headers.
func drainFields(d *api.Drain, aboutHeaders string) []field {
	return []field{
		{Name: "app", Label: "Only this app", Value: string(d.App), Stored: d.Name != "",
			Help: "Leave empty to forward the logs of all apps."},
		{Name: "headers", Label: "HTTP headers", Kind: "area", Help: "One per line, as Name: value. " + aboutHeaders},
		{Name: "rack", Label: "Also forward the rack's own logs (servers, agents and routers)", Kind: "checkbox",
			Value: ticked(d.Rack)},
	}
}

// storeDrain completes a change with the fields of the form, and makes it.
func (l *call) storeDrain(change client.DrainChange) (api.Drain, error) {
	headers, err := pairs(l.text("headers"), ":")
	if err != nil {
		return api.Drain{}, fmt.Errorf("the headers are not valid: %w", err)
	}
	change.App, change.Rack = api.AppName(l.field("app")), l.checked("rack")
	if change.Rack && change.App != "" {
		return api.Drain{}, api.Errorf(api.CodeInvalid,
			"a log drain for one app cannot include the rack's own logs; clear either the app or the checkbox")
	}
	change.Target = api.DrainTarget{URL: l.field("url"), Headers: headers}
	return l.rack.StoreDrain(l, change)
}

// namedDrain returns the log drain that the address of a form names.
func (l *call) namedDrain() (*api.Drain, error) {
	all, err1 := l.rack.Drains(l)
	d, err2 := find(all, "log drain", l.query("name"), func(d *api.Drain) string { return d.Name })
	return d, firstError(err1, err2)
}

func askTestDrain(l *call) (*form, error) {
	name := l.query("name")
	return &form{
		Title: "Test log drain " + name, Label: "Test", Back: Path + "drains", Tab: "drains",
		Says: "Every node sends one test line to the log drain.", Command: "slipway rack drains test " + name,
		do: func() (outcome, error) {
			nodes, err := l.rack.TestDrain(l, name)
			o := outcome{Title: "Test results for " + name,
				Says: "Syslog servers do not confirm delivery. If you use syslog, check that the test line arrived."}
			for _, n := range nodes {
				one := item{"ok", "sent", cmp.Or(n.Name, string(n.Node)), n.Problem}
				if n.Problem != "" {
					one.Tone, one.Word = "bad", "failed"
				}
				o.Items = append(o.Items, one)
			}
			slices.SortStableFunc(o.Items, func(a, b item) int { return cmp.Compare(a.Tone, b.Tone) }) // bad is before ok
			return o, err
		},
	}, nil
}

func askRemoveDrain(l *call) (*form, error) {
	d, err := l.namedDrain()
	if err != nil {
		return nil, err
	}
	return &form{
		Title: "Remove log drain " + d.Name, Label: "Remove", Danger: true, Back: Path + "drains", Tab: "drains",
		Says:    fmt.Sprintf("Logs will no longer be sent to %s, including lines that are still queued.", d.URL),
		Command: "slipway rack drains remove " + d.Name, Basis: basis(d.URL, d.App, d.Created),
		do: func() (outcome, error) { return said("Removed log drain "+d.Name+".", l.rack.RemoveDrain(l, d.Name)) },
	}, nil
}
