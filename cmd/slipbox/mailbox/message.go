package mailbox

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/emersion/go-message"
	_ "github.com/emersion/go-message/charset" // for mails that are not in UTF-8
	"github.com/emersion/go-message/mail"
	"golang.org/x/net/html"

	"slipway/api"
)

// recipients is the header in which the box keeps to whom a mail was addressed.
const recipients = "Envelope-To"

// How much of a mail is shown. An export has all.
const (
	textMax    = 256 << 10
	subjectMax = 300
	partsMax   = 100
)

// readHead reads the headers of a mail into m, and returns the rest; nil if it is not a mail.
func readHead(r io.Reader, m *api.Mail) *mail.Reader {
	e, _ := message.Read(r) // with an unknown charset, it returns the mail all the same
	if e == nil {
		m.Subject = "(its headers cannot be read; see the export)"
		return nil
	}
	text := func(name string) string {
		decoded, _ := e.Header.Text(name) // or as it is
		return strings.ToValidUTF8(decoded[:min(len(decoded), subjectMax)], "")
	}
	m.From, m.Subject = cmp.Or(text("From"), text("Return-Path")), text("Subject")
	for to := range strings.SplitSeq(e.Header.Get(recipients), ",") {
		m.To = append(m.To, strings.TrimSpace(to))
	}
	return mail.NewReader(e)
}

// readParts reads the text of a mail and the names of its attachments, as far as it can be read.
func readParts(r *mail.Reader, m *api.Mail) {
	var plain, page string
	for i := 0; r != nil && i < partsMax; i++ {
		part, _ := r.NextPart() // with an unknown charset, it returns the part all the same
		if part == nil {
			break
		}
		switch h := part.Header.(type) {
		case *mail.AttachmentHeader:
			name, _ := h.Filename() // or as it is
			m.Attachments = append(m.Attachments, cmp.Or(name, "(without a name)"))
		case *mail.InlineHeader:
			switch kind, _, _ := h.ContentType(); kind {
			case "text/html":
				page += textOf(io.LimitReader(part.Body, 4*textMax))
			case "text/plain", "":
				text, _ := io.ReadAll(io.LimitReader(part.Body, textMax)) // as far as it goes
				plain += string(text)
			}
		}
	}
	text := cmp.Or(strings.TrimSpace(plain), strings.TrimSpace(page))
	m.Text = strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), textMax)], "\r\n", "\n"), "\uFFFD")
}

// textOf returns the text of a page, with the address of each link after it.
func textOf(page io.Reader) string {
	var all strings.Builder
	link, hidden := "", false
	for tokens := html.NewTokenizer(page); tokens.Next() != html.ErrorToken; {
		switch t := tokens.Token(); {
		case t.Type == html.TextToken && !hidden:
			all.WriteString(strings.ReplaceAll(t.Data, "\n", " "))
		case t.Type == html.TextToken:
		case slices.Contains([]string{"style", "script", "title"}, t.Data):
			hidden = t.Type == html.StartTagToken
		case t.Data == "a" && t.Type == html.EndTagToken:
			all.WriteString(link)
			link = ""
		case t.Data == "a":
			if i := slices.IndexFunc(t.Attr, func(a html.Attribute) bool { return a.Key == "href" }); i >= 0 {
				link = " <" + t.Attr[i].Val + ">"
			}
		case slices.Contains([]string{"p", "br", "div", "tr", "li", "h1", "h2", "h3"}, t.Data):
			all.WriteByte('\n')
		}
	}
	var lines []string
	for line := range strings.Lines(all.String()) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return strings.Join(lines, "\n")
}
