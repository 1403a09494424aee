package channels

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net/mail"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// Limits of a target, in bytes.
const (
	urlMax    = 4 << 10
	rootsMax  = 64 << 10
	secretMin = 24
	secretMax = 64
)

// recipientsMax limits the addresses of a mail.
const recipientsMax = 20

// Receiver is the target of a channel, checked and taken apart.
type Receiver struct {
	Kind api.ChannelKind
	url  *url.URL
	tls  *tls.Config
	// key signs the requests of a webhook. address is the chat of Telegram, or the routing key of PagerDuty.
	key     []byte
	address string
	topic   int64 // of the chat of Telegram; 0 for none
	// The rest is for mail.
	from      string
	to        []string
	plaintext bool
}

// Parse checks a target. Its errors quote nothing that may be secret.
func Parse(t api.ChannelTarget) (*Receiver, error) {
	text := strings.TrimSpace(t.URL)
	if len(text) > urlMax || len(t.Roots) > rootsMax {
		return nil, api.Errorf(api.CodeExhausted,
			"the URL of a channel may have %d bytes, and its certificates %d; use a shorter one", urlMax, rootsMax)
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"https", "http", "smtp", "smtps"}, u.Scheme) {
		return nil, invalid("it must begin with https://, http://, smtp:// or smtps:// and a host; " +
			"write special characters of a password with %%, as %%40 for @")
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return nil, invalid("its port must be from 1 to 65535")
	}
	r := &Receiver{Kind: t.Kind, url: u, tls: &tls.Config{MinVersion: tls.VersionTLS12}}
	if t.Roots != "" {
		if r.tls.RootCAs = x509.NewCertPool(); !r.tls.RootCAs.AppendCertsFromPEM([]byte(t.Roots)) {
			return nil, api.Errorf(api.CodeInvalid,
				"the CA of the channel has no certificate in PEM; it starts with -----BEGIN CERTIFICATE-----")
		}
	}
	if r.Kind == "" {
		r.Kind = kindOf(u)
	}
	if err := r.read(t); err != nil {
		return nil, err
	}
	return r, nil
}

func invalid(format string, args ...any) error {
	return api.Errorf(api.CodeInvalid, "the URL of the channel cannot be used: %s", fmt.Sprintf(format, args...))
}

// These match paths: that of a hook of Mattermost, of a bot of Telegram, and of an integration of PagerDuty.
var (
	mattermostPath = regexp.MustCompile(`/hooks/[a-z0-9]{26}$`)
	telegramPath   = regexp.MustCompile(`^(.*/bot\d+:[\w-]+)(/sendMessage)?/?$`)
	pagerDutyPath  = regexp.MustCompile(`^/integration/(\w+)/enqueue$`)
)

// kindOf returns the kind that a URL stands for.
func kindOf(u *url.URL) api.ChannelKind {
	at := func(domains ...string) bool {
		return slices.ContainsFunc(domains, func(d string) bool {
			return strings.HasSuffix("."+strings.ToLower(u.Hostname()), "."+d)
		})
	}
	switch {
	case strings.HasPrefix(u.Scheme, "smtp"):
		return api.ChannelMail
	case at("slack.com", "slack-gov.com"):
		return api.ChannelSlack
	case at("discord.com", "discordapp.com"):
		return api.ChannelDiscord
	case at("webhook.office.com", "logic.azure.com", "api.powerplatform.com"):
		return api.ChannelTeams
	case at("telegram.org"):
		return api.ChannelTelegram
	case at("ntfy.sh"):
		return api.ChannelNtfy
	case at("pagerduty.com"):
		return api.ChannelPagerDuty
	case at("hc-ping.com"):
		return api.ChannelHeartbeat
	case mattermostPath.MatchString(u.Path):
		return api.ChannelMattermost
	}
	return api.ChannelWebhook
}

// read takes from the target what its kind needs.
func (r *Receiver) read(t api.ChannelTarget) error {
	if !slices.Contains(api.ChannelKinds(), r.Kind) {
		return api.Errorf(api.CodeInvalid, "%.40q is no kind of channel; choose one of %v", r.Kind, api.ChannelKinds())
	}
	if strings.HasPrefix(r.url.Scheme, "smtp") != (r.Kind == api.ChannelMail) {
		return invalid("mail needs smtp:// or smtps://, and all other kinds https:// or http://")
	}
	switch r.Kind {
	case api.ChannelWebhook:
		return r.readSecret(t.Secret)
	case api.ChannelTelegram:
		return r.readTelegram()
	case api.ChannelDiscord: // otherwise it answers before it has stored the message
		query := r.url.Query()
		query.Set("wait", "true")
		r.url.RawQuery = query.Encode()
	case api.ChannelPagerDuty:
		return r.readPagerDuty()
	case api.ChannelMail:
		return r.readMail()
	case api.ChannelNtfy:
		if strings.Trim(r.url.Path, "/") == "" {
			return invalid("it names no topic; write https://HOST/TOPIC")
		}
	}
	return nil
}

func (r *Receiver) readSecret(secret string) (err error) {
	r.key, err = base64.StdEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(secret), "whsec_"))
	if err != nil || len(r.key) < secretMin || len(r.key) > secretMax {
		return api.Errorf(api.CodeInvalid, "the secret of a webhook must be %d to %d bytes in base64, with or without "+
			"whsec_ in front; make one with: openssl rand -base64 32", secretMin, secretMax)
	}
	return nil
}

func (r *Receiver) readTelegram() error {
	bot := telegramPath.FindStringSubmatch(r.url.Path)
	if r.address = r.url.Query().Get("chat_id"); bot == nil || r.address == "" {
		return invalid("it lacks the token or the chat; write https://api.telegram.org/botTOKEN?chat_id=ID")
	}
	if topic := r.url.Query().Get("message_thread_id"); topic != "" {
		if r.topic, _ = strconv.ParseInt(topic, 10, 64); r.topic <= 0 {
			return invalid("message_thread_id must be the number of a topic")
		}
	}
	r.url.Path, r.url.RawPath, r.url.RawQuery = bot[1]+"/sendMessage", "", ""
	return nil
}

func (r *Receiver) readPagerDuty() error {
	r.address = r.url.Query().Get("routing_key")
	if key := pagerDutyPath.FindStringSubmatch(r.url.Path); key != nil {
		r.address = key[1]
	}
	if r.address == "" {
		return invalid("it lacks the key of an integration; write https://events.pagerduty.com/integration/KEY/enqueue")
	}
	r.url.Path, r.url.RawPath, r.url.RawQuery = "/v2/enqueue", "", ""
	return nil
}

func (r *Receiver) readMail() error {
	const form = "write smtp://USER:PASSWORD@HOST?from=rack@example.com&to=ops@example.com"
	// A + is a part of many addresses, and never stands for a space here.
	query, err := url.ParseQuery(strings.ReplaceAll(r.url.RawQuery, "+", "%2B"))
	if err != nil {
		return invalid("its part after ? cannot be read; " + form)
	}
	for name := range query {
		if name != "from" && name != "to" && name != "tls" {
			return invalid("mail has the parameters from, to and tls, and no others; " + form)
		}
	}
	from, err := mail.ParseAddress(query.Get("from"))
	if err != nil {
		return invalid("from must be one mail address; " + form)
	}
	to, err := mail.ParseAddressList(strings.Join(query["to"], ","))
	if err != nil || len(to) > recipientsMax {
		return invalid("to must be 1 to %d mail addresses; %s", recipientsMax, form)
	}
	r.from, r.plaintext = from.String(), query.Get("tls") == "none"
	for _, one := range to {
		r.to = append(r.to, one.Address)
	}
	switch {
	case query.Has("tls") && (!r.plaintext || r.url.Scheme == "smtps"):
		return invalid("tls can only be none, and only with smtp://; remove it")
	case r.plaintext && r.url.User != nil:
		return invalid("with tls=none, the password would cross the network as plain text; remove one of them")
	}
	return nil
}

// String returns what is no secret: the host, and who gets a mail.
func (r *Receiver) String() string {
	if r.Kind == api.ChannelMail {
		return strings.Join(r.to, ", ") + " via " + r.url.Host
	}
	return r.url.Host
}

// Secrets returns the parts of the target that a receiver could repeat in its answer.
func (r *Receiver) Secrets() []string {
	password, _ := r.url.User.Password()
	parts := append(strings.Split(r.url.Path, "/"), password, r.address)
	if r.Kind != api.ChannelMail {
		parts = append(parts, r.url.User.Username(), r.url.RawQuery)
		for _, values := range r.url.Query() {
			parts = append(parts, values...)
		}
	}
	return parts
}
