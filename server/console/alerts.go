package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
)

// alertsPage is the data of the page with the channels and silences.
type alertsPage struct {
	api.Channels
	More  int
	Admin bool
}

// showAlerts lists who is told of troubles, and what is held back.
func showAlerts(l *call) (*page, error) {
	all, err := l.rack.Channels(l, "")
	data := alertsPage{Channels: all, Admin: l.admin()}
	data.Channels.Channels, data.More = first(all.Channels, eventsShown)
	return &page{Title: "Alerts", Tab: "alerts",
		Parts: []part{{ID: "channels", Data: data}, {ID: "silences", Data: data}}}, err
}

// aboutField returns the choice of an app. Only admins can choose the whole rack.
func (l *call) aboutField() (field, error) {
	apps, err := l.apps()
	f := field{Name: "app", Label: "Alerts for", Kind: "select"}
	if l.admin() {
		f.Options = []option{{"", "The rack and all apps"}}
	}
	for i := range apps {
		f.Options = append(f.Options, options(apps[i].Name)...)
	}
	return f, err
}

func askAddChannel(l *call) (*form, error) {
	about, err := l.aboutField()
	teams, _ := l.rack.Teams(l) // apps will do
	for _, t := range teams {
		about.Options = append(about.Options, option{api.ChannelKey{Team: t.Name}.Owner(), "All apps in team " +
			string(t.Name)})
	}
	return &form{
		Title: "Add an alert channel", Label: "Add channel", Back: Path + "alerts", Tab: "alerts",
		Says: "The channel gets one message when a trouble has lasted for a minute, and another when it is resolved.",
		Fields: append([]field{
			{Name: "url", Label: "URL", Required: true,
				Help: "The URL of a webhook, chat or paging service. For email, use " +
					"smtp://USER:PASSWORD@HOST?from=ADDRESS&to=ADDRESS. The URL will not be shown again."},
			about,
			{Name: "name", Label: "Name", Help: "Leave empty to name the channel after its type."},
		}, channelFields(&api.Channel{})...),
		Command: "slipway rack alerts add URL",
		do: func() (outcome, error) {
			return l.storeChannel("Added", client.NewChannel{ChannelKey: l.channelKey(), OnlyNew: true})
		},
	}, err
}

func askEditChannel(l *call) (*form, error) {
	f, c, err := l.channelForm("Edit")
	if err != nil {
		return nil, err
	}
	f.Label, f.Command, f.Basis = "Save", "", basis(c.Kind, c.To, c.Created, c.Deployments)
	f.Says = fmt.Sprintf("Alerts for %s are sent to %s.", cmp.Or(c.Owner(), "the rack and all apps"), c.To)
	f.Fields = append([]field{{Name: "url", Label: "New URL",
		Help: "Leave empty to keep the URL. A webhook keeps its secret, unless you change the URL's host."}},
		channelFields(c)...)
	f.do = func() (outcome, error) {
		return l.storeChannel("Saved", client.NewChannel{ChannelKey: c.ChannelKey, Edit: true, KeepSecret: true})
	}
	return f, nil
}

// channelFields returns the fields for what a channel gets, and in which form.
func channelFields(c *api.Channel) []field {
	kind := field{Name: "kind", Label: "Type", Kind: "select", Value: string(c.Kind),
		Options: options(api.ChannelKinds()...)}
	if c.Kind == "" {
		kind.Options = slices.Insert(kind.Options, 0, option{"", "Detect from the URL"})
	}
	return []field{kind, {Name: "deployments", Label: "Also send a message when a deployment finishes", Kind: "checkbox",
		Value: ticked(c.Deployments)}}
}

// storeChannel completes a channel with the fields of the form, and stores it. verb says what has happened then.
func (l *call) storeChannel(verb string, n client.NewChannel) (outcome, error) {
	key := sha256.Sum256([]byte(l.conn.secret + l.conn.form)) // the same if the form is sent again
	n.Target = api.ChannelTarget{URL: l.field("url"), Kind: api.ChannelKind(l.field("kind")),
		Secret: "whsec_" + base64.StdEncoding.EncodeToString(key[:])}
	n.Deployments = l.checked("deployments")
	c, err := l.rack.PutChannel(l, n)
	o := outcome{Says: fmt.Sprintf("%s channel %s. Send a test message to check that it works.", verb, c.Name)}
	if c.Kind == api.ChannelWebhook && !c.SecretKept {
		o.Title, o.Values = "Channel "+c.Name, []secret{{"Secret", n.Target.Secret}}
		o.Says += " Requests are signed with this secret. Copy it now, because it will not be shown again."
	}
	return o, err
}

func (l *call) channelKey() api.ChannelKey {
	if team, ok := strings.CutPrefix(l.field("app"), "team:"); ok {
		return api.ChannelKey{Team: api.TeamName(team), Name: l.field("name")}
	}
	return api.ChannelKey{App: api.AppName(l.field("app")), Name: l.field("name")}
}

// channelForm returns the beginning of a form about a channel.
func (l *call) channelForm(verb string) (*form, *api.Channel, error) {
	k := l.channelKey()
	all, err1 := l.rack.Channels(l, k.App)
	c, err2 := find(all.Channels, "channel", k.Name, func(c *api.Channel) string {
		return map[bool]string{true: c.Name, false: "/"}[c.Owner() == k.Owner()] // no channel has that name
	})
	if err := firstError(err1, err2); err != nil {
		return nil, nil, err
	}
	return &form{Title: verb + " channel " + c.Name, Label: verb, Back: Path + "alerts", Tab: "alerts",
		Command: k.Command(strings.ToLower(verb)), Basis: basis(c.Kind, c.To, c.Created)}, c, nil
}

func askTestChannel(l *call) (*form, error) {
	f, c, err := l.channelForm("Test")
	if err != nil {
		return nil, err
	}
	f.Says = fmt.Sprintf("This sends a test message to %s.", c.To)
	if c.Kind == api.ChannelPagerDuty {
		f.Warnings = []string{"This triggers a PagerDuty alert and then resolves it. Whoever is on call may be paged."}
	}
	f.do = func() (outcome, error) {
		return said(fmt.Sprintf("Channel %s accepted the test message.", c.Name), l.rack.TestChannel(l, c.ChannelKey))
	}
	return f, nil
}

func askRemoveChannel(l *call) (*form, error) {
	f, c, err := l.channelForm("Remove")
	if err != nil {
		return nil, err
	}
	f.Says, f.Danger = fmt.Sprintf("Alerts will no longer be sent to %s. Messages that are still queued are discarded.",
		c.To), true
	f.do = func() (outcome, error) {
		return said("Removed channel "+c.Name+".", l.rack.RemoveChannel(l, c.ChannelKey))
	}
	return f, nil
}

func askSilence(l *call) (*form, error) {
	about, err := l.aboutField()
	about.Value = l.query("app")
	return &form{
		Title: "Silence alerts", Label: "Silence", Back: Path + "alerts", Tab: "alerts",
		Says: "New troubles will not trigger alerts during the silence, but the console still shows them. If a trouble is " +
			"still there when the silence ends, its alert is sent then.",
		Fields: []field{
			about,
			{Name: "trouble", Label: "Only this trouble", Value: l.query("trouble"),
				Help: "A kind of trouble, such as backup, or a specific one, such as service/shop/web. Leave empty to silence " +
					"all troubles."},
			{Name: "for", Label: "Duration", Kind: "select", Value: "1h", Options: []option{
				{"30m", "30 minutes"}, {"1h", "1 hour"},
				{"4h", "4 hours"}, {"12h", "12 hours"}, {"24h", "1 day"}, {"168h", "7 days"}}},
		},
		Command: "slipway rack alerts silence --for 1h",
		do: func() (outcome, error) {
			length, err := l.span("for")
			if err == nil && length == 0 {
				err = api.Errorf(api.CodeInvalid, "choose how long the silence should last")
			}
			if err == nil {
				_, err = l.rack.Silence(l, api.AppName(l.field("app")), l.field("trouble"), length)
			}
			return said("Alerts are silenced.", err)
		},
	}, err
}

func askEndSilence(l *call) (*form, error) {
	app, trouble := api.AppName(l.query("app")), l.query("trouble")
	all, err1 := l.rack.Channels(l, app)
	s, err2 := find(all.Silences, "silence for", silenced(api.Silence{App: app, Trouble: trouble}),
		func(s *api.Silence) string { return silenced(*s) })
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	command := strings.TrimSpace("slipway rack alerts silence --end " + trouble)
	if app != "" {
		command += " -a " + string(app)
	}
	return &form{
		Title: "End the silence for " + silenced(*s), Label: "End silence", Back: Path + "alerts", Tab: "alerts",
		Says:    "Alerts for these troubles will be sent again, including for troubles that are happening now.",
		Command: command,
		Basis:   basis(s),
		do: func() (outcome, error) {
			_, err := l.rack.Silence(l, app, trouble, 0)
			return said("The silence has ended.", err)
		},
	}, nil
}

// silenced says which troubles a silence is about.
func silenced(s api.Silence) string {
	text := cmp.Or(s.Trouble, "all troubles")
	if s.App != "" {
		text += " in " + string(s.App)
	}
	return text
}
