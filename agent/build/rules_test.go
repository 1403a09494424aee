package build

import (
	"archive/tar"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/containerd/containerd/v2/pkg/filters"
	"github.com/google/go-cmp/cmp"
	"github.com/moby/buildkit/client"
	"github.com/opencontainers/go-digest"

	"slipway/agent/build/stepnet"
	"slipway/api"
)

func TestEgress(t *testing.T) {
	t.Parallel()
	e := stepnet.Egress{
		Deny: []netip.Prefix{netip.MustParsePrefix("10.8.0.0/16")},
		Local: func() ([]net.Addr, error) {
			return []net.Addr{&net.IPNet{IP: net.IPv4(192, 168, 7, 1), Mask: net.CIDRMask(24, 32)}}, nil
		},
	}
	for addr, allowed := range map[string]bool{
		"192.168.7.2": true, "10.9.0.1": true, "2001:db8::1": true,
		"192.168.7.1": false, "::ffff:192.168.7.1": false, "10.8.255.1": false, "127.8.9.1": false, "::1": false,
		"169.254.169.254": false, "fe80::1": false, "0.0.0.0": false, "::": false, "224.0.0.1": false, "255.255.255.255": false,
		"::ffff:127.0.0.1": false,
	} {
		if err := e.Check(netip.MustParseAddr(addr)); (err == nil) != allowed {
			t.Errorf("%s: allowed %v, want %v: %v", addr, err == nil, allowed, err)
		}
	}
}

func TestBuildsCannotReachNFS(t *testing.T) {
	e := stepnet.Egress{Local: func() ([]net.Addr, error) { return nil, nil }}
	if nfs, web := e.Control("tcp", "192.0.2.7:2049", nil), e.Control("tcp", "192.0.2.7:443", nil); nfs == nil || web != nil {
		t.Errorf("NFS: %v, HTTPS: %v", nfs, web)
	}
}

func TestProxyOfTheEnvironment(t *testing.T) {
	t.Setenv("HTTPS_PROXY", "http://proxy.example:3128")
	t.Setenv("NO_PROXY", "near.example")
	e := stepnet.Egress{Deny: []netip.Prefix{netip.MustParsePrefix("10.8.0.0/16")}, Local: func() ([]net.Addr, error) { return nil, nil }}
	choose := upstreamTransport(e, nil).Proxy
	for target, want := range map[string]string{
		"https://registry.example/v2/": "http://proxy.example:3128", "https://near.example/v2/": "",
		"https://10.9.0.1/v2/": "http://proxy.example:3128", "https://10.8.0.1/v2/": "", // a refused address
	} {
		req := httptest.NewRequest(http.MethodGet, target, http.NoBody)
		got, err := choose(req)
		if err != nil || got == nil && want != "" || got != nil && got.String() != want {
			t.Errorf("%s: proxy %v, want %q, %v", target, got, want, err)
		}
	}
}

// TestCacheRules: the first rule is only for sources and cache mounts, the last one for everything. The test matches
// cache records as the build engine does.
func TestCacheRules(t *testing.T) {
	t.Parallel()
	rules := cacheRules(api.GiB)
	first, err := filters.ParseAll(rules[0].Filter...)
	if err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[client.UsageRecordType]bool{
		client.UsageRecordTypeLocalSource: true, client.UsageRecordTypeCacheMount: true, client.UsageRecordTypeGitCheckout: true,
		client.UsageRecordTypeRegular: false, client.UsageRecordTypeInternal: false,
	} {
		record := filters.AdapterFunc(func(path []string) (string, bool) { return string(kind), path[0] == "type" })
		if got := first.Match(record); got != want {
			t.Errorf("%s: %t", kind, got)
		}
	}
	if last := rules[len(rules)-1]; !last.All || last.MaxUsedSpace != int64(api.GiB) {
		t.Errorf("the last rule is not for all: %+v", last)
	}
}

func TestDockerfileArguments(t *testing.T) {
	t.Parallel()
	text := "ARG BASE=busybox\nFROM $BASE AS build\narg A B=2 \\\n  C\nfrom build as Development\nRUN <<EOT\nARG D\nEOT\n"
	args, stages := declarations([]byte(text))
	if want := (declaredArgs{"BASE": {true}, "A": {}, "B": {true}, "C": {}}); !maps.Equal(want, args) {
		t.Errorf("arguments: %v", args)
	}
	if !stages[developmentStage] || !stages["build"] {
		t.Errorf("stages: %v", stages)
	}
	env := map[string]string{"A": "env", "B": "env", "C": "env", "SECRET": "env"}
	got := chooseArgs(args, []string{"B=manifest", "C=manifest", "X=manifest", "A"}, api.BuildInputs{}, env,
		map[string]string{"C": "given", "Y": "given"})
	if diff := cmp.Diff(map[string]string{"A": "env", "B": "manifest", "C": "given"}, got); diff != "" {
		t.Errorf("values: %s", diff)
	}

	env = map[string]string{"HTTP_PROXY": "env", "http_proxy": "given", "SECRET": "env"}
	got = chooseArgs(args, []string{"NO_PROXY=manifest"}, api.BuildInputs{}, env,
		map[string]string{"http_proxy": "given", "BUILDKIT_SYNTAX": "given"})
	if diff := cmp.Diff(map[string]string{"NO_PROXY": "manifest", "http_proxy": "given"}, got); diff != "" {
		t.Errorf("values that need no ARG: %s", diff)
	}
}

func TestPlanStaysInTheSource(t *testing.T) {
	t.Parallel()
	const dir = "/srv"
	entries := []entry{file("app/Dockerfile", "FROM x"), file("Dockerfile", "FROM x"), file("secret/Dockerfile", "FROM x"), file("srv/secret/Dockerfile", "FROM x")}
	for from, to := range map[string]string{"out": "../secret", "abs": dir + "/secret", "inside": "app", "app/up": "../Dockerfile", "app/file": "../../secret/Dockerfile"} {
		entries = append(entries, link(tar.TypeSymlink, from, to))
	}
	source := treeOf(t, tarball(t, entries...))
	for _, c := range []struct {
		path, dockerfile string
		ok               bool
	}{
		{".", "Dockerfile", true}, {"", "", true}, {"app", "Dockerfile", true}, {"inside", "Dockerfile", true}, {".", "app/Dockerfile", true},
		{"..", "Dockerfile", false}, {"../secret", "Dockerfile", false}, {dir + "/secret", "Dockerfile", false},
		{"out", "Dockerfile", false}, {"abs", "Dockerfile", false}, {"app", "../Dockerfile", false}, {"app", "up", false},
		{"app", "file", false}, {"app", "missing", false}, {".", "app", false}, {"missing", "Dockerfile", false},
	} {
		service := &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{Path: c.path, Dockerfile: c.dockerfile}}
		_, err := planBuild(source, service, &Job{})
		if (err == nil) != c.ok {
			t.Errorf("path %q, dockerfile %q: %v, want ok %v", c.path, c.dockerfile, err, c.ok)
		}
		if err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("path %q: code %q: %v", c.path, api.CodeOf(err), err)
		}
	}
}

func TestMirrorHidesApps(t *testing.T) {
	t.Parallel()
	rack := newFakeRegistry()
	rack.push(t, api.RackHost+"/other:latest", someImage())
	outside := externalTransport{RoundTripper: newFakeRegistry()}
	if got, err := copyImage(t.Context(), &Job{App: "hello"}, "registry.test/other", rack, outside); err == nil {
		t.Errorf("a foreign name leads to the image of another app: %+v", got)
	}
	if _, err := stepnet.RegistryHosts(nil)("registry.test"); err == nil {
		t.Error("the engine can pull without the puller")
	}
	if _, err := parseImage("hello", api.RackHost+"/other:latest"); api.CodeOf(err) != api.CodeDenied {
		t.Errorf("image of another app: %v", err)
	}
	for _, bad := range []string{"", "UPPER", "a b", "a@sha256:zz", "$(id)"} {
		if _, err := parseImage("hello", bad); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("image %q: %v", bad, err)
		}
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

func TestProgressLines(t *testing.T) {
	t.Parallel()
	var got []string
	p := newProgress(func(stream, text string) { got = append(got, stream+" "+text) }, nil)
	a, b := digest.FromString("a"), digest.FromString("b")
	at := func(ms int) *time.Time { v := time.UnixMilli(int64(1000 + ms)); return &v }
	ch := make(chan *client.SolveStatus, 10)
	ch <- &client.SolveStatus{Vertexes: []*client.Vertex{{Digest: a, Name: "[1/2] FROM x"}, {Digest: b, Name: "[2/2] RUN y"}}}
	ch <- &client.SolveStatus{Vertexes: []*client.Vertex{{Digest: a, Name: "[1/2] FROM x", Started: at(0), Completed: at(0), Cached: true}}}
	ch <- &client.SolveStatus{Vertexes: []*client.Vertex{{Digest: b, Name: "[2/2] RUN y", Started: at(0)}}}
	ch <- &client.SolveStatus{Logs: []*client.VertexLog{{Vertex: b, Stream: 1, Data: []byte("one\r\ntw")}, {Vertex: b, Stream: 2, Data: []byte("bad \xff")}}}
	ch <- &client.SolveStatus{Logs: []*client.VertexLog{{Vertex: b, Stream: 1, Data: []byte("o\n" + strings.Repeat("z", lineMax+5))}}}
	ch <- &client.SolveStatus{Vertexes: []*client.Vertex{{Digest: b, Name: "[2/2] RUN y", Started: at(0), Completed: at(1234), Error: "exit code: 1"}}}
	close(ch)
	p.follow(ch)

	for i, l := range got {
		if len(l) > 100 {
			got[i] = l[:20] + "…"
		}
	}
	head, last := got[:6], got[len(got)-1]
	want := []string{"stdout #1 [1/2] FROM x", "stdout #1 cached", "stdout #2 [2/2] RUN y", "stdout #2 one", "stdout #2 two", "stdout #2 zzzzzzzzzz…"}
	if diff := cmp.Diff(want, head); diff != "" || last != "stderr #2 failed: exit code: 1" {
		t.Errorf("%s\nlast: %s", diff, last)
	}
	if s := p.failedStep(); s == nil || s.name != "[2/2] RUN y" {
		t.Errorf("failed step: %+v", s)
	}
}

// TestVariablesOfTheEngineAreKnown: Go or BuildKit reads each environment variable that the build engine gets. If
// neither did, the variable would have no effect, and nobody would notice.
func TestVariablesOfTheEngineAreKnown(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-find", "-f", "{{.Dir}}", "runtime", "github.com/moby/buildkit/client").Output()
	if err != nil {
		t.Fatal(err)
	}
	dirs := strings.Fields(string(out))
	known := map[string]bool{}
	for _, dir := range []string{dirs[0], filepath.Dir(dirs[1])} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") {
				return err
			}
			text, err := os.ReadFile(path)
			for _, v := range engineVariables {
				name, _, _ := strings.Cut(v, "=")
				known[v] = known[v] || strings.Contains(string(text), `"`+name+`"`)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, v := range engineVariables {
		if !known[v] {
			t.Errorf("nobody reads %s", v)
		}
	}
}
