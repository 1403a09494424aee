package channels

import (
	"errors"
	"fmt"
	netmail "net/mail"
	"net/textproto"
	"slices"
	"strings"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"slipway/api/plain"
)

// envelope holds what a mail server has answered for each recipient. The library's own way of sending gives up on all
// recipients when one is refused.
type envelope struct {
	reached []string // accepted now, or in an earlier attempt
	refused []refusedRecipient
}

type refusedRecipient struct {
	address string
	answer  *textproto.Error
}

// address names the sender, and the recipients who do not have the mail yet. A refused recipient is not an error.
func (e *envelope) address(session *smtp.Client, letter *mail.Msg, recipients []string) error {
	from, err := letter.GetSender(false)
	if err != nil {
		return err
	}
	if err := session.Mail(from); err != nil {
		return err
	}
	for _, to := range recipients {
		if slices.Contains(e.reached, to) {
			continue
		}
		err := session.Rcpt((&netmail.Address{Address: to}).String())
		answer, refused := errors.AsType[*textproto.Error](err)
		switch {
		case refused:
			e.refused = append(e.refused, refusedRecipient{to, answer})
		case err != nil:
			return err
		default:
			e.reached = append(e.reached, to)
		}
	}
	return nil
}

// postscript tells those who get a mail who does not. It leaves out the server's words, which could repeat a secret.
func (e *envelope) postscript() (text string) {
	for _, r := range e.refused {
		how := "refused"
		if r.answer.Code < 500 {
			how = "temporarily refused"
		}
		text += fmt.Sprintf("\nThe mail server %s this message for %s (%d).\n", how, r.address, r.answer.Code)
	}
	return text
}

// result returns a Refusal that names the refused recipients, or nil if there are none.
func (e *envelope) result(host string) error {
	if len(e.refused) == 0 {
		return nil
	}
	refusal := &Refusal{Reached: e.reached}
	var answers []string
	for _, r := range e.refused {
		words := strings.Join(strings.Fields(plain.Text(r.answer.Msg)), " ")
		answers = append(answers, fmt.Sprintf("%s (%d %s)", r.address, r.answer.Code, cut(words, answerMax)))
		refusal.Deferred = refusal.Deferred || r.answer.Code < 500
	}
	refusal.Text = fmt.Sprintf("%s refused %d of %d recipients: %s", host, len(e.refused),
		len(e.refused)+len(e.reached), strings.Join(answers, ", "))
	return refusal
}
