package convox

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// TestTokensAreNeverRepeated: a token that its user put into a wrong place is none, and neither the log nor an
// answer has it, whatever the request is about.
func TestTokensAreNeverRepeated(t *testing.T) {
	const secret = "slip_canarycanarycanary"
	var log bytes.Buffer
	a := New(Config{Conn: &stub{}, Now: time.Now, Log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	misplaced := map[string]func(r *http.Request){
		"the password of a stranger": func(r *http.Request) { r.SetBasicAuth("convox", secret) },
		"the query": func(r *http.Request) {
			r.URL.RawQuery += "&token=" + secret + "&access_token=" + secret
			r.Header.Del("Authorization")
		},
		"the query, beside a good one": func(r *http.Request) { r.URL.RawQuery += "&token=" + secret },
		"the referrer":                 func(r *http.Request) { r.Header.Set("Referer", "https://jwt:"+secret+"@rack.example.com/apps") },
		"a cookie": func(r *http.Request) {
			r.AddCookie(&http.Cookie{Name: "token", Value: secret})
			r.Header.Del("Authorization")
		},
	}
	for where, put := range misplaced {
		for _, rt := range routes() {
			r := sample(&rt, nil)
			put(r)
			w := httptest.NewRecorder()
			a.ServeHTTP(w, r)
			if _, _, ok := r.BasicAuth(); !ok && w.Code != http.StatusUnauthorized {
				t.Errorf("%s %s with the token in %s: %d", rt.method, rt.path, where, w.Code)
			}
			for name, values := range w.Header() {
				if strings.Contains(strings.Join(values, " "), secret) {
					t.Errorf("%s %s with the token in %s: the header %s repeats it", rt.method, rt.path, where, name)
				}
			}
			if strings.Contains(w.Body.String(), secret) {
				t.Errorf("%s %s with the token in %s: the answer repeats it", rt.method, rt.path, where)
			}
		}
		if strings.Contains(log.String(), secret) {
			t.Errorf("the log has a token that was in %s", where)
		}
		log.Reset()
	}
}
