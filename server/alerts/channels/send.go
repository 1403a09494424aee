package channels

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"slipway/api"
	"slipway/api/plain"
	"slipway/server/netguard"
)

const (
	// Patience is how long a receiver may take.
	Patience = 15 * time.Second
	// answerMax is how many bytes of a refusal are quoted.
	answerMax = 200
	// waitMax is the longest that a receiver can make the rack wait.
	waitMax = 24 * time.Hour
)

// Sender delivers messages.
type Sender struct {
	// Guard limits where it connects to; nil allows everything, and uses the proxy of the environment.
	Guard *netguard.Guard
	// Dial replaces TCP, and so the guard. It may be nil.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	Now  func() time.Time
	// Reached are the recipients who got a mail in an earlier attempt, and do not get it again.
	Reached []string
}

// Refusal is an answer of a receiver that has not taken a message, or not for all its recipients.
type Refusal struct {
	Text string
	// Wait is for how long the receiver wants no further request; 0 if it has not said.
	Wait time.Duration
	// Final means that it objects to the message itself, so that the next one may pass.
	Final bool
	// Reached are the recipients of a mail who have it nevertheless. Deferred means that the server has refused at least
	// one of the others only temporarily.
	Reached  []string
	Deferred bool
}

// Error implements error.
func (r *Refusal) Error() string { return r.Text }

// Reached returns the recipients who have a mail, although sending it has returned an error.
func Reached(err error) []string {
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return refusal.Reached
	}
	return nil
}

// Send delivers a message. A heartbeat gets a request without it.
func (s Sender) Send(ctx context.Context, r *Receiver, m *api.Message) error {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	var err error
	if r.Kind == api.ChannelMail {
		err = s.mail(ctx, r, m)
	} else {
		err = s.post(ctx, r, m)
	}
	if err != nil && len(Reached(err)) == 0 && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%s has not answered within %s", r.url.Host, Patience)
	}
	return err
}

func (s Sender) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if s.Dial != nil {
		return s.Dial(ctx, network, addr)
	}
	var d net.Dialer
	if s.Guard != nil {
		d.Control = s.control
	}
	return d.DialContext(ctx, network, addr)
}

// control checks a connection after its name was resolved, so that no later answer of DNS can change the address.
func (s Sender) control(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	if err := s.Guard.Check(to.Addr()); err != nil {
		return fmt.Errorf("%w, where only a channel of an admin may lead; ask one to add it", err)
	}
	return nil
}

// post sends one request, over a connection of its own. It follows no redirect: that could lead anywhere, and most
// would lose the body.
func (s Sender) post(ctx context.Context, r *Receiver, m *api.Message) error {
	method, header, body := http.MethodGet, http.Header{}, []byte(nil)
	if r.Kind != api.ChannelHeartbeat {
		var err error
		if header, body, err = r.request(m, s.Now()); err != nil {
			return fmt.Errorf("encode the message: %w", err)
		}
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(ctx, method, r.url.String(), bytes.NewReader(body))
	if err != nil {
		return errors.New("the URL cannot be used") // the error would quote it
	}
	request.Header = header
	header.Set("User-Agent", "Slipway")
	transport := &http.Transport{DialContext: s.dial, TLSClientConfig: r.tls, DisableKeepAlives: true,
		MaxResponseHeaderBytes: 64 << 10}
	if s.Guard == nil && s.Dial == nil {
		transport.Proxy = http.ProxyFromEnvironment
	}
	web := http.Client{Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := web.Do(request)
	if quoting, ok := errors.AsType[*url.Error](err); ok {
		err = quoting.Err
	}
	if err != nil {
		return fmt.Errorf("send to %s: %w", r.url.Host, err)
	}
	defer answer.Body.Close()
	if answer.StatusCode/100 == 2 {
		return nil
	}
	return refusal(r.url.Host, answer, s.Now())
}

// refusal describes an answer that is no success.
func refusal(host string, answer *http.Response, now time.Time) *Refusal {
	status := answer.StatusCode
	r := &Refusal{Text: fmt.Sprintf("%s answered %d %s", host, status, http.StatusText(status))}
	body, _ := io.ReadAll(io.LimitReader(answer.Body, 4*answerMax)) // the status says enough
	switch text := strings.Join(strings.Fields(plain.Text(string(body))), " "); {
	case status/100 == 3:
		r.Text += "; the rack follows no redirect, so add the URL that it leads to"
	case text != "" && text[0] != '<':
		r.Text += ": " + cut(text, answerMax)
	}
	after := answer.Header.Get("Retry-After")
	if seconds, err := strconv.ParseFloat(after, 64); err == nil && seconds > 0 {
		r.Wait = time.Duration(min(seconds, waitMax.Seconds()) * float64(time.Second))
	} else if at, err := http.ParseTime(after); err == nil {
		r.Wait = min(max(at.Sub(now), 0), waitMax)
	}
	r.Final = status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge ||
		status == http.StatusUnprocessableEntity
	return r
}
