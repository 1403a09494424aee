package buildtest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"slipway/agent/build"
	"slipway/api"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/need"
	"slipway/e2e/upstream"
)

// TestBaseOfAPrivateRegistry builds on an image from a registry outside the rack that requires a login. It is not
// parallel, because only one test at a time can listen outside the machine.
func TestBaseOfAPrivateRegistry(t *testing.T) {
	need.Rack(t)
	addr, trust := privateRegistry(t)
	b := newBuilder(t, newRack(t), trust)
	right := api.RegistryLogin{Server: addr, Username: user, Password: password}
	wrong := right
	wrong.Password = "canary"
	for _, tt := range []struct {
		name   string
		logins []api.RegistryLogin
		want   string
	}{
		{"none", nil, "slipway rack registries add " + addr + " USER"},
		{"wrong", []api.RegistryLogin{wrong}, "slipway rack registries add " + addr + " USER"},
		{"right", []api.RegistryLogin{right}, ""},
		{"none again", nil, "slipway rack registries add " + addr + " USER"},
	} {
		j, out := job(source{"Dockerfile": "FROM " + addr + "/team/base:1\nRUN env\n"})
		j.Build.Registries = tt.logins
		_, err := b.Build(t.Context(), j)
		if tt.want == "" && err != nil || tt.want != "" && (api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%s: %v, want %q\n%s", tt.name, err, tt.want, out)
		}
		if text := fmt.Sprint(err, out); strings.Contains(text, "canary") || strings.Contains(text, password) {
			t.Errorf("%s: the password is in:\n%s", tt.name, text)
		}
	}
}

// privateRegistry serves team/base at an address outside this machine, because builds may not connect to addresses of
// the machine. trust makes a builder accept its certificate.
func privateRegistry(t *testing.T) (addr string, trust func(*build.Config)) {
	t.Helper()
	l, ip := upstream.Listen(t)
	trust = serveRegistry(t, l, &x509.Certificate{IPAddresses: []net.IP{ip}}, ip.String())
	return l.Addr().String(), trust
}

// serveRegistry serves team/base on l. Its certificate is valid for names, and serverName is one of them.
func serveRegistry(t *testing.T, l net.Listener, names *x509.Certificate, serverName string) (trust func(*build.Config)) {
	t.Helper()
	reg := newRegistry(t, t.TempDir())
	cert, ca := upstream.Certificate(t, names)
	server := httptest.NewUnstartedServer(http.HandlerFunc(reg.ServeHTTP))
	server.Listener.Close()
	server.Listener = l
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	t.Cleanup(server.Close)

	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca)
	busybox, err := images.Busybox()
	if err != nil {
		t.Fatal(err)
	}
	target := images.Target{Addr: l.Addr().String(), CA: pool, ServerName: serverName, User: user, Password: password}
	if _, err := images.Push(t.Context(), target, "team/base:1", busybox); err != nil {
		t.Fatal(err)
	}
	return func(c *build.Config) { c.Roots = pool }
}
