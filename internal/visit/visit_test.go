package visit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strconv"
	"strings"
	"testing"
)

// site has an answer for each path: a status, "to ADDRESS" for a redirect, or the content.
type site map[string]string

func (s site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, found := s[r.URL.Path]
	if to, moved := strings.CutPrefix(text, "to "); moved {
		http.Redirect(w, r, to, http.StatusFound)
	} else if status, err := strconv.Atoi(text); err == nil && status >= 200 && status < 600 {
		w.WriteHeader(status)
	} else if !found {
		http.NotFound(w, r)
	} else {
		w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(r.URL.Path)))
		if strings.HasPrefix(text, "<") {
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
		}
		io.WriteString(w, text)
	}
}

var home = &url.URL{Scheme: "https", Host: "shop.example"}

// inMemory serves home without a network. A request for another host or port fails the test.
type inMemory struct {
	t *testing.T
	http.Handler
}

func (m inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	if port := r.URL.Port(); !strings.EqualFold(r.URL.Hostname(), home.Host) || port != "" && port != "80" && port != "443" {
		m.t.Errorf("it has requested %s", r.URL)
	}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	got := w.Result()
	got.Request = r
	return got, nil
}

func visit(t *testing.T, h http.Handler) Report {
	t.Helper()
	page, _ := home.Parse("/")
	r, err := Page(t.Context(), inMemory{t, h}, page)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestABrokenPageIsNotOK(t *testing.T) {
	const app = `<script src="/app.js"></script>`
	for want, s := range map[string]site{
		"the page / answers 500 Internal Server Error; the logs":     {"/": "500"},
		"answers 400 Bad Request; the app may have a list":           {"/": "400"},
		"answers 401 Unauthorized; if it needs a login":              {"/": "401"},
		"the page /login answers 404":                                {"/": "to /login"},
		"answers 302":                                                {"/": "302"},
		"redirects without end":                                      {"/": "to https://shop.example/"},
		"http://localhost:3000/, which is on the visitor's own":      {"/": "to http://localhost:3000/"},
		"http://shop.example:8080/en/, which has another port":       {"/": "to http://shop.example:8080/en/"},
		"redirects to the host login.example, which was not visited": {"/": "to https://login.example/"},
		"the style /a.css answers 404":                               {"/": `<LINK REL="Stylesheet" href=a.css>`},
		"the picture /shop/a.png answers 404":                        {"/": `<base href=/shop/><img src=a.png>`, "/a.png": "x"},
		"the script /app.js answers with a page":                     {"/": app, "/app.js": app},
		"the script http://[::1]:5173/a.js is on the visitor's own":  {"/": `<script src="http://[::1]:5173/a.js"></script>`},
		"the link http://0.0.0.0:8000/a is on the visitor's own":     {"/": `<a href="http://0.0.0.0:8000/a">`},
		"the form http://shop.example/login has no HTTPS":            {"/": `<form action="http://shop.example/login">`},
		"/app.js has a request to undefined/":                        {"/": app, "/app.js": "fetch(`undefined/api`)"},
		"a script in the page has a request to ws://localhost:81":    {"/": `<script>new WebSocket("ws://localhost:81")</script>`},
	} {
		if r := visit(t, s); len(r.Faults) != 1 || !strings.Contains(r.Faults[0], want) {
			t.Errorf("%v has the faults %q, want one with %q", s, r.Faults, want)
		}
	}
}

func TestASoundPageHasNoFault(t *testing.T) {
	r := visit(t, site{
		"/": "to http://SHOP.example/en", "/en": "to https://shop.example:443/en/",
		"/en/": `<link rel=stylesheet href=a.css><link rel=stylesheet href="a.css#again"><link rel=icon href=none.ico>
			<script src=/app.js></script><script src="https://cdn.example/a.js"></script>
			<script type="application/json">fetch("http://localhost:1")</script><!-- <img src=none.png> -->
			<img src="http://shop.example/a.png"><img src=/far.png><img src="data:,"><img src="">
			<template><img src="{{photo}}"></template><noscript><img src=none.png></noscript>
			<a href=/delete/1></a><a href="http://other.example"></a><a href="https://api.shop.localhost:8443"></a>
			<form action=/delete/1></form><code>fetch("http://localhost:3000")</code>`,
		"/app.js":   "const fallback = 'http://localhost:9999'\n  // fetch('http://localhost:3000')",
		"/en/a.css": "a{}", "/a.png": "x", "/far.png": "to https://cdn.example/far.png", "/delete/1": "500",
	})
	if len(r.Faults) > 0 || r.Files != 3 || r.Skipped != 2 || r.URL != "https://shop.example:443/en/" {
		t.Errorf("got %+v", r)
	}
}

func TestCookiesAreKept(t *testing.T) {
	r := visit(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.Cookies()) == 0 {
			http.SetCookie(w, &http.Cookie{Name: "language", Value: "en"})
			http.Redirect(w, r, "/", http.StatusFound)
		}
	}))
	if len(r.Faults) > 0 {
		t.Error(r.Faults)
	}
}

func TestFilesAreLimited(t *testing.T) {
	s := site{"/a.png": "x"}
	for i := range FilesMax + 7 {
		s["/"] += fmt.Sprintf(`<img src="a.png?%d">`, i)
	}
	if r := visit(t, s); r.Files != FilesMax || r.Skipped != 7 {
		t.Errorf("got %+v", r)
	}
}

func TestAVisitThatIsCutShortIsAnError(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hangs.png" {
			cancel()
		}
		site{"/": "<img src=hangs.png>"}.ServeHTTP(w, r)
	}))
	defer server.Close()
	page, _ := url.Parse(strings.Replace(server.URL, "127.0.0.1", "web.shop.localhost", 1))
	if _, err := Page(ctx, Transport(), page); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// FuzzPage: no page or redirect makes a visit leave its host.
func FuzzPage(f *testing.F) {
	f.Add(`<base href="//other.example"><img src=a.png>`)
	f.Add(`<script src="https://shop.example@other.example/"></script>`)
	f.Add("to //shop.example:22")
	f.Fuzz(func(t *testing.T, text string) {
		page, _ := home.Parse("/")
		_, _ = Page(t.Context(), inMemory{t, site{"/": text}}, page) // the transport checks
	})
}
