package edge

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// nginxConfig has a name that is passed on over HTTP, one that is first redirected to HTTPS, and a site of its own.
const nginxConfig = `daemon off; master_process off; user root; pid $DIR/pid;
events {}
http {
	access_log $DIR/access.log;
	client_body_temp_path $DIR/t; proxy_temp_path $DIR/t; fastcgi_temp_path $DIR/t; uwsgi_temp_path $DIR/t;
	scgi_temp_path $DIR/t;
	ssl_certificate $DIR/pair.pem; ssl_certificate_key $DIR/pair.pem;
	proxy_set_header Host $host;
	server { listen 80 default_server; listen 443 ssl default_server; return 200 "another site"; }
	server { listen 80; server_name plain.customer.test; location / { proxy_pass http://$NODE; } }
	server { listen 80; server_name secure.customer.test ` + host + `; return 301 https://$host$request_uri; }
	server {
		listen 443 ssl;
		server_name secure.customer.test ` + host + `;
		location / { proxy_pass https://$NODE; proxy_ssl_server_name on; proxy_ssl_name $host; }
	}
}
`

// TestDomainBehindNginx: names behind a real nginx get certificates, which are renewed, and slipway domains says which
// of them reach the rack. The same holds with a node of the last release.
func TestDomainBehindNginx(t *testing.T) {
	need.Long(t)
	need.Rack(t)
	t.Run("current", func(t *testing.T) { behindNginx(t, "") })
	t.Run("released", func(t *testing.T) { behindNginx(t, programs.LastRelease().Programs(t)) })
}

// behindNginx runs the test with the programs in a directory on the node; "" stands for the current ones.
func behindNginx(t *testing.T, nodePrograms string) {
	const stranger = "other.customer.test"
	names := []string{"plain.customer.test", "secure.customer.test", host}
	var authority *acmetest.Authority
	r := rig.Start(t, rig.Config{Servers: 1, Nodes: 1, Spares: 1, Prepare: func(r *rig.Rack) []string {
		up, err := r.Uplink()
		if err != nil {
			t.Fatal(err)
		}
		dns := acmetest.NewDNSAt(t, up.String())
		for _, name := range append(names, stranger) {
			dns.Set(name, r.Spares()[0].Host.Addr().String())
		}
		authority = acmetest.New(t, acmetest.Config{
			Addr: up.String(), DNS: dns, HTTPPort: 80, TLSPort: 443, Life: time.Minute,
		})
		if nodePrograms != "" {
			r.Nodes()[0].Use(nodePrograms)
		}
		return []string{"--resolver", dns.Addr}
	}})
	proxy, accessLog := r.Spares()[0].Host.Addr().String(), startNginx(t, r)
	r.Must("apps", "create", "shop")
	manifest := "services:\n  web: {build: ., port: 3000, health: /check, domain: " + host + "}\n"
	r.Must("deploy", r.Source("shop", manifest), "-a", "shop")

	out := r.Must("domains", "add", names[0], names[1], stranger, "-a", "shop")
	if requests, _ := os.ReadFile(accessLog); strings.Contains(string(requests), "acme-challenge") ||
		!strings.Contains(out, "no requests to the internal address "+proxy) {
		t.Errorf("before an admin has named the proxy:\n%s\nnginx got:\n%s", out, requests)
	}
	r.Must("rack", "apply", write(t, r.Dir, "rack.yml", "version: 1\nsettings:\n  trusted_proxies: ["+proxy+"]\n"))
	lists := func(name, want, never string) {
		t.Helper()
		r.Await(want+" for "+name, time.Minute, func() (string, bool) {
			out := r.Must("domains", "list", name, "-a", "shop")
			return out, strings.Contains(out, want) && !strings.Contains(out, never)
		})
	}
	for _, name := range names {
		lists(name, "this rack, through "+proxy, "Set these DNS records")
	}
	lists(stranger, "something else answers at "+proxy, "this rack")

	roots := write(t, r.Dir, "roots.pem", authority.Roots)
	r.Must("certs", "authority", "set", "--directory", authority.Directory, "--roots", roots)
	node, serials := newRouter(authority, r.Nodes()[0].Host.Addr().String()), map[string]string{}
	for _, what := range []string{"a certificate", "a renewed certificate"} {
		for _, name := range names {
			r.Await(what+" for "+name, 3*time.Minute, func() (string, bool) {
				res, err := node.Get("https://" + name + "/check")
				if err != nil {
					return err.Error() + "\n" + r.Must("certs"), false
				}
				res.Body.Close()
				old := serials[name]
				serials[name] = res.TLS.PeerCertificates[0].SerialNumber.String()
				return res.Status, res.StatusCode == http.StatusOK && serials[name] != old
			})
		}
	}
	if out := r.Must("certs"); !strings.Contains(out, stranger+" leads to "+proxy) {
		t.Errorf("slipway rack certs does not say why %s waits:\n%s", stranger, out)
	}
}

// startNginx starts nginx on the spare host, in front of the node, and returns the path of its access log.
func startNginx(t *testing.T, r *rig.Test) (accessLog string) {
	t.Helper()
	program, on := need.Unpacked(t, "nginx")+"/usr/sbin/nginx", r.Spares()[0].Host
	dir := filepath.Join(r.Dir, "nginx")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, dir, "pair.pem", acmetest.SelfSigned(t, on.Addr().String()))
	config := strings.NewReplacer("$DIR", dir, "$NODE", r.Nodes()[0].Host.Addr().String()).Replace(nginxConfig)
	cmd := on.Command(t.Context(), program, "-e", "stderr", "-p", dir, "-c", write(t, dir, "nginx.conf", config))
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	r.Await("nginx", time.Minute, func() (string, bool) {
		_, err := os.Stat(filepath.Join(dir, "pid"))
		return fmt.Sprint(err), err == nil
	})
	return filepath.Join(dir, "access.log")
}

// write writes a file, and returns its path.
func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
