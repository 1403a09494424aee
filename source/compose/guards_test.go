package compose

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"slipway/api"
)

const hash = "$2y$05$abcdefghijklmnopqrstuuABCDEFGHIJKLMNOPQRSTUVWXYZ01234"

// labelled returns a Compose file whose service web has some keys, and labels that are separated by semicolons.
func labelled(keys, labels string) string {
	labels = strings.NewReplacer("R.", "traefik.http.routers.", "M.", "traefik.http.middlewares.",
		"HASH", strings.ReplaceAll(hash, "$", "$$"), "BASE64", base64.StdEncoding.EncodeToString([]byte(hash))).Replace(labels)
	list, _ := json.Marshal(strings.Split(labels, "; "))
	return "services:\n  web:\n    image: web\n    " + keys + "\n    labels: " + string(list) + "\n"
}

// access says who reaches the service web.
func (d deployed) access(t *testing.T) string {
	t.Helper()
	s := d.service(t, "web").Spec
	if !s.Routed() {
		equal(t, len(s.Balancers), 0)
		return "private"
	}
	parts := s.Whitelist
	if s.HTTP != nil {
		for _, l := range s.HTTP.Logins {
			parts = append(parts, l.User)
			equal(t, l.Hash+d.Env[l.Variable], hash)
		}
	}
	return strings.Join(append([]string{"url"}, parts...), " ")
}

const (
	login  = "M.login.basicauth.users=anna:HASH"
	office = "M.office.ipallowlist.sourcerange=198.51.100.0/24, 10.0.0.1"
)

func TestAProxysRestrictionsAreEnforcedOrTheServiceIsPrivate(t *testing.T) {
	for labels, want := range map[string]string{
		"R.a.middlewares=login,office@docker; " + login + "; " + office:                            "url 198.51.100.0/24 10.0.0.1/32 anna",
		"R.a.middlewares=all; M.all.chain.middlewares=login,all; " + login:                         "url anna",
		"R.a.middlewares=Login; M.Login.basicAuth.users=anna:HASH,Bo:HASH":                         "url Bo anna",
		"R.a.middlewares=z,h; M.z.compress=true; M.h.headers.stsSeconds=1":                         "url",
		"R.a.entrypoints=websecure; R.a.tls.options=default; " + login:                             "url",
		"traefik.enable=false; R.a.middlewares=sso@file":                                           "url",
		"org.opencontainers.image.authors=a; homepage.widget.auth=a; swag_auth=false":              "url",
		"R.a.middlewares=s; M.s.redirectscheme.scheme=https; R.b.middlewares=login; " + login:      "url anna",
		"R.a.rule=Host(`a`); R.b.rule=Host(`a`); R.b.middlewares=login; " + login:                  "url anna",
		"R.a.entrypoints=lan; R.b.entrypoints=https; R.b.middlewares=login; " + login:              "url anna",
		"traefik.frontend.auth.basic=anna:HASH; traefik.frontend.whiteList.sourceRange=10.0.0.0/8": "url 10.0.0.0/8 anna",
		"R.a.rule=Host(`a`); R.b.rule=Path(`/admin`); R.b.middlewares=login; " + login:             "private",
		"R.a.middlewares=login; M.login.basicauth.users=anna:$$apr1$$a$$b":                         "private",
		"R.a.middlewares=login; M.login.basicauth.users=anna:HASH,bo:plain":                        "private",
		"R.a.middlewares=login; M.login.basicauth.usersfile=/users":                                "private",
		"R.a.middlewares=login@file; " + login:                                                     "private",
		"R.a.middlewares=elsewhere":                                                                "private",
		"R.a.middlewares=sso; M.sso.forwardauth.address=http://sso":                                "private",
		"R.a.middlewares=geo; M.geo.plugin.geoblock.countries=CH":                                  "private",
		"R.a.middlewares=office,lan; M.lan.ipwhitelist.sourcerange=10.0.0.0/8; " + office:          "private",
		"R.a.middlewares=lan; M.lan.ipallowlist.sourcerange=${LAN:-}":                              "private",
		"R.a.tls.options=mtls@file":                                                                "private",
		"R.a.entrypoints=internal":                                                                 "private",
		"R.a.rule=Host(`a`) && ClientIP(`10.0.0.0/8`)":                                             "private",
		"traefik.frontend.auth.forward.address=http://sso":                                         "private",
		"swag=enable; swag_auth=authelia":                                                          "private",

		"caddy=a.example; caddy.reverse_proxy={{upstreams 80}}; caddy.encode=gzip":          "url",
		"caddy=a.example; caddy.basic_auth=; caddy.basic_auth.anna=HASH":                    "url anna",
		"caddy_1=a.example; caddy_1.basicauth=/*; caddy_1.basicauth.anna=BASE64":            "url anna",
		"caddy=a.example; caddy.@out.not=remote_ip 10.0.0.0/8 10.1.1.1; caddy.abort=@out":   "url 10.0.0.0/8 10.1.1.1/32",
		"caddy=a.example; caddy.basic_auth=/admin/*; caddy.basic_auth.anna=HASH":            "private",
		"caddy=a.example; caddy.@lan.remote_ip=10.0.0.0/8; caddy.reverse_proxy=@lan web:80": "private",
		"caddy=a.example; caddy.route.1_forward_auth=sso:9091":                              "private",
		"caddy=a.example; caddy.import=secure":                                              "private",
		"caddy=a.example; caddy.tls.client_auth.mode=require":                               "private",
	} {
		d := deploy(t, Options{Dir: project(t, labelled("ports: [80]", labels))})
		if got := d.access(t); got != want {
			t.Errorf("%s: got %q, want %q\n%q", labels, got, want, d.Warnings)
		}
		lacks(t, d.Manifest+strings.Join(d.Notes, "\n"), hash)
		if want == "private" {
			contains(t, strings.Join(d.Warnings, "\n"), "service web gets no URL", "protect it with x-slipway: {")
		} else {
			equal(t, d.Warnings, nil)
		}
	}
}

func TestLabelsPublishANewAppButNotALiveOne(t *testing.T) {
	const labels = "R.a.rule=Host(`a.example`); traefik.http.services.a.loadbalancer.server.port=9000; " +
		"R.a.middlewares=login; " + login
	dir := project(t, labelled("init: true", labels))
	d := deploy(t, Options{Dir: dir})
	equal(t, d.access(t), "url anna")
	equal(t, d.urls(), []string{"web:9000"})
	contains(t, strings.Join(d.Warnings, "\n"), "port 9000 gets a URL", "add x-slipway: {domain: a.example}")
	equal(t, deploy(t, d.next(dir)).Manifest, d.Manifest)

	put(t, dir, "compose.override.yaml", "services: {other: {image: other, ports: [80]}}\n")
	equal(t, deploy(t, d.next(dir)).access(t), "url anna")
	equal(t, deploy(t, Options{Dir: dir}).access(t), "private")
	remove(t, dir, "compose.override.yaml")

	live := Options{Dir: dir, Previous: "services: {web: {image: web}}\nx-compose: {}\n"}
	for range 2 {
		d = deploy(t, live)
		equal(t, d.access(t), "private")
		contains(t, strings.Join(d.Warnings, "\n"), "add x-slipway: {domain: a.example}")
		live = d.next(dir)
	}

	d = deploy(t, Options{Dir: project(t, labelled("x-slipway: {domain: a.example}", labels))})
	equal(t, d.access(t), "url anna")
	equal(t, d.urls(), []string{"web:9000"})
}

func TestAPortThatTraefikForwardedIsNamed(t *testing.T) {
	const labels = "R.a.rule=Host(`a.example`); traefik.http.services.a.loadbalancer.server.port=3000; " +
		"traefik.tcp.routers.s.rule=HostSNI(`*`); traefik.tcp.services.s.loadbalancer.server.port=22"
	d := deploy(t, Options{Dir: project(t, labelled("init: true", labels))})
	contains(t, strings.Join(d.Warnings, "\n"), "port 3000 gets a URL", "port 22/tcp, which Traefik forwarded, is not published")
}

func TestLabelsPublishOnlyWhatTraefikServedToAll(t *testing.T) {
	const port, host = "traefik.http.services.a.loadbalancer.server.port=9000", "R.a.rule=Host(`a.example`)"
	for _, c := range []struct{ keys, labels, want string }{
		{"init: true", port, "url"},
		{"init: true", "traefik.port=9000; traefik.frontend.rule=Host:a.example", "url"},
		{"expose: [9000]", host, "url"},
		{"ports: ['2222:22']", port + "; R.a.middlewares=office; " + office, "url 198.51.100.0/24 10.0.0.1/32"},
		{"init: true", port + "; " + host + " && PathPrefix(`/`)", "url"},
		{"init: true", port + "; " + host + " && PathPrefix(`/api`)", "private"},
		{"init: true", "traefik.port=9000; traefik.frontend.rule=Host:a.example;PathPrefix:/api", "private"},
		{"init: true", port + "; R.a.rule=Host(`a.localhost`)", "private"},
		{"init: true", port + "; R.a.rule=Host(`nas.lan`)", "private"},
		{"init: true", port + "; R.a.rule=Host(`a.test.example`)", "url"},
		{"init: true", port + "; " + host + "; traefik.enable=false", "private"},
		{"init: true", port + "; " + host + "; R.a.entrypoints=vpn", "private"},
		{"init: true", port + "; " + host + "; R.a.middlewares=sso@file", "private"},
		{"init: true", port + "; traefik.tcp.routers.a.rule=HostSNI(`*`)", "private"},
		{"ports: ['127.0.0.1:9000:9000']", port + "; " + host, "private"},
		{"expose: [9000, 9001]", host, "private"},
	} {
		if got := deploy(t, Options{Dir: project(t, labelled(c.keys, c.labels))}).access(t); got != c.want {
			t.Errorf("%s with %s: got %q, want %q", c.keys, c.labels, got, c.want)
		}
	}

	local := labelled("init: true", port) + "  proxy: {image: traefik, profiles: [off], ports: ['10.0.0.1:80:80']}\n"
	equal(t, deploy(t, Options{Dir: project(t, local)}).access(t), "private")
	secure := labelled("init: true", port+"; traefik.http.services.a.loadbalancer.server.scheme=https")
	equal(t, deploy(t, Options{Dir: project(t, secure)}).service(t, "web").Spec.Port,
		api.Port{Number: 9000, Scheme: api.SchemeHTTPS})
}

func TestAURLThatCannotBeProtectedIsRefused(t *testing.T) {
	const labels, loopback = "R.a.middlewares=sso; M.sso.forwardauth.address=http://sso", `ports: ["127.0.0.1:8000:8000"]`
	for _, o := range []Options{
		{Dir: project(t, labelled(loopback+"\n    x-slipway: {domain: a.example}", labels))},
		{Dir: project(t, labelled("x-slipway: {port: 80, whitelist: [10.0.0.0/8]}", labels))},
		{Dir: project(t, labelled(loopback, labels)), Previous: publishedByOlder},
	} {
		contains(t, failure(t, o), "service web: traefik.http.middlewares.sso.forwardauth.address", "{http: {forwardAuth:")
	}
	own := labelled("ports: [80]\n    x-slipway: {http: {forwardAuth: {url: 'https://sso.example/'}}}", labels)
	equal(t, deploy(t, Options{Dir: project(t, own)}).access(t), "url")

	live := Options{Dir: project(t, labelled(loopback, "R.a.middlewares=login; "+login)), Previous: publishedByOlder}
	equal(t, deploy(t, live).access(t), "url anna")
}

func TestAnUnsetVariableInARestrictionIsAnError(t *testing.T) {
	for _, labels := range []string{
		"R.a.middlewares=${UNSET}", "R.a.middlewares=a; M.a.basicauth.users=$UNSET", "caddy=a; caddy.basicauth.anna=${UNSET}",
		"R.a.middlewares=a; M.a.ipallowlist.sourcerange=10.0.0.0/8,${UNSET}",
	} {
		contains(t, failure(t, Options{Dir: project(t, labelled("ports: [80]", labels))}), "needs the variable UNSET")
	}
	set := labelled("ports: [80]", "R.${NAME}.middlewares=a,b${MORE:-}; M.a.basicauth.users=$USERS; M.b.ipallowlist.sourcerange=$IPS")
	d := deploy(t, Options{Dir: project(t, set+"-- .env --\nNAME=n\nIPS=10.0.0.0/8\nUSERS='anna:"+hash+"'\n")})
	equal(t, d.access(t), "url 10.0.0.0/8 anna")
}

func TestTheSettingsOfAFilesOwnProxyCount(t *testing.T) {
	web := labelled("ports: [80]", "R.a.entrypoints=websecure")
	const proxy = "  proxy:\n    image: proxy\n    profiles: [off]\n    "
	for file, want := range map[string]string{
		web + proxy + "command: [--entrypoints.websecure.address=:443]":                      "url",
		web + proxy + "command: [--entrypoints.websecure.address=10.0.0.1:443]":              "private",
		web + proxy + "environment: [TRAEFIK_ENTRYPOINTS_WEBSECURE_HTTP_MIDDLEWARES=a@file]": "private",
		web + proxy + "command: [--entrypoints.websecure.http.middlewares=a]\n    " +
			"labels: [traefik.http.middlewares.a.ipallowlist.sourcerange=10.0.0.0/8]": "url 10.0.0.0/8",
		labelled("ports: [80]\n    environment: [VIRTUAL_HOST=a]", "a=b") + proxy + "volumes: [./a:/etc/nginx/htpasswd]": "private",
		labelled("ports: [80]\n    environment: [VIRTUAL_HOST=a, NETWORK_ACCESS=internal]", "a=b"): "url " +
			strings.ReplaceAll(privateNetworks, ",", " "),
		labelled("ports: [80]\n    label_file: labels", "a=b") + "-- labels --\ntraefik.http.routers.a.middlewares=sso": "private",
	} {
		if got := deploy(t, Options{Dir: project(t, file+"\n")}).access(t); got != want {
			t.Errorf("got %q, want %q for\n%s", got, want, file)
		}
	}
}

func FuzzLabels(f *testing.F) {
	f.Add("R.a.middlewares=all; M.all.chain.middlewares=login,all; " + login)
	f.Add("caddy=a; caddy.@out.not=remote_ip 10.0.0.0/8; caddy.abort=@out; caddy.handle=; caddy.basicauth.a=HASH")
	f.Fuzz(func(t *testing.T, labels string) {
		dir := t.TempDir()
		put(t, dir, "compose.yaml", labelled("ports: [80]", labels))
		if _, err := Read(t.Context(), Options{Dir: dir}); err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Fatal(err)
		}
	})
}
