package githosts

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/api"
	"slipway/e2e/gitserver"
)

// directTo returns a repository on a server that accepts its key. All addresses are internal, and its own is exempt.
func directTo(t *testing.T, s *gitserver.Server, url string) Direct {
	address, err := ParseAddress(url)
	must(t, err)
	d := Direct{Address: address, Internal: true, Guard: func(netip.Addr) error { return errors.New("it is internal") }}
	if address.SSH() {
		private, public, err := NewDeployKey("test")
		must(t, err)
		s.Allow(public)
		d.Secret = private
	}
	return d
}

// readHistory returns what a fetch reads of a commit.
func readHistory(t *testing.T, d Direct, commit string) (history []Head, err error) {
	_, err = d.Repository().Fetch(t.Context(), Fetch{Commit: commit, Work: t.TempDir(), Into: t.TempDir(), History: true,
		Read: func(read []Head) error {
			history = read
			return nil
		}})
	return history, err
}

func fetchFile(t *testing.T, d Direct, commit, name string) (string, error) {
	f := Fetch{Commit: commit, Work: t.TempDir(), Into: t.TempDir()}
	if _, err := d.Repository().Fetch(t.Context(), f); err != nil {
		return "", err
	}
	text, err := os.ReadFile(filepath.Join(f.Into, name))
	return string(text), err
}

func withModule(s *gitserver.Server, url, commit string) string {
	s.Git("shop", "", "update-index", "--add", "--cacheinfo", "160000,"+commit+",lib")
	return s.Commit("shop", "Add lib", ".gitmodules", "[submodule \"lib\"]\npath = lib\nurl = "+url+"\n")
}

func refusedWith(t *testing.T, text string) func(any, error) {
	return func(got any, err error) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, %v; want an error with %q", got, err, text)
		}
	}
}

func TestDirectRepositories(t *testing.T) {
	s := gitserver.Start(t)
	lib := s.Commit("lib", "One", "file", "library")
	s.Commit("lib", "Two", "file", "a later library")
	first := s.Commit("shop", "First", "file", "one")
	s.Git("shop", "", "tag", "-m", "annotated", "v1.10")
	s.Git("shop", "", "config", "uploadpack.allowFilter", "true")
	second := withModule(s, "../lib", lib)
	s.Git("shop", "", "tag", "v1.9")
	head := s.Commit("shop", "Docs\n\n[skip ci]", "file", "three")
	for name, base := range map[string]string{"HTTP": s.HTTP, "SSH": s.SSH, "old SSH": s.SSH} {
		t.Run(name, func(t *testing.T) {
			s.OldProtocol.Store(name == "old SSH")
			refusedWith(t, "check the URL")(directTo(t, s, base+"/none").Find(t.Context(), "", ""))
			d, ctx := directTo(t, s, base+"/shop"), t.Context()
			r := d.Repository()
			found, err := d.Find(ctx, "", "")
			want(t, "trunk "+head)(found.Branch+" "+found.Head.Commit, err)
			want(t, fmt.Sprint(Head{Commit: head}))(r.Head(ctx, "trunk"))
			want(t, fmt.Sprint(Head{}))(r.Head(ctx, "--help"))
			want(t, fmt.Sprint(Head{Commit: first, Tag: "v1.10"}))(r.HighestTag(ctx, "v*"))
			const ann = "ann@example.com"
			history := []Head{{head, "Docs", ann, "", true}, {second, "Add lib", ann, "", false},
				{first, "First", ann, "", false}}
			want(t, fmt.Sprint(history))(readHistory(t, d, head))
			want(t, fmt.Sprint(history[2:]))(readHistory(t, d, first))
			want(t, "one")(fetchFile(t, d, first, "file"))
			want(t, "library")(fetchFile(t, d, head, "lib/file"))
			refusedWith(t, "no branch or tag")(fetchFile(t, d, sha, "file"))
		})
	}
}

func TestDirectKeys(t *testing.T) {
	s := gitserver.Start(t)
	commit := s.Commit("shop", "First", "file", "one")
	d, pinned := directTo(t, s, s.SSH+"/shop"), s.NewHostKey()
	s.Allow("")
	found, err := d.Find(t.Context(), "", "")
	refusedWith(t, "does not accept the app's deploy key")(found, err)
	want(t, pinned+" 1")(fmt.Sprint(found.HostKey.Fingerprint, " ", s.Connections.Load()), nil)
	refusedWith(t, "does not accept the app's deploy key")(fetchFile(t, d, commit, "file"))

	d = directTo(t, s, s.SSH+"/shop")
	d.HostKey = HostKey{Fingerprint: pinned}
	want(t, "one")(fetchFile(t, d, commit, "file"))
	changed := s.NewHostKey()
	refusedWith(t, "--host-key "+changed)(fetchFile(t, d, commit, "file"))
	d.HostKey = found.HostKey // with its type, one handshake is enough
	before := s.Connections.Load()
	refusedWith(t, "--host-key "+changed)(d.Find(t.Context(), "", ""))
	want(t, "1")(s.Connections.Load()-before, nil)

	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	d.HostKey = HostKey{Fingerprint: s.AddHostKey(other)} // not of the preferred type
	found, err = d.Find(t.Context(), "", "")
	must(t, err)
	d.HostKey, before = found.HostKey, s.Connections.Load()
	want(t, "one")(fetchFile(t, d, commit, "file"))
	want(t, "1")(s.Connections.Load()-before, nil)
}

func TestDirectConnectionsAreGuarded(t *testing.T) {
	s, inside := gitserver.Start(t), gitserver.Start(t)
	lib, refused := inside.Commit("lib", "One", "file", "library"), refusedWith(t, "it is internal")
	s.Commit("shop", "First", "file", "one")
	for _, url := range []string{inside.HTTP, inside.SSH, strings.Replace(inside.HTTP, "127.0.0.1", "localhost", 1)} {
		d := directTo(t, inside, url+"/lib")
		d.Internal = false
		refused(d.Find(t.Context(), "", ""))
		refused(fetchFile(t, d, lib, "file"))
	}
	s.Mux.Handle("/moved/", http.RedirectHandler(inside.HTTP+"/lib"+refsPath, http.StatusMovedPermanently))
	moved := directTo(t, s, s.HTTP+"/moved")
	refused(fetchFile(t, moved, lib, "file"))
	late := s.Commit("late", "First", "file", "one")
	s.Mux.Handle("POST /late/", http.RedirectHandler(inside.HTTP+"/lib"+packPath, http.StatusTemporaryRedirect))
	refused(fetchFile(t, directTo(t, s, s.HTTP+"/late"), late, "file"))

	shop, module := directTo(t, s, s.SSH+"/shop"), withModule(s, inside.HTTP+"/lib", lib)
	refused(fetchFile(t, shop, module, "lib/file"))
	for url, text := range map[string]string{
		inside.SSH + "/lib": "no deploy key", "file://" + t.TempDir(): "does not read", "ext::true": "not valid",
	} {
		refusedWith(t, text)(fetchFile(t, shop, withModule(s, url, lib), "lib/file"))
	}
	if n := inside.Connections.Load(); n != 0 {
		t.Fatalf("the internal server got %d connections", n)
	}

	moved.Guard = func(netip.Addr) error { return nil }
	shop.Guard = moved.Guard
	want(t, "library")(fetchFile(t, moved, lib, "file"))
	want(t, "library")(fetchFile(t, shop, module, "lib/file"))
}

// A name can change its address between two requests of one fetch, so one check must not cover the next connection.
func TestDirectChecksEveryConnection(t *testing.T) {
	s := gitserver.Start(t)
	commit, d := s.Commit("shop", "First", "file", "one"), directTo(t, s, s.HTTP+"/shop")
	var checks atomic.Int64
	d.Internal = false
	d.Guard = func(netip.Addr) error {
		if checks.Add(1) > 2 {
			return errors.New("it is internal now")
		}
		return nil
	}
	refusedWith(t, "it is internal now")(fetchFile(t, d, commit, "file"))
	want(t, "2")(s.Connections.Load(), nil)
}

func TestDirectLFS(t *testing.T) {
	s, inside := gitserver.Start(t), gitserver.Start(t)
	id := fmt.Sprintf("%x", sha256.Sum256([]byte("large")))
	commit := s.Commit("shop", "First", "file", "version https://git-lfs.github.com/spec/v1\noid sha256:"+id+"\nsize 5\n")
	s.Mux.HandleFunc("/shop.git/info/lfs/", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"objects": [{"oid": %q, "actions": {"download": {"href": "%s/large"}}}]}`, id, s.HTTP)
	})
	s.Mux.Handle("/large", http.RedirectHandler(inside.HTTP+"/large", http.StatusFound))
	inside.Mux.HandleFunc("/large", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "large") })
	refusedWith(t, "with a deploy key")(fetchFile(t, directTo(t, s, s.SSH+"/shop"), commit, "file"))
	d := directTo(t, s, s.HTTP+"/shop")
	refusedWith(t, "it is internal")(fetchFile(t, d, commit, "file"))
	d.Guard = func(netip.Addr) error { return nil }
	want(t, "large")(fetchFile(t, d, commit, "file"))
}

func TestASubmoduleThatIsNeverUpdatedIsLeftEmpty(t *testing.T) {
	s := gitserver.Start(t)
	s.Commit("shop", "First", "file", "one")
	d := directTo(t, s, s.HTTP+"/shop")
	refusedWith(t, "does not exist")(fetchFile(t, d, withModule(s, "../gone", sha), "file"))
	f := Fetch{Commit: withModule(s, "../gone\nupdate = none", sha), Work: t.TempDir(), Into: t.TempDir()}
	_, err := d.Repository().Fetch(t.Context(), f)
	must(t, err)
	want(t, "[]")(os.ReadDir(filepath.Join(f.Into, "lib")))
}

func TestManyTagsNeedNoAPICall(t *testing.T) {
	s := gitserver.Start(t)
	commit := s.Commit("acme/shop.git", "First", "file", "one")
	var tags strings.Builder
	for n := range 1050 {
		fmt.Fprintf(&tags, "create refs/tags/v1.%d.0 %s\n", n+1, commit)
	}
	s.Git("acme/shop.git", tags.String(), "update-ref", "--stdin")
	h, err := New(api.GitHost{Kind: api.GitHub, URL: s.HTTP}, "token", nil)
	must(t, err)
	want(t, fmt.Sprint(Head{Commit: commit, Tag: "v1.1050.0"}))(h.Repository(1, "acme/shop").HighestTag(t.Context(), "v*"))
	want(t, "0")(h.Calls(), nil)
}
