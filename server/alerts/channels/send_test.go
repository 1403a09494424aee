package channels

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/mailbox"
	"slipway/e2e/need"
	"slipway/server/netguard"
)

var sender = Sender{Now: func() time.Time { return noon }}

func TestOnlyASuccessCountsAsSent(t *testing.T) {
	for _, c := range []struct {
		status int
		after  string
		want   *Refusal
	}{
		{204, "", nil},
		{302, "", &Refusal{Text: "follows no redirect"}},
		{400, "", &Refusal{Text: "400 Bad Request: no such chat", Final: true}},
		{404, "", &Refusal{Text: "404 Not Found"}},
		{429, "1.5", &Refusal{Text: "429", Wait: 1500 * time.Millisecond}},
		{429, "1e300", &Refusal{Text: "429", Wait: waitMax}},
		{503, noon.Add(time.Hour).Format(http.TimeFormat), &Refusal{Text: "503", Wait: time.Hour}},
	} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.Header().Set("Location", "/elsewhere")
			w.Header().Set("Retry-After", c.after)
			w.WriteHeader(c.status)
			fmt.Fprint(w, "no such\n\x1b[31mchat")
		}))
		err := sender.Send(t.Context(), receiver(t, api.ChannelSlack, server.URL), message())
		server.Close()
		got, _ := errors.AsType[*Refusal](err)
		if requests.Load() != 1 || (err == nil) != (c.want == nil) || c.want != nil &&
			(got == nil || !strings.Contains(got.Text, c.want.Text) || got.Wait != c.want.Wait || got.Final != c.want.Final) {
			t.Errorf("%d: %d requests, %#v; want %+v", c.status, requests.Load(), err, c.want)
		}
	}
}

func TestAnUnknownCertificateIsRefusedWithoutTheURL(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	err := sender.Send(t.Context(), receiver(t, api.ChannelSlack, server.URL), message())
	if err == nil || !strings.Contains(err.Error(), "certificate") || strings.Contains(err.Error(), "TOKEN") {
		t.Error(err)
	}
}

func TestMail(t *testing.T) {
	need.Time(t)
	for _, scheme := range []string{"smtp", "smtps"} {
		box := mailbox.Start(t, "127.0.0.1", scheme)
		send := func(url, roots string, m *api.Message) error {
			r, err := Parse(api.ChannelTarget{URL: url, Roots: roots})
			if err != nil {
				t.Fatal(err)
			}
			return sender.Send(t.Context(), r, m)
		}
		for want, err := range map[string]error{
			"535": send(box.URL("wrong"), box.Roots, message()), "certificate": send(box.URL(mailbox.Password), "", message()),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want %q", scheme, err, want)
			}
		}
		first, over := message(), message()
		over.ID, over.Type = "m2", api.MessageOver
		for _, m := range []*api.Message{first, over} {
			if err := send(box.URL(mailbox.Password), box.Roots, m); err != nil {
				t.Fatalf("%s: %v", scheme, err)
			}
		}
		await.For(t, "two mails", time.Minute, func() (string, bool) { return "", len(box.Letters()) >= 2 })
		got := box.Letters()
		if h := got[0].Headers; len(got) != 2 || strings.TrimSpace(strings.ReplaceAll(h["subject"], gap, "")) != headline(first) || h["bcc"] != "" ||
			!slices.Equal(got[0].To, []string{"ops+rack@example.com", "bob@example.com"}) ||
			!strings.HasPrefix(h["content-type"], "text/plain") || got[1].Headers["in-reply-to"] != h["message-id"] ||
			!strings.Contains(got[0].Body, first.Evidence[0]) || !strings.Contains(got[0].Body, first.Link) {
			t.Errorf("%s: %+v", scheme, got)
		}
	}
}

func TestMailGreetsWithTheSendersDomain(t *testing.T) {
	for from, want := range map[string]string{
		"rack@example.com": "example.com", `"ops@home" <rack@Mail.Example.com>`: "mail.example.com",
		"rack@bücher.example": "xn--bcher-kva.example", "root@localhost": "", "root@[192.0.2.1]": "",
	} {
		r, err := Parse(api.ChannelTarget{URL: "smtp://mail.test?to=b@x.test&from=" + url.PathEscape(from)})
		if err != nil {
			t.Fatalf("%s: %v", from, err)
		}
		if got := r.greeting(); got != want {
			t.Errorf("%s greets as %q, want %q", from, got, want)
		}
	}
}

func TestMailIsNotSentWithoutTLS(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			fmt.Fprint(conn, "220 old\r\n250-old\r\n250 AUTH PLAIN\r\n")
			for buf := make([]byte, 1000); err == nil; {
				_, err = conn.Read(buf)
			}
		}
	}()
	r, err := Parse(api.ChannelTarget{URL: "smtp://ann:pw@" + l.Addr().String() + "?from=a@x.test&to=b@x.test"})
	if err == nil {
		err = sender.Send(t.Context(), r, message())
	}
	if err == nil || !strings.Contains(err.Error(), "STARTTLS") {
		t.Error(err)
	}
}

func TestGuard(t *testing.T) {
	g := &netguard.Guard{Rack: []netip.Prefix{netip.MustParsePrefix("10.88.0.0/16")}}
	for text, allowed := range map[string]bool{
		"192.0.2.7": true, "10.1.2.3": true, "2001:db8::1": true, "64:ff9b::192.0.2.7": true,
		"127.0.0.2": false, "::1": false, "0.0.0.0": false, "0.1.2.3": false, "::": false, "224.0.0.1": false,
		"169.254.77.7": false, "::ffff:169.254.77.7": false, "64:ff9b::169.254.77.7": false, "fe80::1%eth0": false,
		"10.88.3.4": false, "::ffff:10.88.3.4": false,
	} {
		if err := g.Check(netip.MustParseAddr(text)); (err == nil) != allowed {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// TestTheGuardRefusesWhenDialling: a name says nothing about its address.
func TestTheGuardRefusesWhenDialling(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a request has come") }))
	defer server.Close()
	guarded, host := Sender{Guard: &netguard.Guard{}, Now: time.Now}, strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	for _, url := range []string{"http://" + host, "smtp://" + host + "?from=a@x.test&to=b@x.test"} {
		r, err := Parse(api.ChannelTarget{URL: url, Secret: secret})
		if err == nil {
			err = guarded.Send(t.Context(), r, message())
		}
		if err == nil || !strings.Contains(err.Error(), "only a channel of an admin") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

// TestTheGuardClosesLinkLocalAddresses has a listener at one, in a namespace that leads nowhere.
func TestTheGuardClosesLinkLocalAddresses(t *testing.T) {
	need.Root(t)
	runtime.LockOSThread() // for good: the thread ends with the test, and the namespace with it
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	closed, err := netns.New()
	must(err)
	defer closed.Close()
	lo, err := netlink.LinkByName("lo")
	must(err)
	must(netlink.LinkSetUp(lo))
	must(netlink.AddrAdd(lo, &netlink.Addr{IPNet: &net.IPNet{IP: net.IPv4(169, 254, 77, 7), Mask: net.CIDRMask(32, 32)}}))
	l, err := net.Listen("tcp", "169.254.77.7:0")
	must(err)
	defer l.Close()
	conn, err := sender.dial(t.Context(), "tcp", l.Addr().String())
	must(err)
	conn.Close()
	if _, err := (Sender{Guard: &netguard.Guard{}}).dial(t.Context(), "tcp", l.Addr().String()); err == nil ||
		!strings.Contains(err.Error(), "is a local address") {
		t.Error(err)
	}
}
