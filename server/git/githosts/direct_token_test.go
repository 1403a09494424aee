package githosts

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/e2e/gitserver"
)

const secretToken = "TOPSECRET"

func TestCheckToken(t *testing.T) {
	for _, c := range []struct{ url, token, refusal string }{
		{"https://example.com/shop", secretToken, ""},
		{"https://example.com/shop", "ann:" + secretToken, ""},
		{"http://127.0.0.1:3000/shop", secretToken, ""},
		{"http://example.com/shop", secretToken, "unencrypted"},
		{"http://localhost/shop", secretToken, "unencrypted"},
		{"http://10.0.0.1/shop", secretToken, "unencrypted"},
		{"git@example.com:shop", secretToken, "deploy key"},
		{"https://example.com/shop", secretToken + "\nmore", "not valid"},
		{"https://example.com/shop", secretToken + ":", "not valid"},
		{"https://example.com/shop", strings.Repeat(secretToken, 500), "4096 bytes"},
	} {
		address, err := ParseAddress(c.url)
		must(t, err)
		err = address.CheckToken(c.token)
		if text := fmt.Sprint(err); (err == nil) != (c.refusal == "") || !strings.Contains(text, c.refusal) ||
			strings.Contains(text, secretToken) {
			t.Errorf("%s with %.20q: %v", c.url, c.token, err)
		}
	}
}

func TestATokenGoesOnlyToItsServer(t *testing.T) {
	s, other := gitserver.Start(t), gitserver.Start(t)
	var asked, leaked atomic.Int64
	other.Protect("lib", func(_, token string) bool {
		asked.Add(1)
		leaked.Add(int64(len(token)))
		return true
	})
	for _, name := range []string{"shop", "shop.git/info", "beside"} {
		s.Protect(name, func(user, token string) bool { return user == "ann" && token == secretToken })
	}
	private := func(name string) Direct {
		d := directTo(t, s, s.HTTP+"/"+name)
		d.Secret, d.Guard = "ann:"+secretToken, func(netip.Addr) error { return nil }
		return d
	}
	first := s.Commit("shop", "First", "file", "one")
	refusedWith(t, "--token-stdin")(fetchFile(t, directTo(t, s, s.HTTP+"/shop"), first, "file"))
	want(t, "one")(fetchFile(t, private("shop"), first, "file"))
	beside, lib := s.Commit("beside", "One", "file", "beside"), other.Commit("lib", "One", "file", "library")
	want(t, "beside")(fetchFile(t, private("shop"), withModule(s, "../beside", beside), "lib/file"))
	want(t, "library")(fetchFile(t, private("shop"), withModule(s, other.HTTP+"/lib", lib), "lib/file"))

	s.Mux.Handle("/moved/", http.RedirectHandler(other.HTTP+"/lib"+refsPath, http.StatusMovedPermanently))
	want(t, "library")(fetchFile(t, private("moved"), lib, "file"))

	id := fmt.Sprintf("%x", sha256.Sum256([]byte("large")))
	pointer := s.Commit("shop", "LFS", "file", "version https://git-lfs.github.com/spec/v1\noid sha256:"+id+"\nsize 5\n")
	s.Mux.HandleFunc("/shop.git/info/lfs/", func(w http.ResponseWriter, r *http.Request) {
		if _, token, _ := r.BasicAuth(); token == secretToken {
			fmt.Fprintf(w, `{"objects": [{"oid": %q, "actions": {"download": {"href": "%s/large", "header": {%q: %q}}}}]}`,
				id, s.HTTP, "Authorization", r.Header.Get("Authorization"))
		}
	})
	s.Mux.Handle("/large", http.RedirectHandler(other.HTTP+"/large", http.StatusFound))
	other.Mux.HandleFunc("/large", func(w http.ResponseWriter, r *http.Request) {
		leaked.Add(int64(len(r.Header.Get("Authorization"))))
		fmt.Fprint(w, "large")
	})
	want(t, "large")(fetchFile(t, private("shop"), pointer, "file"))
	if asked.Load() == 0 || leaked.Load() > 0 {
		t.Errorf("the other server got %d requests, and %d bytes of credentials", asked.Load(), leaked.Load())
	}
}

func TestATokenOverTLS(t *testing.T) {
	s := gitserver.Start(t)
	s.Commit("shop", "First", "file", "one")
	s.Protect("shop", func(user, token string) bool { return user == tokenUser && token == secretToken })
	s.Mux.Handle("/plain/", http.RedirectHandler(s.HTTP+"/shop"+refsPath, http.StatusFound))
	secure := httptest.NewTLSServer(s.Mux)
	defer secure.Close()
	d := directTo(t, s, secure.URL+"/shop")
	d.Secret = secretToken
	refusedWith(t, "certificate")(d.Find(t.Context(), "", ""))

	client := d.client()
	client.Transport.(tokenTransport).next.TLSClientConfig = secure.Client().Transport.(*http.Transport).TLSClientConfig
	answer, err := client.Get(d.String() + refsPath)
	must(t, err)
	defer answer.Body.Close()
	want(t, "200")(answer.StatusCode, nil)
	refusedWith(t, "unencrypted")(client.Get(secure.URL + "/plain/"))
}

func TestAnErrorDoesNotRepeatTheToken(t *testing.T) {
	s := gitserver.Start(t)
	s.Mux.HandleFunc("/shop/", func(w http.ResponseWriter, r *http.Request) {
		_, token, _ := r.BasicAuth()
		w.Header().Set("Content-Type", "application/x-git-upload-pack-advertisement")
		text := "ERR " + token + " has expired\n"
		fmt.Fprintf(w, "%04x%s", len(text)+4, text)
	})
	d := directTo(t, s, s.HTTP+"/shop")
	d.Secret = secretToken
	refusedWith(t, "… has expired")(d.Find(t.Context(), "", ""))
}
