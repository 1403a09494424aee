// Package mailbox accepts mails over SMTP and delivers none. It keeps the newest ones as files, so that another
// process can read them. Nothing can be read over the network.
//
// Goroutines: one for each connection.
package mailbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
	"golang.org/x/net/netutil"
)

// Limits of a mailbox. The size of a mail is that of the large providers.
const (
	mailMax        = 25 << 20
	recipientsMax  = 1000
	connectionsMax = 200
	silenceMax     = 5 * time.Minute
)

// Serve accepts mails until ctx ends, and writes a line for each to log.
func (b Box) Serve(ctx context.Context, l net.Listener, log io.Writer) error {
	if err := os.MkdirAll(b.Dir, 0o700); err != nil {
		return err
	}
	var adding sync.Mutex
	server := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
		return &session{box: b, adding: &adding, log: log}, nil
	}))
	server.Domain, server.AllowInsecureAuth, server.EnableSMTPUTF8 = "mailbox", true, true
	server.MaxMessageBytes, server.MaxRecipients, server.MaxLineLength = mailMax, recipientsMax, mailMax
	server.ErrorLog = stdlog.New(io.Discard, "", 0) // it has a line for each health check
	server.ReadTimeout, server.WriteTimeout = silenceMax, silenceMax
	defer context.AfterFunc(ctx, func() { server.Close() })()
	if err := server.Serve(netutil.LimitListener(l, connectionsMax)); ctx.Err() == nil {
		return err
	}
	return nil
}

// session is one connection.
type session struct {
	box    Box
	adding *sync.Mutex
	log    io.Writer

	from string
	to   []string
}

// AuthMechanisms implements smtp.AuthSession.
func (s *session) AuthMechanisms() []string { return []string{sasl.Plain} }

// Auth implements smtp.AuthSession. It takes any login, because an app may have that of its provider.
func (s *session) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, _, _ string) error { return nil }), nil
}

// Mail implements smtp.Session.
func (s *session) Mail(from string, _ *smtp.MailOptions) error {
	s.from = from
	return nil
}

// Rcpt implements smtp.Session.
func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	s.to = append(s.to, to)
	return nil
}

var errTooLarge = &smtp.SMTPError{Code: 552, EnhancedCode: smtp.EnhancedCode{5, 3, 4},
	Message: fmt.Sprintf("a mail may have %d MiB; put large files into a bucket, and send a link", mailMax>>20)}

// Data implements smtp.Session. The file gets its number only when the mail is whole.
func (s *session) Data(r io.Reader) error {
	file, err := os.CreateTemp(s.box.Dir, "arriving")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	envelope := fmt.Sprintf("Return-Path: <%s>\r\n%s: %s\r\n", s.from, recipients, strings.Join(s.to, ",\r\n "))
	_, err = io.Copy(file, io.MultiReader(strings.NewReader(envelope), r))
	if err := errors.Join(err, file.Close()); errors.Is(err, smtp.ErrDataTooLarge) {
		return errTooLarge
	} else if err != nil {
		return err
	}
	s.adding.Lock()
	defer s.adding.Unlock()
	number, err := s.box.add(file.Name())
	if err == nil {
		fmt.Fprintf(s.log, "mail %d to %d recipients is kept, and not delivered\n", number, len(s.to))
	}
	return err
}

// Reset implements smtp.Session.
func (s *session) Reset() { s.from, s.to = "", nil }

// Logout implements smtp.Session.
func (s *session) Logout() error { return nil }
