package copies

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest"
	"slipway/manifest/links"
)

const (
	// withheld replaces a login. It is not empty, because many apps refuse to start without one.
	withheld = "withheld"
	// noServer replaces the mail server of an app without a mailbox. The name is reserved, and never resolves.
	noServer = "mail.invalid"
)

var (
	mailURL = pattern.New(`(?i)^(?:(?:\w+\+)?(?:smtps?|submission)(?:\+\w+)?|\w+\+api|(?:ses|mailgun|mandrill)\+https)://`)
	// serverSetting splits a name such as EMAIL_HOST_PASSWORD into its group and its part.
	serverSetting = pattern.New(`^(.+?)[_.]+(?:(?:HOST|SERVER|AUTH|OPTIONS)[_.]+)*` +
		`(?:(HOST|HOSTNAME|SERVER|ADDR|ADDRESS)|(PORT)|(USER|USER_?NAME|LOGIN)|PASS|PASSWORD|PASSWD)$`)
	mailGroup = pattern.New(`(?:^|[_.])(?:SMTP|E?MAIL|GMAIL|MAILER|SENDGRID)$`)
	mailKey   = pattern.New(`(?i)(?:^|_)(?:SENDGRID|MAILGUN|POSTMARK|RESEND|MANDRILL|SPARKPOST|BREVO|SENDINBLUE|MAILJET|` +
		`MAILERSEND|SES)_\w*(?:KEY|TOKEN|SECRET)$|(?:^|_)(?:E?MAIL|MAILER|SMTP)_API_?(?:KEY|TOKEN|SECRET)$|^MJ_APIKEY_`)
	mentionsMail = pattern.New(`(?i)mail|smtp|sendgrid`)
)

// Mail says where the mail of a copy goes.
type Mail struct {
	// Inside is as in Copy.
	Inside bool
	// OnlyToMailbox changes nothing in an app without an smtp resource.
	OnlyToMailbox bool
	// Mailboxes has the URLs of the copy's mailboxes by their variables, if they are not those of the manifest.
	Mailboxes map[string]string
}

// Redirect returns the variables that replace an app's SMTP settings, in its environment and in the defaults of its
// manifest. They lead to the app's mailbox, or nowhere if it has none.
func (to Mail) Redirect(text string, env map[string]string) map[string]string {
	instead := map[string]string{}
	if !mayMail(text, env) {
		return instead
	}
	maps.Copy(instead, manifest.Mailboxes(text, env))
	maps.Copy(instead, to.Mailboxes)
	settings := map[string]string{}
	maps.Copy(settings, env)
	maps.Copy(settings, instead)
	r := redirection{inside: to.Inside, settings: settings, mailboxes: map[string]string{}}
	m, err := manifest.Load(text, manifest.Options{Env: settings, SkipRequired: true, AllowPrivileged: true})
	if err == nil {
		r.read(m) // whoever deploys an invalid manifest gets its error
	}
	if to.OnlyToMailbox && r.first == "" {
		return instead
	}
	for name, value := range settings {
		if _, done := instead[name]; !done && value != "" {
			if next := r.replacement(name, value); next != value {
				instead[name] = next
			}
		}
	}
	return instead
}

// mayMail saves reading the manifest of most apps.
func mayMail(text string, env map[string]string) bool {
	for name, value := range env {
		if mentionsMail.MatchString(name) || mailURL.MatchString(value) {
			return true
		}
	}
	return mentionsMail.MatchString(text)
}

// redirection holds what decides about each of an app's settings.
type redirection struct {
	inside    bool
	settings  map[string]string
	mailboxes map[string]string // URLs by the prefix of their variables
	first     string            // the URL of the first mailbox; "" for none
}

// read adds the mailboxes and the defaults of a manifest.
func (r *redirection) read(m *manifest.Manifest) {
	for _, resource := range slices.Backward(m.Resources) {
		if resource.Type == api.TypeMailbox {
			r.mailboxes[links.Prefix(string(resource.Name))] = resource.URL
			r.first = resource.URL
		}
	}
	for i := range m.Services {
		for _, e := range m.Services[i].Declared {
			if _, set := r.settings[e.Name]; !set && e.Default != "" {
				r.settings[e.Name] = e.Default
			}
		}
	}
}

// replacement returns the value that a copy gets for a variable.
func (r *redirection) replacement(name, value string) string {
	group, part := r.partOf(name, value)
	server := links.Split(r.serverFor(group))
	switch {
	case mailURL.MatchString(value):
		if !strings.HasPrefix(value, "smtp") || !r.stays(value) {
			return server["URL"]
		}
	case part == "HOST" && !r.stays(value):
		if at, _ := addressOf(value); at.rest != "" {
			return server["HOST"] + ":" + server["PORT"]
		}
		return server["HOST"]
	case part == "PORT":
		host := r.hostOf(group)
		if r.first != "" && (host != "" && !r.stays(host) || host == "" && r.mailboxes[group] != "") {
			return server["PORT"]
		}
	case part == "PASS", part == "USER" && !isMailAddress(value): // an address is often the sender too
		if host := r.hostOf(group); !r.stays(host) || r.isMailbox(host) {
			return withheld
		}
	}
	return value
}

// partOf returns the group of SMTP settings that a variable belongs to, and its part; "" if it is not such a setting.
func (r *redirection) partOf(name, value string) (group, part string) {
	m := serverSetting.FindStringSubmatch(strings.ToUpper(name))
	switch {
	case m == nil, !mailGroup.MatchString(m[1]) && r.mailboxes[m[1]] == "":
		return "", ""
	case m[2] != "" && (isMailAddress(value) || strings.HasPrefix(value, "http")):
		return "", ""
	case m[2] != "":
		return m[1], "HOST"
	case m[3] != "":
		return m[1], "PORT"
	case m[4] != "":
		return m[1], "USER"
	}
	return m[1], "PASS"
}

// isMailAddress tells ann@example.com from a host, and from a reference such as @shared:NAME.
func isMailAddress(value string) bool { return strings.Index(value, "@") > 0 }

// hostOf returns the server in a group of settings; "" if the group has none.
func (r *redirection) hostOf(group string) string {
	for _, name := range slices.Sorted(maps.Keys(r.settings)) {
		if its, part := r.partOf(name, r.settings[name]); its == group && part == "HOST" {
			return r.settings[name]
		}
	}
	return ""
}

// serverFor returns the URL that replaces a group of settings.
func (r *redirection) serverFor(group string) string {
	return cmp.Or(r.mailboxes[group], r.first, "smtp://"+noServer+":25")
}

// stays reports whether a host or URL names a mail server of the copy, such as a Mailpit among its services.
func (r *redirection) stays(value string) bool {
	at, _ := addressOf(value)
	return isLoopback(at.host) || !r.inside && isShortName(at.host) || r.isMailbox(at.host)
}

func (r *redirection) isMailbox(host string) bool {
	for _, mailbox := range r.mailboxes {
		if links.Split(mailbox)["HOST"] == host {
			return true
		}
	}
	return false
}

// WithholdKeys returns the variables that replace an app's keys for the HTTP APIs of well-known mail providers.
func WithholdKeys(env map[string]string) map[string]string {
	instead := map[string]string{}
	for name, value := range env {
		if value != "" && mailKey.MatchString(name) {
			instead[name] = withheld
		}
	}
	return instead
}

// Withheld lists the variables whose mail settings were replaced by values that do not work.
func Withheld(env map[string]string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if at, _ := addressOf(env[name]); env[name] == withheld || at.host == noServer {
			names = append(names, name)
		}
	}
	return names
}

// Replace returns a service's variables with other values for some of them. It adds none.
func Replace(env, instead map[string]string) map[string]string {
	env = maps.Clone(env)
	for name, value := range instead {
		if _, has := env[name]; has {
			env[name] = value
		}
	}
	return env
}
