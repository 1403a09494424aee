package manifest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

// newBuild loads a manifest, which must always succeed, and returns why a new build of it is refused.
func newBuild(t *testing.T, file, text string, env map[string]string) (*Manifest, error) {
	t.Helper()
	m, err := Load(text, Options{File: file, Env: env})
	if err != nil {
		t.Fatalf("%s does not load, so its existing releases would break: %v", text, err)
	}
	return m, cmp.Or(m.CheckSlips(), Refuse(m.Exposures()))
}

func wantRefusal(t *testing.T, text string, err error, refusal string) {
	t.Helper()
	if (err != nil) != (refusal != "") || !strings.Contains(fmt.Sprint(err), refusal) {
		t.Errorf("%s: a new build gets %v, want %q", text, err, refusal)
	}
}

func webWith(keys string) string { return "services: {web: {image: app, port: 80, " + keys + "}}\n" }

func TestUnknownKeys(t *testing.T) {
	for _, c := range []struct{ text, slipway, convox string }{
		{webWith("owner: me"), "begin its name with x-", ""},
		{webWith("comand: run"), `did you mean "command"?`, ""},
		{webWith("health: {internal: 5}"), `did you mean "interval"?`, ""},
		{webWith("author: me, env: {AUTH: x}, volume: [], public: true"), "unknown key", ""},
		{webWith("x-owner: me") + "x-auth: 1", "", ""},
		{"whitelist: &office [10.0.0.0/8]\nshared: {a: &a {port: 80}}\nservices: {web: {<<: *a, whitelist: *office}}", "", ""},
		{"x-a: &a 1\ncopy: *a\n" + webWith(""), `unknown key "copy"`, ""},

		{webWith("auth: {anna: PW}"), "write http: {auth:", "write http: {auth:"},
		{webWith("http: {whitelist: 10.0.0.0/8}"), "write whitelist directly", "write whitelist directly"},
		{webWith("allowlist: 10.0.0.0/8"), "protect nothing", "protect nothing"},
		{webWith("intenal: true"), `did you mean "internal"?`, `did you mean "internal"?`},
		{webWith("public: false"), "write internal: true", "write internal: true"},
		{webWith("htp: {auth: {anna: PW}}"), "protect nothing", "protect nothing"},
		{webWith("http: {forward_auth: 'http://a/'}"), "protect nothing", "protect nothing"},
		{webWith("http: {auth: null}"), "without a login", "without a login"},
		{webWith("volume: [/data]"), "keep nothing", "keep nothing"},
		{webWith("scale: {backups: 7}"), "keep nothing", "keep nothing"},
	} {
		for file, refusal := range map[string]string{"slipway.yml": c.slipway, "deploy/convox.staging.yml": c.convox} {
			_, err := newBuild(t, file, c.text, nil)
			wantRefusal(t, file+" "+c.text, err, refusal)
		}
	}
	for text, refusal := range map[string]string{webWith("owner: me"): "", webWith("owner: me, tty: true"): "owner"} {
		_, err := newBuild(t, "staging.yml", text, nil)
		wantRefusal(t, text, err, refusal)
	}
}

func TestWarningsCannotDisplaceARefusal(t *testing.T) {
	var keys strings.Builder
	for i := range 300 {
		fmt.Fprintf(&keys, "key%d: 1, ", i)
	}
	_, err := newBuild(t, ConvoxFile, webWith(keys.String()+"allowlist: 10.0.0.0/8"), nil)
	wantRefusal(t, "many unknown keys", err, "allowlist")
}

func TestAProtectionNeedsItsVariables(t *testing.T) {
	const source = "nginx.ingress.kubernetes.io/whitelist-source-range"
	for text, value := range map[string]string{
		webWith("whitelist: ${X}"):                                                     "10.0.0.0/8",
		webWith("whitelist: ['${X:-${X}}']"):                                           "10.0.0.0/8",
		webWith("denylist: '192.0.2.1,${X}'"):                                          "10.0.0.0/8",
		webWith("internal: ${X}"):                                                      "true",
		webWith("internalRouter: ${X}"):                                                "true",
		webWith("http: {forwardAuth: ${X}}"):                                           "https://sso.example.org/",
		webWith("hostPorts: [{port: 22, whitelist: ${X}}]"):                            "10.0.0.0/8",
		webWith("nlb: [{port: 22, scheme: ${X}}]"):                                     "internal",
		webWith("ingressAnnotations: [" + source + "=${X}]"):                           "10.0.0.0/8",
		webWith("") + "balancers: {b: {service: web, ports: {1: 2}, whitelist: ${X}}}": "10.0.0.0/8",
	} {
		for _, env := range []map[string]string{nil, {"X": ""}} {
			m, err := newBuild(t, ConvoxFile, text, env)
			wantRefusal(t, text, err, "slipway env set X=VALUE, or write ${X:-}")
			wantRefusal(t, text+" without the app's variables", m.CheckSlips(), "")
		}
		_, err := newBuild(t, ConvoxFile, text, map[string]string{"X": value})
		wantRefusal(t, text, err, "")
		_, err = newBuild(t, ConvoxFile, strings.ReplaceAll(text, "${X}", "${X:-}"), nil)
		wantRefusal(t, text+" with ${X:-}", err, "")
	}
	_, err := newBuild(t, ConvoxFile, webWith("whitelist: ${X}"), map[string]string{"X": " , "})
	wantRefusal(t, "a list of nothing", err, "has no value")
}

func TestAPasswordIsNotPublished(t *testing.T) {
	for _, c := range []struct {
		keys, refusal string
		env           map[string]string
	}{
		{"environment: [PW=admin]", "is the default of PW", nil},
		{"variables: {PW: admin}", "is the default of PW", nil},
		{"environment: ['PW=${OTHER:-admin}']", "is the default of PW", nil},
		{"environment: [PW=admin]", `"anna" is empty`, map[string]string{"PW": ""}},
		{"environment: [PW=admin]", "", map[string]string{"PW": "secret"}},
		{"environment: ['PW=${OTHER:-admin}']", "", map[string]string{"OTHER": "secret"}},
	} {
		_, err := newBuild(t, "slipway.yml", webWith("http: {auth: {anna: PW}}, "+c.keys), c.env)
		wantRefusal(t, c.keys, err, c.refusal)
	}
}

func TestIngressAnnotations(t *testing.T) {
	const login = "http: {auth: {anna: PW}}"
	for _, c := range []struct{ annotations, keys, refusal, enforced string }{
		{"whitelist-source-range=10.0.0.0/8, 192.0.2.7", "", "", "[10.0.0.0/8 192.0.2.7/32] [] <nil>"},
		{"allowlist-source-range=10.0.0.0/8", "whitelist: 10.1.0.0/16", "", "[10.1.0.0/16] [] <nil>"},
		{"denylist-source-range=10.0.0.0/8", "", "", "[] [10.0.0.0/8] <nil>"},
		{"whitelist-source-range=office", "", "write whitelist:", ""},
		{"auth-url=https://sso.example.org/v|auth-response-headers=x-user", "", "", "https://sso.example.org/v [X-User]"},
		{"auth-url=https://sso.example.org/v|auth-signin=https://sso.example.org/in", "", "write http: {forwardAuth", ""},
		{"auth-url=https://$host/oauth2/auth", "", "write http: {forwardAuth", ""},
		{"auth-url=http://auth.default.svc.cluster.local/", "", "write http: {forwardAuth", ""},
		{"auth-url=https://a.example.org/v", "domain: a.example.org", "write http: {forwardAuth", ""},
		{"auth-url=https://$host/a|auth-signin=/in", "http: {forwardAuth: 'https://sso.example.org/'}", "", ""},
		{"auth-type=basic|auth-secret=staff|auth-realm=Staff", "", "write http: {auth:", ""},
		{"auth-type=basic|auth-secret=staff|auth-realm=Staff", login, "", ""},
		{"auth-type=basic", "internal: true", "", ""},
		{"auth-tls-verify-client=on", login, "remove the annotation", ""},
		{"enable-modsecurity=true", "", "remove the annotation", ""},
		{"something-new=1", "", "remove the annotation", ""},
		{"server-snippet=add_header A b; location /admin { deny all; }", "", "remove the annotation", ""},
		{"configuration-snippet=add_header A b#c; return 403;", "", "remove the annotation", ""},
		{`configuration-snippet=more_set_headers "Content-Security-Policy: a; b";`, "", "", ""},
		{"limit-rpm=100|proxy-body-size=8m|enable-access-log=false|enable-modsecurity=false|cors-allow-origin=*", "", "", ""},
	} {
		list := "'nginx.ingress.kubernetes.io/" + strings.ReplaceAll(c.annotations, "|", "', 'nginx.ingress.kubernetes.io/") + "'"
		for _, key := range []string{"ingressAnnotations", "annotations"} {
			m, err := newBuild(t, ConvoxFile, webWith(key+": ["+list+"], "+c.keys), map[string]string{"PW": "secret"})
			wantRefusal(t, c.annotations, err, c.refusal)
			spec := m.Services[0].Spec
			got := fmt.Sprint(spec.Whitelist, spec.Denylist, cmp.Or(spec.HTTP, &api.HTTP{}).ForwardAuth)
			if !strings.Contains(got, c.enforced) || c.enforced != "" && len(m.NotActing) > 0 {
				t.Errorf("%s gives %s, want %s; without effect: %q", c.annotations, got, c.enforced, m.NotActing)
			}
		}
	}
	const ofTools = `annotations: {eks.amazonaws.com/role-arn: a, vault.hashicorp.com/auth-path: b, convox.com/pdb-disabled: 'true'},
  ingressAnnotations: {cert-manager.io/private-key-size: '256', example.com/author: me, alb.ingress.kubernetes.io/scheme: internet-facing}`
	_, err := newBuild(t, ConvoxFile, webWith(ofTools), nil)
	wantRefusal(t, ofTools, err, "")
}

func TestWhoMayConnectToABalancer(t *testing.T) {
	const (
		aws    = "annotations: [service.beta.kubernetes.io/aws-load-balancer-"
		office = "whitelist: 192.0.2.0/24"
		login  = "http: {auth: {anna: PW}}"
	)
	private := fmt.Sprint(api.PrivateNetworks(nil))
	for _, c := range []struct{ service, balancer, refusal, admitted string }{
		{"", "", "", "[]"},
		{office, "", "", "[192.0.2.0/24]"},
		{office, "whitelist: 0.0.0.0/0", "", "[0.0.0.0/0]"},
		{"ingressAnnotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/24}", "", "", "[192.0.2.0/24]"},
		{"", aws + "scheme=internal]", "", private},
		{office, aws + "internal=true]", "", private},
		{"whitelist: 10.1.0.0/16", aws + "scheme=internal]", "", "[10.1.0.0/16]"},
		{"", aws + "scheme=internal], " + office, "its whitelist has none", "[192.0.2.0/24]"},
		{"", "annotations: {networking.gke.io/load-balancer-type: Internal, " +
			"service.beta.kubernetes.io/load-balancer-source-ranges: '10.1.0.0/16,192.0.2.0/24'}", "", "[10.1.0.0/16]"},
		{"", aws + "scheme=internet-facing]", "", "[]"},
		{"", aws + "type=external, service.beta.kubernetes.io/aws-load-balancer-nlb-target-type=ip]", "", "[]"},
		{"", aws + "security-groups=sg-1]", "write whitelist:", "[]"},
		{"", aws + "security-groups=sg-1], " + office, "", "[192.0.2.0/24]"},
		{login, "", "without its login", "[]"},
		{login + ", internal: true", "", "without its login", "[]"},
		{login + ", " + office, "", "without its login", "[192.0.2.0/24]"},
		{login, office, "", "[192.0.2.0/24]"},
	} {
		text := webWith(c.service) + "balancers: {raw: {service: web, ports: {8000: 80}, " + c.balancer + "}}"
		m, err := newBuild(t, ConvoxFile, text, map[string]string{"PW": "secret"})
		wantRefusal(t, text, err, c.refusal)
		if got := fmt.Sprint(m.Services[0].Spec.Balancers[0].Whitelist); got != c.admitted {
			t.Errorf("%s admits %s, want %s", text, got, c.admitted)
		}
	}
}

func TestWhoMayConnectToAHostPort(t *testing.T) {
	const login = "http: {auth: {anna: PW}}, "
	for _, c := range []struct{ keys, refusal, access string }{
		{"hostPorts: [22]", "", "[]"},
		{"hostPorts: [53/udp], whitelist: 10.0.0.0/8, denylist: 10.0.0.1", "", "[{53 udp [10.0.0.0/8] [10.0.0.1/32]}]"},
		{"hostPorts: [{port: 22, whitelist: 0.0.0.0/0}], whitelist: 10.0.0.0/8", "", "[{22 tcp [0.0.0.0/0] []}]"},
		{login + "hostPorts: [22, 80/udp]", "", "[]"},
		{login + "hostPorts: [{port: 80}]", "without the login", "[]"},
		{login + "hostPorts: [{port: 80, whitelist: 10.0.0.0/8}]", "", "[{80 tcp [10.0.0.0/8] []}]"},
	} {
		m, err := newBuild(t, "slipway.yml", webWith(c.keys), map[string]string{"PW": "secret"})
		wantRefusal(t, c.keys, err, c.refusal)
		if got := fmt.Sprint(m.Services[0].Spec.HostPortAccess); got != c.access {
			t.Errorf("%s gives %s, want %s", c.keys, got, c.access)
		}
	}
}

// FuzzAnnotations: no annotation keeps a manifest from loading, because existing releases may have any.
func FuzzAnnotations(f *testing.F) {
	f.Add("nginx.ingress.kubernetes.io/auth-url", "https://sso.example.org/v")
	f.Add("nginx.ingress.kubernetes.io/server-snippet", `add_header "a;b" c; # d`)
	f.Add("service.beta.kubernetes.io/load-balancer-source-ranges", "10.0.0.0/8,,x")
	f.Fuzz(func(t *testing.T, name, value string) {
		list := fmt.Sprintf("[%+q]", name+"="+value)
		if _, err := Load("timers: {t: {service: web, schedule: '@daily', command: x, annotations: "+list+"}}\n"+webWith(""),
			Options{}); err != nil {
			t.Skip() // the list is invalid even where nothing reads it
		}
		newBuild(t, ConvoxFile, webWith("ingressAnnotations: "+list)+
			"balancers: {b: {service: web, ports: {1: 2}, annotations: "+list+"}}", nil)
	})
}
