package cluster

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// listensThrice answers "hello" at the ports 8000, 8001 and 8002.
const listensThrice = `[sh, -c, "mkdir -p /tmp/w; echo hello >/tmp/w/index.html; httpd -p 8001 -h /tmp/w; ` +
	`httpd -p 8002 -h /tmp/w; exec httpd -f -p 8000 -h /tmp/w"]`

const officeManifest = `x-small: &small
  image: busybox
  command: ` + listensThrice + `
  scale: {cpu: 10, memory: 32}
  tls: {redirect: false}
  health: {interval: 1}
resources:
  db: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
  cache: {type: memcached, image: memcached, options: {cpu: 20, mem: 32}}
services:
  web: {<<: *small, port: 8000, ports: [8001], hostPorts: [{port: 8000, host: 9000}]}
  api: {<<: *small, port: 8000, internal: true}
  login: {<<: *small, port: 8000, ports: [8001], hostPorts: [{port: 8001, host: 9001}], http: {auth: {anna: PASSWORD}}}
  sso: {<<: *small, port: 8000, http: {forwardAuth: "http://api:8000/missing"}}
  staff: {<<: *small, port: 8000, whitelist: 10.0.0.0/8}
  picky: {<<: *small, port: 8000, denylist: 198.51.100.0/24}
  partner: {<<: *small, port: 8000, internal: true, allow: [guest]}
  worker: {<<: *small, resources: [db, cache]}
balancers:
  raw: {service: login, ports: {9100: 8002}}
`

const wikiCompose = `x-small: &small
  image: busybox
  command: ` + listensThrice + `
  mem_limit: 32m
  cpus: 0.1
services:
  proxy: {<<: *small, ports: ["80:8000"], networks: [front], x-slipway: {tls: {redirect: false}}}
  app: {<<: *small, networks: [front, back]}
  store: {<<: *small, networks: [back]}
networks: {front: {}, back: {internal: true}}
`

// TestAnotherAppReachesOnlyWhatIsDeclared tries each port on which any process listens, on a rack with default
// settings. The app blog has no team, like the apps that it calls, and guest has one. Both have a copy on each node.
func TestAnotherAppReachesOnlyWhatIsDeclared(t *testing.T) {
	need.Long(t)
	r := &isolated{rack: &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 2})}}
	r.BaseImages("busybox", "postgres", "memcached")
	r.Must("teams", "create", "guests")
	r.Must("apps", "create", "guest", "--team", "guests")
	r.Must("apps", "create", "office")
	r.Must("env", "set", "PASSWORD=correct-horse", "-a", "office")
	r.put("office", officeManifest)
	dir := filepath.Join(r.Dir, "src", "wiki")
	r.must(os.MkdirAll(dir, 0o755))
	r.must(os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte(wikiCompose), 0o644))
	r.Must("deploy", dir, "-a", "wiki")
	r.put("blog", "services:\n  web:"+serves)
	r.put("guest", "services:\n  web:"+serves)

	all := r.listeners()
	for app, declared := range map[string][]string{
		"blog": {"blog/web:8000", "office/api:8000", "office/picky:8000", "office/web:8000", "office/web:8001",
			"wiki/proxy:8000"},
		"guest": {"guest/web:8000", "office/partner:8000", "office/partner:8001", "office/partner:8002"},
	} {
		for _, from := range r.copies(app) {
			r.opens(from, all, declared)
			r.triesSideDoors(from)
		}
	}
	r.composeNetworksSeparate(all)
}

// listener is a port on which a process listens.
type listener struct {
	api.ProcessInfo
	port int
}

func (l listener) String() string { return fmt.Sprintf("%s/%s:%d", l.App, l.Service, l.port) }

// listening matches the port of a socket in /proc/net/tcp that listens at all addresses.
var listening = regexp.MustCompile(`: 0+:([0-9A-F]{4}) 0+:0000 0A `)

// listeners asks the kernel on which ports the processes of all apps listen.
func (r *isolated) listeners() (all []listener) {
	processes, err := r.Processes(r.T.Context(), client.ProcessFilter{})
	r.must(err)
	for _, p := range processes {
		if !p.Ready || p.Kind != api.KindService {
			continue
		}
		ports := map[int]bool{}
		read := `for f in /proc/net/tcp /proc/net/tcp6; do while read line; do echo "$line"; done <$f; done`
		for _, m := range listening.FindAllStringSubmatch(r.run(p, read), -1) {
			port, _ := strconv.ParseUint(m[1], 16, 16)
			ports[int(port)] = true
		}
		for port := range ports {
			all = append(all, listener{p, port})
		}
	}
	if want := (8+3)*3 + 2 + 4; len(all) != want { // the services of office and wiki, two resources, and the callers
		r.T.Fatalf("%d ports listen, want %d: %v", len(all), want, all)
	}
	return all
}

// answering returns those of some addresses that accept a connection from a process.
func (r *isolated) answering(from api.ProcessInfo, addresses []string) []string {
	return strings.Fields(r.run(from, "for at in "+strings.Join(addresses, " ")+
		"; do (timeout 3 nc ${at%:*} ${at#*:} </dev/null >/dev/null 2>&1 && echo $at) & done; wait"))
}

// opens checks that a process reaches exactly some of the listeners, both by address and by name.
func (r *isolated) opens(from api.ProcessInfo, all []listener, want []string) {
	r.T.Helper()
	info, err := r.Client.Rack(r.T.Context())
	r.must(err)
	targets := map[string]listener{}
	for _, l := range all {
		targets[fmt.Sprintf("%s:%d", l.Addr, l.port)] = l
		targets[fmt.Sprintf("%s.%s.%s.local:%d", l.Service, l.App, info.Name, l.port)] = l
	}
	open := r.answering(from, slices.Sorted(maps.Keys(targets)))
	for at, l := range targets {
		if got := slices.Contains(open, at); got != slices.Contains(want, l.String()) {
			r.T.Errorf("from %s/%s on %s, %s is open at %s: %v", from.App, from.Service, from.Node, l, at, got)
		}
	}
}

// triesSideDoors tries the routers, the host ports and the balancer of each node.
func (r *isolated) triesSideDoors(from api.ProcessInfo) {
	var ports []string
	for _, node := range r.Nodes() {
		at := node.Host.Addr().String()
		for host, want := range map[string]string{
			"web.office": hello, "picky.office": hello, "proxy.wiki": hello, "login.office": "401", "sso.office": "404",
			"staff.office": forbidden, "api.office": "404", "partner.office": "404", "worker.office": "404", "store.wiki": "404",
		} {
			got := r.run(from, "timeout 20 wget -qO- --header 'Host: "+host+"."+rig.Domain+"' http://"+at+"/")
			if !strings.Contains(got, want) {
				r.T.Errorf("from %s on %s, %s answers for %s with %q, want %q", from.App, from.Node, at, host, got, want)
			}
		}
		ports = append(ports, at+":9000", at+":9001", at+":9100")
	}
	// One node has the host port of web.
	open, want := r.answering(from, ports), map[api.AppName]int{"blog": 1, "guest": 0}[from.App]
	if len(open) != want || want == 1 && !strings.HasSuffix(open[0], ":9000") {
		r.T.Errorf("from %s on %s, these ports of nodes are open: %v", from.App, from.Node, open)
	}
}

// composeNetworksSeparate calls from each service of wiki. The host of the server stands for the internet.
func (r *isolated) composeNetworksSeparate(all []listener) {
	var outside net.Listener
	server := r.Servers()[0].Host
	r.must(server.Within(func() (err error) { outside, err = net.Listen("tcp4", server.Addr().String()+":0"); return err }))
	defer outside.Close()
	go http.Serve(outside, http.NotFoundHandler())
	of := func(services ...string) (ports []string) {
		for _, service := range services {
			ports = append(ports, "wiki/"+service+":8000", "wiki/"+service+":8001", "wiki/"+service+":8002")
		}
		return ports
	}
	others := []string{"blog/web:8000", "office/api:8000", "office/picky:8000", "office/web:8000", "office/web:8001"}
	want := map[api.ServiceName][]string{"proxy": append(of("proxy", "app"), others...),
		"app": append(of("proxy", "app", "store"), others...), "store": of("app", "store")}
	for _, from := range all {
		if from.App != "wiki" || from.port != 8000 {
			continue
		}
		r.opens(from.ProcessInfo, all, want[from.Service])
		leaves := from.Service != "store"
		if got := len(r.answering(from.ProcessInfo, []string{outside.Addr().String()})) == 1; got != leaves {
			r.T.Errorf("%s reaches the internet: %v", from.Service, got)
		}
		for _, node := range r.Nodes() {
			got := r.run(from.ProcessInfo, "timeout 20 wget -qO- --header 'Host: web.office."+rig.Domain+"' http://"+node.Host.Addr().String()+"/")
			if strings.Contains(got, hello) != leaves {
				r.T.Errorf("%s gets %q from the router on %s", from.Service, got, node.Name())
			}
		}
	}
	// A one-off has the networks of its service.
	out := r.Must("run", "store", "-a", "wiki", "--", "sh", "-c", "wget -qO- http://app:8000/; wget -qO- http://proxy:8000/ 2>&1; true")
	if strings.Count(out, hello) != 1 || !strings.Contains(out, refused) {
		r.T.Errorf("a one-off of store:\n%s", out)
	}
}
