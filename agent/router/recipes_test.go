package router

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
)

// recipe returns the configuration for a program from the documentation.
func recipe(t *testing.T, program string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/rack/load-balancers.md")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile("(?s)```" + program + "\n(.*?)```").FindSubmatch(page)
	if m == nil {
		t.Fatalf("docs/rack/load-balancers.md has no recipe for %s", program)
	}
	return string(m[1])
}

// front is a load balancer in front of a router. It listens on two ports.
type front struct {
	*rig
	dir         string
	http, https *net.TCPListener
}

func newFront(t *testing.T, edit ...func(*Config)) *front {
	t.Helper()
	f := &front{rig: newTLSRig(t, append(edit, trustProxies("127.0.0.1"))...), dir: t.TempDir()}
	rt := routeTo(backend(t, mirror))
	rt.Redirect = true
	other := routeTo(backend(t, mirror))
	other.Key, other.Hosts = api.ServiceKey{App: "other", Service: "web"}, []string{"other.test"}
	f.apply(rt, other)
	for _, l := range []**net.TCPListener{&f.http, &f.https} {
		any, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { any.Close() })
		*l = any.(*net.TCPListener)
	}
	return f
}

// configure writes the configuration of the balancer. It replaces the addresses of the example's nodes with those of
// the router.
func (f *front) configure(text string, replace ...string) string {
	f.t.Helper()
	path := filepath.Join(f.dir, "conf")
	nodes := []string{"10.0.0.21:80", f.router.HTTPAddr(), "10.0.0.22:80", f.router.HTTPAddr(), "10.0.0.21:443", f.router.HTTPSAddr(), "10.0.0.22:443", f.router.HTTPSAddr()}
	text = strings.NewReplacer(append(replace, nodes...)...).Replace(text)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// run starts the balancer, which gets its two sockets as file descriptors 3 and 4.
func (f *front) run(env string, program string, args ...string) {
	f.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), env)
	cmd.Stdout, cmd.Stderr = f.t.Output(), f.t.Output()
	for _, l := range []*net.TCPListener{f.http, f.https} {
		file, err := l.File()
		if err != nil {
			f.t.Fatal(err)
		}
		defer file.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, file)
	}
	if err := cmd.Start(); err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})
}

// check sends requests through the balancer, from an address that the router does not trust.
func (f *front) check() {
	f.t.Helper()
	tr := &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			to := f.http
			if strings.HasSuffix(addr, ":443") {
				to = f.https
			}
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 5)}}).DialContext(ctx, "tcp", to.Addr().String())
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}
	defer tr.CloseIdleConnections()
	client := &http.Client{Transport: tr, Timeout: deadline, CheckRedirect: noRedirect.CheckRedirect}
	for url, want := range map[string]string{
		"http://app.test/":    "308 ",
		"https://app.test/":   "200 app.test 127.0.0.5 https",
		"http://other.test/":  "200 other.test 127.0.0.5 http",
		"https://other.test/": "200 other.test 127.0.0.5 https",
	} {
		req, err := http.NewRequest("GET", url, nil)
		if err != nil {
			f.t.Fatal(err)
		}
		req.Header.Set("X-Forwarded-For", "6.6.6.6")
		resp, err := client.Do(req)
		if err != nil {
			f.t.Errorf("%s: %v", url, err)
			continue
		}
		b, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		var s seen
		_ = json.Unmarshal(b, &s) // a redirect has no JSON
		got := fmt.Sprint(resp.StatusCode, " ", strings.TrimSpace(strings.Join([]string{s.Host, s.Header.Get("X-Forwarded-For"), s.Header.Get("X-Forwarded-Proto")}, " ")))
		if got != want {
			f.t.Errorf("%s: %q, want %q", url, got, want)
		}
	}
}

// TestRecipeForHAProxy runs HAProxy with the documented configuration. Its health checks must succeed.
func TestRecipeForHAProxy(t *testing.T) {
	need.Time(t)
	t.Parallel()
	program := need.Path(t, "haproxy")
	f := newFront(t)
	socket := filepath.Join(f.dir, "stats")
	conf := f.configure("global\n    stats socket "+socket+"\n"+recipe(t, "haproxy"), "bind :80\n", "bind fd@3\n", "bind :443\n", "bind fd@4\n")
	f.run("", program, "-db", "-f", conf)
	eventually(t, "healthy nodes", func() (bool, string) {
		c, err := net.Dial("unix", socket)
		if err != nil {
			return false, err.Error()
		}
		defer c.Close()
		io.WriteString(c, "show stat\n")
		b, err := io.ReadAll(c)
		return strings.Count(string(b), "L7OK") == 4, fmt.Sprintf("%s %v", b, err)
	})
	f.check()
}

// TestRecipeForNginx runs nginx with the documented configuration.
func TestRecipeForNginx(t *testing.T) {
	need.Long(t)
	t.Parallel()
	program := need.Unpacked(t, "nginx") + "/usr/sbin/nginx"
	f := newFront(t)
	pair := filepath.Join(f.dir, "pair.pem")
	if err := os.WriteFile(pair, certificate(t, 1, "*.test"), 0o600); err != nil {
		t.Fatal(err)
	}
	paths := ""
	for _, name := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		paths += name + "_temp_path " + filepath.Join(f.dir, name) + ";\n"
	}
	conf := f.configure("daemon off; user root; worker_processes 1; error_log stderr; pid "+filepath.Join(f.dir, "pid")+";\nevents {}\nhttp {\naccess_log off;\n"+paths+recipe(t, "nginx")+"}\n",
		"listen 80;", "listen "+f.http.Addr().String()+";", "listen 443 ssl;", "listen "+f.https.Addr().String()+" ssl;",
		"/etc/nginx/apps.pem", pair, "/etc/nginx/apps.key", pair)
	f.run("NGINX=3;4;", program, "-p", f.dir, "-c", conf)
	f.check()
}
