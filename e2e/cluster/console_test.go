package cluster

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// TestThePublishedConsole gets a certificate from a real ACME CA. Through the router, people can sign in, and reach
// nothing else of the server.
func TestThePublishedConsole(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := startCertified(t, 0)
	node, host := r.Nodes()[0], "console."+rig.Domain
	r.dns.Set(host, node.Host.Addr().String())
	r.mentions(r.Must("console", "publish"), "https://"+host)
	r.Await("a trusted certificate of the console", time.Minute, func() (string, bool) {
		err := handshake(node, host, r.ca.Signers)
		return fmt.Sprint(err), err == nil
	})

	web := rig.HTTP(node.Host.Addr().String())
	defer web.CloseIdleConnections()
	web.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: r.ca.Signers}
	web.Jar, _ = cookiejar.New(nil) // never fails
	read := func(answer *http.Response, err error) string {
		r.must(err)
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		r.must(err)
		return fmt.Sprint(answer.StatusCode, " ", answer.Request.URL, " ", string(body))
	}
	r.mentions(read(web.Get("http://"+host)), "401 https://"+host+"/console/")
	_, link, _ := strings.Cut(r.Must("console"), "https://"+host+"/console/sign-in#")
	r.mentions(read(web.PostForm("https://"+host+"/console/sign-in", url.Values{"code": {link}})), "200 ", "shop")
	for _, path := range []string{"/metrics", "/v2/", "/apps", "/console/../metrics", "/console/%2e%2e/metrics"} {
		if got := read(web.Get("https://" + host + path)); !strings.HasPrefix(got, "404 ") {
			t.Errorf("%s: %.200s", path, got)
		}
	}
	if out, code := r.Slipway("apps", "create", "console"); code == 0 {
		t.Errorf("an app has the name of the console: %s", out)
	}

	r.Must("console", "unpublish")
	web.Transport.(*http.Transport).TLSClientConfig.InsecureSkipVerify = true // the certificate goes too
	r.Await("the end of the route", 15*time.Second, func() (string, bool) {
		got := read(web.Get("https://" + host + "/console/"))
		return got, strings.HasPrefix(got, "404 ")
	})
}
