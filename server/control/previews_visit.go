package control

import (
	"context"
	"crypto/subtle"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// Routers ask GuardPreviews about each request for a preview behind the login. A browser without a ticket is sent to
// the console, which gets one with VisitPreview, and sends it back. The code of the pull request sees the ticket, so
// that opens nothing but this preview, and only while the login lasts.
const (
	ticketPath   = "/.slipway/visit"
	ticketCookie = "slipway-preview"
	// ticketFresh is how long a ticket works in an address.
	ticketFresh = time.Minute
)

// ticket lets the holder of a token, or of one of its passes, into a preview.
type ticket struct {
	token, pass string
	made        time.Time
}

func (s *Server) signTicket(a *api.App, t ticket) string {
	text := url.Values{"t": {t.token}, "p": {t.pass}, "m": {fmt.Sprint(t.made.Unix())}}.Encode()
	return text + "&s=" + s.cfg.Keyring.Digest(fmt.Appendf(nil, "\x00visit %s %d %s", a.Name, a.Created.UnixNano(), text))
}

// admits reports whether a ticket is one for a preview, is not older than life, and its holder still sees the app.
func (s *Server) admits(v *state.View, a *api.App, text string, life time.Duration) bool {
	parts, _ := url.ParseQuery(text) // the signature decides
	made, _ := strconv.ParseInt(parts.Get("m"), 10, 64)
	t, now := ticket{parts.Get("t"), parts.Get("p"), time.Unix(made, 0)}, s.cfg.Now()
	if subtle.ConstantTimeCompare([]byte(text), []byte(s.signTicket(a, t))) != 1 || now.Sub(t.made) > life {
		return false
	}
	if pass, ok := v.Pass(t.pass); t.pass != "" && (!ok || !now.Before(pass.Expires)) {
		return false
	}
	token, ok := v.Token(t.token)
	return ok && (token.Expires.IsZero() || now.Before(token.Expires)) && v.RoleIn(token, a) != ""
}

// VisitPreview returns an address that lets a browser into a preview behind the login of the rack.
func (s *Server) VisitPreview(ctx context.Context, r *pb.VisitPreviewRequest) (*pb.VisitPreviewReply, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	page, err := url.Parse(r.GetUrl())
	if err != nil {
		page = &url.URL{}
	}
	if owner, ok := v.AddressOf(page.Hostname()); !ok || owner != a || a.Preview == nil {
		return nil, api.Errorf(api.CodeInvalid, "%.200q is no address of a preview %s; see: slipway git previews", r.GetUrl(),
			a.Name)
	}
	t := ticket{made: s.cfg.Now()}
	t.token, t.pass, _ = s.cfg.Callers.Pass(ctx)
	query := url.Values{"ticket": {s.signTicket(a, t)}, "to": {page.RequestURI()}}
	return &pb.VisitPreviewReply{Url: v.Rack().URL(page.Hostname()) + ticketPath + "?" + query.Encode()}, nil
}

// GuardPreviews is the forward auth of previews. It runs on each server, and asks no leader.
func (s *Server) GuardPreviews(w http.ResponseWriter, r *http.Request) {
	v := s.cfg.Store.View()
	a, exists := v.App(api.AppName(r.URL.Query().Get("app")))
	page, err := url.Parse(r.Header.Get("X-Original-Url"))
	if !exists || err != nil || !v.BehindLogin(a.Name) || v.Rack().Console == "" {
		http.Error(w, "This preview needs a login at the console, which is not published.", http.StatusForbidden)
		return
	}
	w.Header().Set("Cache-Control", "no-store")
	if text := page.Query().Get("ticket"); page.Path == ticketPath && s.admits(v, a, text, ticketFresh) {
		domain := cookieDomain(v.Rack(), a.Name, page.Hostname())
		http.SetCookie(w, &http.Cookie{Name: ticketCookie, Value: text, Path: "/", Domain: domain, HttpOnly: true,
			Secure: page.Scheme == "https", SameSite: http.SameSiteLaxMode, MaxAge: int(passLife.Seconds())})
		w.Header().Set("Location", nextStop(v, a, page))
		w.WriteHeader(http.StatusSeeOther)
		return
	}
	for _, cookie := range r.CookiesNamed(ticketCookie) {
		if page.Path != ticketPath && s.admits(v, a, cookie.Value, passLife) {
			w.WriteHeader(http.StatusNoContent)
			return
		}
	}
	if page.Path == ticketPath {
		page.Path, page.RawQuery = "/", ""
	}
	http.Redirect(w, r, fmt.Sprintf("%s/console/apps/%s/visit?%s", v.Rack().URL(v.Rack().ConsoleHost()), a.Name,
		url.Values{"to": {page.String()}}.Encode()), http.StatusFound)
}
