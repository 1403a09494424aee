package web

import (
	"encoding/json"
	"html"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Page is a prepared answer.
type Page struct {
	kind string // its Content-Type
	body string
	// wrapped is the body as HTML, for browsers; "" if the body has its own form.
	wrapped string
}

// NewPage prepares a page. Text that is neither HTML nor JSON is shown in a page of the router with a title.
func NewPage(title, text string) *Page {
	begin := strings.ToLower(strings.TrimSpace(text))
	switch {
	case strings.HasPrefix(begin, "<"):
		return &Page{kind: "text/html; charset=utf-8", body: text}
	case strings.HasPrefix(begin, "{") && json.Valid([]byte(text)):
		return &Page{kind: "application/json", body: text}
	}
	text = strings.TrimSpace(text)
	return &Page{
		kind: "text/plain; charset=utf-8", body: text + "\n",
		wrapped: strings.NewReplacer("TITLE", html.EscapeString(title), "TEXT",
			strings.ReplaceAll(html.EscapeString(text), "\n", "<br>")).Replace(frame),
	}
}

// frame is the page around a text. It needs nothing from elsewhere.
const frame = `<!doctype html>
<html><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>TITLE</title>
<style>
:root { color-scheme: light dark; font: 1.2rem/1.5 system-ui, sans-serif }
body { min-height: 90vh; display: grid; place-items: center; text-align: center; margin: 1rem }
</style></head>
<body><p>TEXT</p></body></html>
`

// Send answers a request with the page. The client should come back after a time; 0 says nothing about that.
func (p *Page) Send(w http.ResponseWriter, r *http.Request, status int, retry time.Duration) {
	kind, body := p.kind, p.body
	if p.wrapped != "" && strings.Contains(r.Header.Get("Accept"), "text/html") {
		kind, body = "text/html; charset=utf-8", p.wrapped
	}
	h := w.Header()
	h.Set("Content-Type", kind)
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store") // or a cache would show it after the end
	h.Set("Vary", "Accept")
	if retry > 0 {
		h.Set("Retry-After", strconv.Itoa(max(1, int(retry.Seconds()))))
	}
	w.WriteHeader(status)
	_, _ = w.Write([]byte(body))
}
