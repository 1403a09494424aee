package compose

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhatAPortBecomes(t *testing.T) {
	for services, want := range map[string]string{
		`{a: {image: git, ports: ["2222:22", "8080:3000"]}}`:                                     "a http:3000, a 2222>22/tcp",
		`{a: {image: web, ports: ["443:443", "80:80", "443:443/udp"]}}`:                          "a http:80",
		`{a: {image: web, ports: ["8443:8443"]}}`:                                                "a https:8443",
		`{a: {image: dns, ports: ["53:53", "53:53/udp"]}}`:                                       "a 53>53/tcp, a 53>53/udp",
		`{a: {image: web, ports: ["2283"]}}`:                                                     "a http:2283",
		`{a: {image: web, ports: [{target: 80, published: "81", app_protocol: tcp}]}}`:           "a 81>80/tcp",
		`{a: {image: web, ports: ["127.0.0.1:2368:2368"]}}`:                                      "",
		`{a: {image: web, ports: ["[::1]:80:80"], x-slipway: {domain: a.example}}}`:              "a http:80",
		`{a: {image: web, ports: [{target: 80, host_ip: 127.0.0.1, app_protocol: http}]}}`:       "a http:80",
		`{a: {image: web, ports: ["127.0.0.1:22:22", "10.0.0.1:53:53/udp"]}}`:                    "",
		`{a: {image: "elasticsearch:8", ports: ["127.0.0.1:9200:9200"]}}`:                        "",
		`{a: {image: adminer, ports: ["[::1]:8080:8080"]}}`:                                      "",
		`{a: {image: mongo, ports: ["0.0.0.0:27017:27017"]}}`:                                    "a 27017>27017/tcp",
		`{a: {image: mongo, ports: ["27017:27017"]}}`:                                            "",
		`{a: {image: adminer, ports: [{target: 8080, host_ip: 127.0.0.1, app_protocol: http}]}}`: "",
		`{a: {image: "zulip/zulip-postgresql:14", ports: ["5432:5432"]}}`:                        "",
		`{a: {image: redis, ports: ["6379:6379"]}}`:                                              "",
		`{a: {image: a, ports: ["80:80"]}, b: {image: b, ports: ["127.0.0.1:81:80"]}}`:           "a http:80",
		`{a: {image: a, ports: ["127.0.0.1::8001"]}, b: {image: b, ports: ["127.0.0.1::8000"]}}`: "",
		`{a: {image: a, ports: ["127.0.0.1::80"], x-slipway: {internal: true}}}`:                 "",
	} {
		d := deploy(t, Options{Dir: project(t, "services: "+services+"\n")})
		var public []string
		for _, s := range d.loaded.Specs() {
			if s.Port.Number != 0 && !s.Internal {
				public = append(public, fmt.Sprintf("%s %s:%d", s.Name, s.Port.Scheme, s.Port.Number))
				if !s.Health.TCP {
					t.Errorf("%s: the check is not one of the port", services)
				}
			}
			for _, b := range s.Balancers {
				public = append(public, fmt.Sprintf("%s %d>%d/%s", s.Name, b.Port, b.Target, b.Protocol))
			}
		}
		if got := strings.Join(public, ", "); got != want {
			t.Errorf("%s: got %q, want %q", services, got, want)
		}
		d.says(t, "service a: port ")
	}
}

const onLoopback = `services:
  logs: {image: logs, ports: ["127.0.0.1:5140:5140"]}
  web: {image: web, ports: ["127.0.0.1:8000:8000"]}
`

func (d deployed) urls() (names []string) {
	for _, s := range d.loaded.Specs() {
		if s.Routed() {
			names = append(names, fmt.Sprintf("%s:%d", s.Name, s.Port.Number))
		}
	}
	return names
}

func TestAPortOnLoopbackStaysPrivate(t *testing.T) {
	dir := project(t, onLoopback)
	d := deploy(t, Options{Dir: dir})
	equal(t, d.urls(), nil)
	equal(t, d.Warnings, []string{"compose.yaml:3: the app has no URL, because it publishes no HTTP port to the world; " +
		"to publish service web, add x-slipway: {domain: HOST}, or remove 127.0.0.1 from its port"})

	public := deploy(t, Options{Dir: project(t, strings.Replace(onLoopback, "127.0.0.1:8000", "8000", 1))})
	equal(t, public.urls(), []string{"web:8000"})
	equal(t, deploy(t, public.next(dir)).urls(), nil)

	developer := deploy(t, Options{Dir: dir, Local: true})
	equal(t, developer.urls(), []string{"logs:5140", "web:8000"})
	equal(t, deploy(t, developer.next(dir)).urls(), nil)
}

// publishedByOlder is what version 0.6.0 made of onLoopback.
const publishedByOlder = "services: {logs: {image: logs}, web: {image: web, port: 8000}}\nx-compose: {closed: true}\n"

func TestALiveAppKeepsItsURLOnLoopback(t *testing.T) {
	dir := project(t, onLoopback)
	d := deploy(t, Options{Dir: dir, Previous: publishedByOlder})
	equal(t, d.urls(), []string{"web:8000"})
	equal(t, d.Warnings, nil)
	equal(t, deploy(t, d.next(dir)).urls(), []string{"web:8000"})
}
