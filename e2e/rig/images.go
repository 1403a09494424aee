package rig

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"runtime"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/crane"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/api"
	"slipway/e2e/archives"
	"slipway/internal/upstream"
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
	r.push(to, image)
}

// Derive publishes an image of the rack under a name, with another default command and one more layer.
func (r *Test) Derive(from, to string, command []string, entries ...archives.Entry) {
	r.T.Helper()
	layer, err := archives.Layer(entries...)
	r.check(err)
	image, err := mutate.AppendLayers(r.Image(from), layer)
	r.check(err)
	file, err := image.ConfigFile()
	r.check(err)
	file.Config.Cmd = command
	image, err = mutate.Config(image, file.Config)
	r.check(err)
	r.push(to, image)
}

// Mirror copies an image from its registry into the rack, whose hosts have no route to the internet. It returns the
// image's name in the rack.
func (r *Test) Mirror(image string) string {
	r.T.Helper()
	ref, err := name.ParseReference(image)
	r.check(err)
	platform := &v1.Platform{OS: "linux", Architecture: runtime.GOARCH}
	pulled, err := crane.Pull(image, crane.WithContext(r.T.Context()), crane.WithPlatform(platform))
	r.check(err)
	digest, err := pulled.Digest()
	r.check(err)
	r.T.Logf("%s is %s", image, digest)
	tag := "pinned"
	if tagged, ok := ref.(name.Tag); ok {
		tag = tagged.TagStr()
	}
	inRack := api.SharedImageName(ref.Context().RepositoryStr(), tag)
	r.push(inRack, pulled)
	return inRack
}

// push publishes an image under a name, and waits until every server has it.
func (r *Test) push(to string, image v1.Image) {
	r.T.Helper()
	addr, options := r.registryAccess()
	repository, tag, err := api.SharedName(to)
	r.check(err)
	path := "/" + repository + ":" + tag
	r.check(crane.Push(image, addr+path, options...))
	want, err := image.Digest()
	r.check(err)
	servers, err := r.Client.Servers(r.T.Context())
	r.check(err)
	for _, s := range servers { // they copy a tag from each other after the push, and a node may ask any
		r.Await("the tag on "+s.Name, 30*time.Second, func() (string, bool) {
			got, err := crane.Digest(s.Registry+path, options...)
			return fmt.Sprint(got, err), got == want.String()
		})
	}
}

// DefaultDatabases puts Postgres and Redis of Debian into the registry, under the names that a resource has by default,
// in this version and in the released ones.
func (r *Test) DefaultDatabases() {
	r.T.Helper()
	r.BaseImages("postgres", "redis")
	r.push(upstream.DefaultImage("postgres"), r.likePostgres18(r.Image("library/postgres:15")))
	r.Retag("library/postgres:15", upstream.FirstDefault("postgres"))
	r.Retag("library/redis:7", upstream.DefaultImage("redis"))
}
