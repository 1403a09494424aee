package mailbox

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/smtp"
	"os"
	"slices"
	"strings"
	"testing"

	"slipway/api"
)

// serve returns a box, and a function that sends it a mail with a login.
func serve(t *testing.T) (Box, func(text string, to ...string) error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b, ended := Box{Dir: t.TempDir()}, make(chan error)
	ctx, stop := context.WithCancel(t.Context())
	go func() { ended <- b.Serve(ctx, l, io.Discard) }()
	t.Cleanup(func() {
		if stop(); <-ended != nil {
			t.Error("the server has failed")
		}
	})
	return b, func(text string, to ...string) error {
		return smtp.SendMail(l.Addr().String(), smtp.PlainAuth("", "ann", "any", "127.0.0.1"), "shop@example.test", to,
			[]byte(text))
	}
}

const receipt = `From: Shop <shop@example.test>
Subject: =?iso-8859-1?q?Gr=FC=DFe?= =?utf-8?q?=1b[2J?=
Content-Type: multipart/mixed; boundary=b

--b
Content-Type: text/html; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

<style>p {}</style><p>Sch=F6n. <a href=3D"https://shop.test/a?b=3D1&amp;c">Confirm</a></p>
From here on
--b
Content-Disposition: attachment; filename=receipt.pdf

%PDF
--b--
`

func TestAMailCanBeRead(t *testing.T) {
	b, send := serve(t)
	if err := send(receipt, "ann@example.test", "hidden@example.test"); err != nil {
		t.Fatal(err)
	}
	m, err := b.Mail(1)
	if err != nil || m.Text != "Schön. Confirm <https://shop.test/a?b=1&c>\nFrom here on" ||
		!slices.Equal(m.To, []string{"ann@example.test", "hidden@example.test"}) || !strings.HasPrefix(m.Subject, "Grüße") ||
		!slices.Equal(m.Attachments, []string{"receipt.pdf"}) {
		t.Errorf("%+v: %v", m, err)
	}
	var screen, mbox bytes.Buffer
	if err := b.Console(strings.NewReader("1\n2\nq\n"), &screen); err != nil {
		t.Fatal(err)
	}
	if said := screen.String(); !strings.Contains(said, "File:    receipt.pdf") || !strings.Contains(said, "no mail 2") ||
		strings.Contains(said, "\x1b") {
		t.Errorf("the console shows %q", said)
	}
	if err := b.Export(&mbox); err != nil || !strings.Contains(mbox.String(), "\n>From here on\n") {
		t.Errorf("%v: %s", err, &mbox)
	}
}

func TestAMailOf100MBIsRefused(t *testing.T) {
	b, send := serve(t)
	err := send("Subject: film\n\n"+strings.Repeat(strings.Repeat("x", 999)+"\n", 100_000), "ann@example.test")
	if err == nil || !strings.Contains(err.Error(), "552") || !strings.Contains(err.Error(), "25 MiB") {
		t.Errorf("it gets %v", err)
	}
	if err := send("Subject: short\n\nhi", "ann@example.test"); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(b.Dir); len(files) != 1 {
		t.Errorf("the box has %v", files)
	}
}

func TestABoxKeepsTheNewestMails(t *testing.T) {
	b := Box{Dir: t.TempDir()}
	for i := range keptMax + 2 {
		if err := os.WriteFile(b.Dir+"/new", fmt.Appendf(nil, "Subject: %d\n\n", i+1), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := b.add(b.Dir + "/new"); err != nil {
			t.Fatal(err)
		}
	}
	all, err := b.List()
	if err != nil || len(all) != keptMax || all[0].Subject != fmt.Sprint(keptMax+2) || all[keptMax-1].Number != 3 {
		t.Errorf("%d mails: %v", len(all), err)
	}
}

func FuzzReadMail(f *testing.F) {
	f.Add(receipt)
	f.Fuzz(func(t *testing.T, text string) {
		var m api.Mail
		readParts(readHead(strings.NewReader(text), &m), &m)
		if len(m.Text) > 3*textMax || len(m.Subject) > subjectMax || len(m.Attachments) > partsMax {
			t.Errorf("%+v", m)
		}
	})
}
