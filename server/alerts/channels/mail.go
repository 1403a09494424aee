package channels

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"slices"
	"strconv"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
	"golang.org/x/net/idna"

	"slipway/api"
)

// newLetter returns a message as a mail without its body. Those of one incident form a thread.
func newLetter(r *Receiver, m *api.Message) (*mail.Msg, error) {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(letter.From(r.from), letter.To(r.to...)); err != nil {
		return nil, fmt.Errorf("address the mail: %w", err)
	}
	domain := "@" + r.senderDomain()
	if m.Type == api.MessageTrouble {
		letter.SetMessageIDWithValue(m.Incident + domain)
	} else {
		letter.SetMessageIDWithValue(m.ID + domain)
	}
	if m.Type != api.MessageTrouble && m.Incident != "" {
		letter.SetGenHeader(mail.HeaderInReplyTo, "<"+m.Incident+domain+">")
		letter.SetGenHeader(mail.HeaderReferences, "<"+m.Incident+domain+">")
	}
	// A mail program would decode what looks like an encoded word.
	letter.Subject(strings.ReplaceAll(cut(headline(m), headlineMax), "=?", "="+gap+"?"))
	letter.SetDateWithValue(m.At)
	letter.SetGenHeader("Auto-Submitted", "auto-generated")
	return letter, nil
}

// mail sends a message as plain text, to every recipient whom the server accepts.
func (s Sender) mail(ctx context.Context, r *Receiver, m *api.Message) error {
	letter, err := newLetter(r, m)
	if err != nil {
		return err
	}
	var open net.Conn
	defer func() {
		if open != nil {
			open.Close() // the library leaves it open after some errors
		}
	}()
	options := r.mailOptions(func(dial context.Context, network, addr string) (net.Conn, error) {
		conn, err := s.dial(dial, network, addr)
		open = conn
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
		}
		return conn, err
	})
	client, err := mail.NewClient(r.url.Hostname(), options...)
	if err != nil {
		return r.mailFailure(err)
	}
	session, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return r.mailFailure(err)
	}
	defer func() { _ = session.Quit() }() // the result is known by then
	e := envelope{reached: slices.Clone(s.Reached)}
	if err := e.address(session, letter, r.to); err != nil {
		return r.mailFailure(err)
	}
	if len(e.reached) > len(s.Reached) {
		letter.SetBodyString(mail.TypeTextPlain, headline(m)+"\n\n"+plainText(m, 4*detailsMax)+"\n"+e.postscript())
		if err := r.writeLetter(session, letter); err != nil {
			return err
		}
	}
	return e.result(r.url.Host)
}

// writeLetter sends the content of a mail.
func (r *Receiver) writeLetter(session *smtp.Client, letter *mail.Msg) error {
	data, err := session.Data()
	if err != nil {
		return r.mailFailure(err)
	}
	if _, err := letter.WriteTo(data); err != nil {
		return r.mailFailure(err)
	}
	if err := data.Close(); err != nil {
		refusal := r.mailFailure(err)
		answer, ok := errors.AsType[*textproto.Error](err)
		refusal.Final = ok && answer.Code >= 500
		return refusal
	}
	return nil
}

// mailFailure describes an error that has kept a mail from all its recipients.
func (r *Receiver) mailFailure(err error) *Refusal {
	text := strings.Join(strings.Fields(fmt.Sprintf("send mail through %s: %v", r.url.Host, err)), " ")
	return &Refusal{Text: cut(text, 2*answerMax)}
}

// senderDomain returns what follows the @ in the sender's address.
func (r *Receiver) senderDomain() string {
	return strings.TrimSuffix(r.from[strings.LastIndexByte(r.from, '@')+1:], ">")
}

// greeting returns the name for EHLO. Strict servers demand a fully qualified name that exists, which a machine's host
// name seldom is, so it is the sender's domain. If that is not fully qualified either, it returns "".
func (r *Receiver) greeting() string {
	name, err := idna.Lookup.ToASCII(r.senderDomain())
	if err != nil || !strings.Contains(name, ".") {
		return ""
	}
	return name
}

// mailOptions say how to reach the mail server. Without tls=none, nothing is sent without TLS.
func (r *Receiver) mailOptions(dial mail.DialContextFunc) []mail.Option {
	config := r.tls.Clone()
	config.ServerName = r.url.Hostname()
	port, policy, login, connect := mail.DefaultPortTLS, mail.TLSMandatory, mail.SMTPAuthAutoDiscover, dial
	switch {
	case r.plaintext:
		port, policy = mail.DefaultPort, mail.NoTLS
	case r.url.Scheme == "smtps":
		// The library does not know that this connection has TLS, so it would find no way to log in.
		port, policy, login = mail.DefaultPortSSL, mail.NoTLS, mail.SMTPAuthPlain
		connect = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, config), nil
		}
	}
	if own, err := strconv.Atoi(r.url.Port()); err == nil {
		port = own
	}
	options := []mail.Option{mail.WithPort(port), mail.WithTLSPolicy(policy), mail.WithTLSConfig(config),
		mail.WithTimeout(2 * Patience), mail.WithDialContextFunc(connect)}
	if name := r.greeting(); name != "" { // the default is the host name
		options = append(options, mail.WithHELO(name))
	}
	if user := r.url.User; user != nil {
		password, _ := user.Password()
		options = append(options, mail.WithSMTPAuth(login), mail.WithUsername(user.Username()), mail.WithPassword(password))
	}
	return options
}
