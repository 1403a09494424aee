package registry_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"slipway/api"
	"slipway/api/client"
	"slipway/server"
)

// TestPushImage: images from `docker save` can be pushed to a server, and builds can then pull them by their names.
func TestPushImage(t *testing.T) {
	t.Parallel()
	s := startServer(t, func(c *server.Config) { c.Bootstrap = true })
	token, trust := strings.TrimSpace(s.read(t, server.AdminTokenFile)), s.read(t, server.TrustFile)
	rack, err := client.Dial(t.Context(), client.Context{Addr: s.cfg.GRPCAddr, CA: trust, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer rack.Close()

	saved := map[name.Tag]v1.Image{}
	for _, tag := range []string{"golang:1.26", "golang:1.25"} {
		img, err := random.Image(1<<16, 2)
		if err != nil {
			t.Fatal(err)
		}
		ref, err := name.NewTag(tag)
		if err != nil {
			t.Fatal(err)
		}
		saved[ref] = img
	}
	var archive bytes.Buffer
	if err := tarball.MultiWrite(saved, &archive); err != nil {
		t.Fatal(err)
	}
	if pushed, err := rack.PushImage(t.Context(), []string{"golang:1.26", "golang:1.25"}, bytes.NewReader(archive.Bytes())); err != nil || len(pushed) != 2 {
		t.Fatalf("pushed %v: %v", pushed, err)
	}
	if all, err := rack.Images(t.Context()); err != nil || len(all) != 2 || all[0].Name != "golang:1.25" || all[1].Name != "golang:1.26" {
		t.Errorf("images %v: %v", all, err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(trust))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: api.RackHost}}
	t.Cleanup(transport.CloseIdleConnections)
	for tag, want := range saved {
		ref, err := name.ParseReference(s.cfg.HTTPAddr + "/" + tag.RepositoryStr() + ":" + tag.TagStr())
		if err != nil {
			t.Fatal(err)
		}
		got, err := remote.Image(ref, remote.WithTransport(transport), remote.WithAuth(&authn.Basic{Username: "x", Password: token}))
		if err != nil {
			t.Errorf("%s: %v", tag, err)
			continue
		}
		a, errA := got.ConfigName()
		b, errB := want.ConfigName()
		if a != b || errA != nil || errB != nil || readLayers(got) != nil {
			t.Errorf("%s is %s, want %s", tag, a, b)
		}
	}
	for names, want := range map[string]string{"": "with 0 names", "golang:1 node:1": "one after the other", "golang:1.24": "none of them is called golang:1.24", "r.example.com/shop": "the name of an app"} {
		_, err := rack.PushImage(t.Context(), strings.Fields(names), bytes.NewReader(archive.Bytes()))
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("names %q: %v, want %s", names, err, want)
		}
	}
}
