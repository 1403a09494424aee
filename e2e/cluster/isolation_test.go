package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// isolated is a rack of two nodes, whose apps have a copy on each. They serve and call with the programs of busybox.
type isolated struct {
	*rack
	ledger string // the URL of the service api of the app ledger
}

// serves is a service that answers "hello" at port 8000.
const serves = `
    image: busybox
    command: sh -c 'mkdir -p /tmp/w; echo hello >/tmp/w/index.html; echo jobs 7 >/tmp/w/metrics; exec httpd -f -p 8000 -h /tmp/w'
    port: 8000
    health: {path: /, interval: 1}
    scale: {count: 2, cpu: 20, memory: 32}
    constraints: [distinct_hosts]
    deployment: {minimum: 50, maximum: 100}
    termination: {grace: 1}
`

const ledgerDoors = `    metrics: {path: /metrics}
    tls: {redirect: false}
    whitelist: 10.192.0.0/10
    hostPorts: [{port: 8000, host: 9000, whitelist: 0.0.0.0/0}]
balancers:
  raw: {service: api, ports: {9100: 8000}, whitelist: 0.0.0.0/0}
`

// TestIsolation closes apps as users do, and tries each way to them with real clients.
func TestIsolation(t *testing.T) {
	need.Long(t)
	r := &isolated{rack: &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 2, Spares: 1, Flags: []string{"--debug"}})}}
	r.BaseImages("busybox", "postgres")
	info, err := r.Client.Rack(t.Context())
	r.must(err)
	r.ledger = "http://api.ledger." + info.Name + ".local:8000/"
	r.put("ledger", "services:\n  api:"+serves+ledgerDoors)
	r.put("orders", "services:\n  web:"+serves)
	r.put("wiki", "services:\n  web:"+serves)
	for _, step := range []struct {
		name string
		run  func(*isolated)
	}{
		{"open by default", (*isolated).openByDefault}, {"allow", (*isolated).allow}, {"side doors", (*isolated).sideDoors},
		{"new processes", (*isolated).newProcesses}, {"closed clone", (*isolated).closedClone},
		{"without servers", (*isolated).withoutServers}, {"other firewalls", (*isolated).otherFirewalls},
		{"closed rack", (*isolated).closedRack}, {"unencrypted", (*isolated).unencrypted},
		{"a node is away", (*isolated).nodeIsAway}, {"a new node", (*isolated).newNode},
	} {
		t.Run(step.name, func(t *testing.T) { step.run(&isolated{&rack{r.On(t)}, r.ledger}) })
	}
}

func (r *isolated) source(app, manifest string) string {
	dir := filepath.Join(r.Dir, "src", app)
	r.must(os.MkdirAll(dir, 0o755))
	r.must(os.WriteFile(filepath.Join(dir, "slipway.yml"), []byte(manifest), 0o644))
	return dir
}

func (r *isolated) put(app, manifest string) {
	r.T.Helper()
	r.Must("deploy", r.source(app, manifest), "-a", app)
}

func (r *isolated) copies(app string) (running []api.ProcessInfo) {
	all, err := r.Processes(r.T.Context(), client.ProcessFilter{App: api.AppName(app)})
	r.must(err)
	for _, p := range all {
		if p.Ready && p.Kind == api.KindService && !strings.HasPrefix(string(p.Service), "resource-") {
			running = append(running, p)
		}
	}
	if len(running) != 2 {
		r.T.Fatalf("%s has not a copy on each node: %+v", app, all)
	}
	return running
}

// run runs a line of the shell in a process, and returns what it prints. A node registers again when a firewall begins
// or ceases to be its fault, and cannot be reached for that moment.
func (r *isolated) run(p api.ProcessInfo, line string) string {
	var out strings.Builder
	var err error
	exec := client.Exec{Process: p.ID, Command: []string{"sh", "-c", line + " 2>&1"}}
	r.Await("a connection to node "+string(p.Node), 10*time.Second, func() (string, bool) {
		out.Reset()
		_, err = r.Exec(r.T.Context(), p.App, exec, client.Streams{Out: &out})
		return fmt.Sprint(err), api.CodeOf(err) != api.CodeUnavailable
	})
	r.must(err)
	return out.String()
}

// gets checks what each copy of an app gets when it runs wget with some arguments.
func (r *isolated) gets(app, args, want string) {
	r.T.Helper()
	for _, p := range r.copies(app) {
		if got := r.run(p, "timeout 20 wget -qO- "+args); !strings.Contains(got, want) {
			r.T.Errorf("%s on %s, %s: %q, want %q", app, p.Node, args, got, want)
		}
	}
}

// reaches checks what each copy of an app gets from each copy of another.
func (r *isolated) reaches(app, other, want string) {
	r.T.Helper()
	for _, to := range r.copies(other) {
		r.gets(app, "http://"+to.Addr+":8000/", want)
	}
}

const hello, refused, forbidden = "hello", "Connection refused", "403 Forbidden"

func (r *isolated) openByDefault() {
	r.gets("orders", r.ledger, hello)
	r.reaches("wiki", "orders", hello)
	r.mentions(r.Must("network"), "orders/web", "ledger/api", "wiki/web")
}

func (r *isolated) allow() {
	before := fmt.Sprint(r.copies("ledger")[0].ID)
	r.put("ledger", "services:\n  api:"+serves+"    allow: [orders]\n"+ledgerDoors)
	if now := r.Must("ps", "-a", "ledger"); !strings.Contains(now, before) {
		r.T.Errorf("the list has replaced %s:\n%s", before, now)
	}
	r.reaches("orders", "ledger", hello)
	r.reaches("ledger", "ledger", hello)
	r.reaches("ledger", "wiki", hello)
	r.reaches("wiki", "ledger", refused)
	r.mentions(r.Must("why", "web", "-a", "wiki"), "was refused 4 times by api of app ledger", "does not list wiki")
	r.mentions(r.Must("why", "-a", "ledger"), "refused web of app wiki 4 times")
	r.T.Log(r.Must("network"))
	for _, query := range []string{`jobs{app="ledger"}`, `slipway_network_refused_total{app="ledger"}`} {
		r.Await(query, time.Minute, func() (string, bool) {
			out, _ := r.Slipway("metrics", "--query", query, "--json", "-a", "ledger")
			return out, strings.Contains(out, `"service"`)
		})
	}
}

// doors tries the routers, host ports and balancers.
func (r *isolated) doors() {
	host := "api.ledger." + rig.Domain
	for _, node := range r.Nodes() {
		at := node.Host.Addr().String()
		router := "--header 'Host: " + host + "' http://" + at + "/"
		r.gets("orders", router, hello)
		r.gets("wiki", router, forbidden)
		r.gets("orders", "http://"+at+":9000/", hello)
		r.gets("wiki", "http://"+at+":9000/", refused)
		for _, p := range r.copies("wiki") {
			if got := r.run(p, "timeout 1 wget -qO- http://"+at+":9100/"); strings.Contains(got, hello) {
				r.T.Errorf("wiki gets through the balancer on %s", node.Name())
			}
		}
		// Clients from outside are no apps. Builds have the address of their node.
		for _, port := range []string{":9000", ":9100"} {
			if got := ask(at + port); !strings.Contains(got, hello) {
				r.T.Errorf("from outside, %s answers %q", at+port, got)
			}
			for _, other := range r.Nodes() {
				var got string
				r.must(other.Host.Within(func() error { got = ask(at + port); return nil }))
				if other != node && strings.Contains(got, hello) {
					r.T.Errorf("%s gets through at %s", other.Name(), at+port)
				}
			}
		}
	}
}

func (r *isolated) sideDoors() {
	r.doors()
	dir := r.source("builder", "services:\n  web:\n    build: .\n")
	r.must(os.WriteFile(filepath.Join(dir, "Dockerfile"), fmt.Appendf(nil,
		"FROM busybox\nRUN for at in %s:8000 %s:9000 %s:9000; do timeout 5 wget -qO- http://$at/ | tr a-z A-Z; done; echo tried all; false\n",
		r.copies("ledger")[0].Addr, r.Nodes()[0].Host.Addr(), r.Nodes()[1].Host.Addr()), 0o644))
	if out, _ := r.Slipway("deploy", dir, "-a", "builder"); strings.Contains(out, "HELLO") || strings.Count(out, "tried all") < 2 {
		r.T.Errorf("a build:\n%s", out)
	}
}

// ask returns the answer of an HTTP server, or the error.
func ask(addr string) string {
	c, err := net.DialTimeout("tcp", addr, 20*time.Second)
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(20 * time.Second))
	io.WriteString(c, "GET / HTTP/1.0\r\n\r\n")
	answer, err := io.ReadAll(c)
	return fmt.Sprint(string(answer), err)
}

// newProcesses call both copies of ledger with their first instructions: one-offs, init containers, and copies that
// become healthy only then.
func (r *isolated) newProcesses() {
	both := ""
	for _, p := range r.copies("ledger") {
		both += "wget -qO- http://" + p.Addr + ":8000/ && "
	}
	r.mentions(r.Must("run", "web", "-a", "orders", "--", "sh", "-c", both+"true"), "hello\nhello")
	if out, code := r.Slipway("run", "web", "-a", "wiki", "--", "sh", "-c", both+"true"); code == 0 || !strings.Contains(out, refused) {
		r.T.Errorf("a one-off of wiki: %d, %s", code, out)
	}
	r.put("orders", "services:\n  web:"+strings.Replace(serves, "mkdir -p /tmp/w; ", both+"mkdir -p /tmp/w || exit 1; ", 1)+
		"    initContainer: {command: \"sh -c '"+both+"true'\"}\n")
	r.put("orders", "services:\n  web:"+serves)
}

func (r *isolated) closedClone() {
	r.Must("apps", "clone", "orders", "--name", "orders-test", "--closed")
	r.reaches("orders-test", "orders-test", hello)
	r.reaches("orders-test", "orders", refused)
	r.gets("orders-test", "http://"+r.Nodes()[0].Host.Addr().String()+":9000/", refused)
	r.gets("orders-test", "--header 'Host: api.ledger."+rig.Domain+"' http://"+r.Nodes()[0].Host.Addr().String()+"/", forbidden)
	r.mentions(r.Must("why", "-a", "orders-test"), "orders-test may call no other app")
	r.Must("network", "open", "orders-test", "--outgoing")
	r.reaches("orders-test", "orders", hello)
	r.must(r.DeleteApp(r.T.Context(), "orders-test"))
}

// withoutServers takes the rules away and restarts the agents while no server runs. The test enters the networks of
// the processes itself, because exec needs a server.
func (r *isolated) withoutServers() {
	ledger, orders, wiki := r.copies("ledger"), r.copies("orders"), r.copies("wiki")
	r.Servers()[0].Stop()
	for _, node := range r.Nodes() {
		node.Kill()
		r.must(node.Host.Command(r.T.Context(), "nft", "flush", "ruleset").Run())
		r.must(node.Start())
	}
	for want, from := range map[string][]api.ProcessInfo{hello: orders, refused: wiki} {
		for _, p := range from {
			for _, to := range ledger {
				r.Await(fmt.Sprint(want, " for ", p.App), time.Minute, func() (got string, ok bool) {
					for _, node := range r.Nodes() {
						out, _ := node.Host.Command(r.T.Context(), "sh", "-c", `for ns in $(grep -o "/[^ ]*/netns/$0" /proc/self/mountinfo); do
							nsenter --net=$ns timeout 5 busybox wget -qO- http://$1:8000/ 2>&1; done`, string(p.ID), to.Addr).Output()
						got += string(out)
					}
					return got, strings.Contains(got, want)
				})
			}
		}
	}
	r.Launch()
}

func (r *isolated) closedRack() {
	r.Must("rack", "resources", "create", "postgres", "--name", "store", "version=15", "cpu=50", "mem=128")
	r.Must("rack", "resources", "link", "store", "--promote", "-a", "orders")
	r.mentions(r.Must("network", "close", "--all"), "wiki/web has called orders/web, and is refused now")
	r.reaches("wiki", "orders", refused)
	r.reaches("orders", "ledger", hello)
	store, err := r.SharedResource(r.T.Context(), "store")
	r.must(err)
	for app, want := range map[string]bool{"orders": true, "wiki": false} {
		for _, p := range r.copies(app) {
			if got := r.run(p, fmt.Sprintf("nc -w 10 %s.store 5432 </dev/null && echo open", store.Service)); strings.Contains(got, "open") != want {
				r.T.Errorf("%s on %s, to the shared resource: %s", app, p.Node, got)
			}
		}
	}
	r.put("data", "resources:\n  db: {type: postgres, options: {version: 15, cpu: 50, mem: 128, durable: true}}\nservices:\n  web:"+serves+"    resources: [db]\n")
	r.Await("a standby in step", 3*time.Minute, func() (string, bool) {
		out := r.Must("resources", "info", "db", "-a", "data")
		return out, strings.Contains(out, "sync, on node")
	})
	r.mentions(r.Must("resources", "backup", "db", "-a", "data"), "proved")
	r.T.Log(r.Must("network"))
	r.Must("network", "open", "--all")
	r.reaches("wiki", "orders", hello)
}

func (r *isolated) unencrypted() {
	r.Must("rack", "encrypt", "off")
	defer r.Must("rack", "encrypt", "on")
	r.reaches("orders", "ledger", hello)
	r.reaches("wiki", "ledger", refused)
	r.doors()
}

// nodeIsAway: close does not succeed while a node has the old rules.
func (r *isolated) nodeIsAway() {
	r.Nodes()[1].Stop()
	if out, code := r.Slipway("network", "close", "wiki"); code == 0 || !strings.Contains(out, "not every node enforces it") {
		r.T.Errorf("%d: %s", code, out)
	}
	r.Launch()
	r.Must("network", "close", "wiki")
}

// newNode: a machine joins although apps are closed, and the network is encrypted.
func (r *isolated) newNode() {
	spare := r.Spares()[0]
	r.must(spare.Boot(nil, func() error { return nil }))
	r.Await("the new node", 2*time.Minute, func() (string, bool) {
		out := r.Must("nodes")
		return out, strings.Count(out, " ready") == 3
	})
}

// otherFirewalls starts each on one node, applies what slipwayd check advises, and calls in all directions.
func (r *isolated) otherFirewalls() {
	for _, f := range []struct{ name, start, reload, stop string }{
		{"ufw", "ufw allow 7425/udp; ufw allow 80/tcp; ufw allow 443/tcp; ufw --force enable", "ufw reload", "ufw disable"},
		{"firewalld", `mkdir /run/dbus; sed -i '/<user>/d' /run/bus.conf; dbus-daemon --config-file /run/bus.conf --fork --nopidfile --print-pid >/run/bus.pid
			firewalld; until firewall-cmd --state; do sleep 1; done
			firewall-cmd --permanent --add-port=7425/udp --add-port=80/tcp --add-port=443/tcp; firewall-cmd --reload`,
			"firewall-cmd --reload", `kill $(cat /run/firewalld.pid); while nft list table inet firewalld >/dev/null; do sleep 1; done
			kill $(cat /run/bus.pid)`},
		{"Docker", `echo 0 >/proc/sys/net/ipv4/ip_forward; dockerd --storage-driver vfs >/run/docker.log 2>&1 &
			until grep -q 'API listen' /run/docker.log; do kill -0 $! || { cat /run/docker.log; exit 1; }; sleep 1; done`,
			"true", "pid=$(cat /run/docker.pid); kill $pid; while [ -e /run/docker.pid ]; do sleep 1; done"},
	} {
		r.T.Run(f.name, func(t *testing.T) {
			r := &isolated{&rack{r.On(t)}, r.ledger}
			root := r.rootWithFirewalls(r.Nodes()[1])
			root(f.start)
			defer root(f.stop)
			if f.name == "ufw" {
				r.Await("the trouble", 2*time.Minute, func() (string, bool) {
					out, _ := r.Slipway("status")
					return out, strings.Contains(strings.ToLower(out), "a firewall on")
				})
			}
			fixes := r.firewallFixes(root)
			switch {
			case f.name == "Docker": // the agent adds the rules itself
				root("until iptables -S FORWARD | grep -q SLIPWAY; do sleep 1; done")
			case len(fixes) == 0:
				t.Fatalf("check finds nothing in:\n%s", root("nft list ruleset"))
			default:
				root(fixes[0] + "\n" + f.reload)
			}
			if left := r.firewallFixes(root); len(left) > 0 {
				t.Errorf("after %v, check advises %v", fixes, left)
			}
			r.gets("orders", r.ledger, hello)
			r.reaches("orders", "ledger", hello)
			r.reaches("wiki", "ledger", refused)
			for _, node := range r.Nodes() {
				at := node.Host.Addr().String()
				r.gets("orders", "http://"+at+":9000/", hello)
				for range 2 { // so that the router takes each copy
					r.gets("orders", "--header 'Host: api.ledger."+rig.Domain+"' http://"+at+"/", hello)
				}
			}
			if f.name == "ufw" {
				r.ufwGuardsHostPorts(root)
			}
			r.Await("the end of the trouble", time.Minute, func() (string, bool) {
				out, _ := r.Slipway("status")
				return out, !strings.Contains(strings.ToLower(out), "a firewall on")
			})
		})
	}
}

// ufwGuardsHostPorts: the advised rules leave a host port closed to the outside, until the manual's rule opens it.
func (r *isolated) ufwGuardsHostPorts(root func(script string) string) {
	port := r.Nodes()[1].Host.Addr().String() + ":9000"
	if got := ask(port); strings.Contains(got, hello) {
		r.T.Errorf("%s answers from outside, although no rule of ufw opens it", port)
	}
	root("ufw route allow out on slw+ to any port 8000 proto tcp")
	if got := ask(port); !strings.Contains(got, hello) {
		r.T.Errorf("%s answers %q after it was opened", port, got)
	}
}

// rootWithFirewalls returns a function that runs scripts in the network of a node, with the unpacked programs. They have
// their own /etc, /run and /var, and cannot change settings of the kernel but those of this network.
func (r *isolated) rootWithFirewalls(node *rig.Part) func(script string) string {
	holder := node.Host.Command(r.T.Context(), "unshare", "--mount", "--propagation", "private", "sh", "-ec", `
		mount -t tmpfs tmpfs /run; mkdir /run/upper /run/work
		mount -t overlay -o lowerdir=$0/etc:/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
		mount -t overlay -o lowerdir=$0/usr:/usr overlay /usr
		for dir in /var/lib /var/log /opt; do mount -t tmpfs tmpfs $dir; done
		mount -o bind,ro /proc/sys/kernel /proc/sys/kernel
		cp /usr/share/dbus-1/system.conf /run/bus.conf; sed -i 's#<includedir>system.d#<includedir>/usr/share/dbus-1/system.d#' /run/bus.conf
		echo $$; exec cat`, need.Script(r.T, "firewalls.sh"))
	stay, err := holder.StdinPipe()
	r.must(err)
	said, err := holder.StdoutPipe()
	r.must(err)
	holder.Stderr = os.Stderr
	r.must(holder.Start())
	r.T.Cleanup(func() { stay.Close(); holder.Wait() })
	var pid string
	_, err = fmt.Fscanln(said, &pid)
	r.must(err)
	return func(script string) string {
		r.T.Helper()
		out, err := os.Create(filepath.Join(r.T.TempDir(), "out")) // daemons would keep a pipe open
		r.must(err)
		defer out.Close()
		cmd := node.Host.Command(r.T.Context(), "nsenter", "--target", pid, "--mount", "timeout", "--foreground", "300", "sh", "-ec",
			"PATH=/usr/sbin:/usr/bin\n"+script)
		cmd.Stdout, cmd.Stderr = out, out
		err = cmd.Run()
		text, _ := os.ReadFile(out.Name())
		if err != nil {
			r.T.Fatalf("%s: %v\n%s", script, err, text)
		}
		return string(text)
	}
}

// firewallFixes returns what slipwayd check advises about the firewalls that fail it.
func (r *isolated) firewallFixes(root func(string) string) (fixes []string) {
	out := root(filepath.Join(r.Tools, "slipwayd") + " check --role agent --json --dir /var/lib/slipway 2>/dev/null || true")
	var report struct {
		Findings []struct{ Check, Status, Fix string }
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		r.T.Fatalf("%v: %s", err, out)
	}
	for _, f := range report.Findings {
		if f.Check == "firewall" && f.Status == "failed" {
			fixes = append(fixes, f.Fix)
		}
	}
	return fixes
}
