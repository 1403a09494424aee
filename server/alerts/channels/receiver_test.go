package channels

import (
	"strings"
	"testing"

	"slipway/api"
)

// secret is the one from the example of Standard Webhooks.
const secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"

func TestTheURLTellsTheKind(t *testing.T) {
	for url, want := range map[string]string{
		"https://hooks.slack.com/services/T0/B0/SECRET":                     "slack hooks.slack.com",
		" https://discord.com/api/webhooks/1/SECRET\r\n":                    "discord discord.com",
		"https://prod-1.westus.logic.azure.com:443/workflows/a?sig=SECRET":  "teams prod-1.westus.logic.azure.com:443",
		"https://api.telegram.org/bot12:SECRET/sendMessage?chat_id=-100":    "telegram api.telegram.org",
		"https://api.telegram.org/bot12:SECRET?chat_id=@ops":                "telegram api.telegram.org",
		"https://:SECRET@ntfy.sh/rack":                                      "ntfy ntfy.sh",
		"https://events.eu.pagerduty.com/integration/SECRET/enqueue":        "pagerduty events.eu.pagerduty.com",
		"https://chat.example.com/hooks/abcdefghijklmnopqrstuvwxyz":         "mattermost chat.example.com",
		"https://hc-ping.com/SECRET":                                        "heartbeat hc-ping.com",
		"https://notslack.com/SECRET":                                       "webhook notslack.com",
		"smtp://ann:SECRET@mx.test?from=a@x.test&to=b+c@x.test&to=d@x.test": "mail b+c@x.test, d@x.test via mx.test",
	} {
		r, err := Parse(api.ChannelTarget{URL: url, Secret: secret})
		if err != nil || string(r.Kind)+" "+r.String() != want {
			t.Errorf("%s: %v, %v; want %s", url, r, err, want)
		}
	}
}

func TestWrongTargetsAreRefusedWithoutTheirSecrets(t *testing.T) {
	const mail = "?from=a@x.test&to=b@x.test"
	for want, target := range map[string]api.ChannelTarget{
		"must begin with":    {URL: "hooks.slack.com/SECRET"},
		"with %, as %40":     {URL: "smtp://ann:SECRET/x@mx.test" + mail},
		"port must be":       {URL: "https://x.test:99999/SECRET"},
		"no kind of channel": {URL: "https://x.test/SECRET", Kind: "irc"},
		"mail needs smtp":    {URL: "https://x.test/SECRET", Kind: api.ChannelMail},
		"lacks the token":    {URL: "https://api.telegram.org/bot1:SECRET"},
		"lacks the key":      {URL: "https://events.pagerduty.com/v2/SECRET"},
		"names no topic":     {URL: "https://:SECRET@ntfy.sh/"},
		"from must be":       {URL: "smtp://ann:SECRET@mx.test?to=b@x.test"},
		"to must be":         {URL: "smtp://ann:SECRET@mx.test" + mail + "%0D%0ABcc:%20c@x.test"},
		"and no others":      {URL: "smtp://mx.test" + mail + "&password=SECRET"},
		"as plain text":      {URL: "smtp://ann:SECRET@mx.test" + mail + "&tls=none"},
		"can only be none":   {URL: "smtps://mx.test" + mail + "&tls=none"},
		"24 to 64 bytes":     {URL: "https://x.test/", Secret: "SECRET"},
		"no certificate":     {URL: "https://x.test/", Roots: "SECRET"},
		"may have 4096":      {URL: "https://x.test/" + strings.Repeat("SECRET", 1000)},
	} {
		_, err := Parse(target)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%.60s: %v; want %q", target.URL, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("smtp://ann:pw@mx.test:25?from=a@x.test&to=b@x.test", "")
	f.Add("https://api.telegram.org/bot1:a?chat_id=1", "")
	f.Add("http://[::1]/integration/k/enqueue", "pagerduty")
	f.Fuzz(func(t *testing.T, url, kind string) {
		r, err := Parse(api.ChannelTarget{URL: url, Kind: api.ChannelKind(kind), Secret: secret})
		if err != nil {
			if api.CodeOf(err) != api.CodeInvalid && api.CodeOf(err) != api.CodeExhausted {
				t.Fatal(err)
			}
			return
		}
		if strings.ContainsAny(r.String()+r.from, "\r\n") {
			t.Fatalf("%q, from %q", r, r.from)
		}
	})
}
