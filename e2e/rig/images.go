package rig

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/e2e/archives"
)

func (r *Test) registryAccess() (addr string, options []crane.Option) {
	r.T.Helper()
	at, err := r.Registry()
	r.check(err)
	return at.Addr, []crane.Option{
		crane.WithAuth(&authn.Basic{Username: at.User, Password: at.Password}),
		crane.WithTransport(&http.Transport{TLSClientConfig: &tls.Config{RootCAs: at.CA, ServerName: at.ServerName}}),
	}
}

// Image returns an image in the rack's registry, such as library/busybox. Its layers are fetched when they are read.
func (r *Test) Image(name string) v1.Image {
	r.T.Helper()
	addr, options := r.registryAccess()
	image, err := crane.Pull(addr+"/"+name, options...)
	r.check(err)
	return image
}

// Retag publishes an image of the rack under a name. With files, it gets them in one more layer, and everybody can read
// and run them.
func (r *Test) Retag(from, to string, files ...map[string][]byte) {
	r.T.Helper()
	addr, options := r.registryAccess()
	image := r.Image(from)
	for _, some := range files {
		var entries []archives.Entry
		for name, content := range some {
			entries = append(entries, archives.File(name, string(content)))
		}
		layer, err := archives.Layer(entries...)
		r.check(err)
		image, err = mutate.AppendLayers(image, layer)
		r.check(err)
	}
	r.check(crane.Push(image, addr+"/library/"+to, options...))
	want, err := image.Digest()
	r.check(err)
	servers, err := r.Client.Servers(r.T.Context())
	r.check(err)
	for _, s := range servers { // they copy a tag from each other after the push, and a node may ask any
		r.Await("the tag on "+s.Name, 30*time.Second, func() (string, bool) {
			got, err := crane.Digest(s.Registry+"/library/"+to, options...)
			return fmt.Sprint(got, err), got == want.String()
		})
	}
}

// DefaultDatabases puts Postgres and Redis of Debian into the registry, under the names that a resource has by default.
func (r *Test) DefaultDatabases() {
	r.T.Helper()
	r.BaseImages("postgres", "redis")
	r.Retag("library/postgres:15", "postgres:17")
	r.Retag("library/redis:7", "redis:7.2")
}
