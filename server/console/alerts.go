package console

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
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
	f := field{Name: "app", Label: "Troubles of", Kind: "select"}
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
		about.Options = append(about.Options, option{api.ChannelKey{Team: t.Name}.Owner(), "All apps of team " +
			string(t.Name)})
	}
	return &form{
		Title: "Add a channel", Label: "Add", Back: Path + "alerts", Tab: "alerts",
		Says: "It gets one message when a trouble has lasted a minute, and one when it is over. A channel with the same name is replaced.",
		Fields: []field{
			{Name: "url", Label: "URL", Required: true,
				Help: "Of a webhook, a chat, a pager, or smtp://USER:PASSWORD@HOST?from=ADDRESS&to=ADDRESS. It is never shown again."},
			{Name: "kind", Label: "Kind", Kind: "select",
				Options: append([]option{{"", "Tell it from the URL"}}, options(api.ChannelKinds()...)...)},
			about,
			{Name: "name", Label: "Name", Help: "Empty for that of its kind."},
			{Name: "deployments", Label: "Also tell of the end of each deployment", Kind: "checkbox"},
		},
		Command: "slipway alerts add URL",
		do: func() (outcome, error) {
			key := sha256.Sum256([]byte(l.conn.secret + l.conn.form)) // the same if the form is sent again
			target := api.ChannelTarget{URL: l.field("url"), Kind: api.ChannelKind(l.field("kind")),
				Secret: "whsec_" + base64.StdEncoding.EncodeToString(key[:])}
			c, err := l.rack.PutChannel(l, client.NewChannel{ChannelKey: l.channelKey(), Target: target,
				Deployments: l.checked("deployments")})
			o := outcome{Says: fmt.Sprintf("Added channel %s. Nothing was sent yet: test it.", c.Name)}
			if c.Kind == api.ChannelWebhook {
				o.Title, o.Values = "Channel "+c.Name, []secret{{"Secret", target.Secret}}
				o.Says += " Requests are signed with this secret, which is not shown again."
			}
			return o, err
		},
	}, err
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
	f.Says = fmt.Sprintf("Sends one message to %s now.", c.To)
	if c.Kind == api.ChannelPagerDuty {
		f.Warnings = []string{"PagerDuty gets an alert, and then its end. It may wake somebody."}
	}
	f.do = func() (outcome, error) {
		return said(fmt.Sprintf("Channel %s has taken the message.", c.Name), l.rack.TestChannel(l, c.ChannelKey))
	}
	return f, nil
}

func askRemoveChannel(l *call) (*form, error) {
	f, c, err := l.channelForm("Remove")
	if err != nil {
		return nil, err
	}
	f.Says, f.Danger = fmt.Sprintf("No more messages go to %s, nor those that wait for it.", c.To), true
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
		Says: "No channel is told of new troubles for a while. The console still shows them. One that lasts longer is told then.",
		Fields: []field{
			about,
			{Name: "trouble", Label: "Only this trouble", Value: l.query("trouble"),
				Help: "A kind such as backup, or one such as service/shop/web. Empty for all."},
			{Name: "for", Label: "For", Kind: "select", Value: "1h", Options: []option{
				{"30m", "30 minutes"}, {"1h", "An hour"},
				{"4h", "4 hours"}, {"12h", "12 hours"}, {"24h", "A day"}, {"168h", "7 days"}}},
		},
		Command: "slipway alerts silence --for 1h",
		do: func() (outcome, error) {
			length, err := l.span("for")
			if err == nil && length == 0 {
				err = api.Errorf(api.CodeInvalid, "a silence needs an end; choose how long it lasts")
			}
			if err == nil {
				_, err = l.rack.Silence(l, api.AppName(l.field("app")), l.field("trouble"), length)
			}
			return said("Silenced.", err)
		},
	}, err
}

func askEndSilence(l *call) (*form, error) {
	app, trouble := api.AppName(l.query("app")), l.query("trouble")
	all, err1 := l.rack.Channels(l, app)
	s, err2 := find(all.Silences, "silence of", silenced(api.Silence{App: app, Trouble: trouble}),
		func(s *api.Silence) string { return silenced(*s) })
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	command := strings.TrimSpace("slipway alerts silence --end " + trouble)
	if app != "" {
		command += " -a " + string(app)
	}
	return &form{
		Title: "End the silence of " + silenced(*s), Label: "End it", Back: Path + "alerts", Tab: "alerts",
		Says: "The channels are told of these troubles again, also of those that last now.", Command: command,
		Basis: basis(s),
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
		text += " of " + string(s.App)
	}
	return text
}
