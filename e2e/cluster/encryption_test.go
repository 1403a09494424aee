package cluster

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/hosts"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// confidential is what the app sends between nodes.
const confidential = "the-password-of-a-customer"

// TestEncryption switches a real rack on and off under an open connection, restarts its agents, and adds a node behind
// NAT. A capture on the link of the app's node tells whether its text can be read.
func TestEncryption(t *testing.T) {
	need.Long(t)
	r := &rack{rig.Start(t, rig.Config{Servers: 1, Nodes: 2, Spares: 2})}
	r.Must("rack", "encrypt", "off")
	r.Must("deploy", r.Source("shop", `services:
  web: {build: ., port: 8000, scale: {count: 1, cpu: 50, memory: 32}}
  each: {build: ., agent: true, port: 8000, internal: true, scale: {cpu: 50, memory: 32}}
`), "-a", "shop")
	home, other := r.Nodes()[0], r.Nodes()[1]
	if _, there := r.copyOn("web", home); !there {
		home, other = other, home
	}
	web, _ := r.copyOn("web", home)
	caller := r.awaitCopy("each", other)
	var capture *hosts.Capture
	if err := home.Within(func() (err error) { capture, err = hosts.NewCapture("eth0"); return err }); err != nil {
		t.Fatal(err)
	}
	defer capture.Close()
	talk := r.keepTalking(other)
	// readable reports whether the text has been on the link since the last call. The router and a process send it.
	readable := func() bool {
		t.Helper()
		talk()
		r.call(caller, web)
		frames, with, err := capture.Count(confidential)
		if t.Logf("%d of %d frames have the text", with, frames); err != nil || frames == 0 {
			t.Fatalf("%d frames: %v", frames, err)
		}
		return with > 0
	}
	if out := r.Must("rack", "encrypt"); !readable() || strings.Contains(out, "encrypted") {
		t.Fatalf("before the switch, no plain text is captured, or the rack says:\n%s", out)
	}

	// While the port is closed, the rack says so, and traffic goes on.
	run(t, home, "nft add table inet closed", "nft add chain inet closed in { type filter hook input priority 0 ; }",
		"nft add rule inet closed in udp dport 7425 drop")
	r.Slipway("rack", "encrypt", "on", "--timeout", "1s")
	r.Await("the reason to wait", time.Minute, func() (string, bool) {
		out, code := r.Slipway("rack", "encrypt")
		return out, code == 3 && strings.Contains(out, "let UDP through") && !strings.Contains(out, "encrypted")
	})
	if !readable() {
		t.Error("no plain text while the port is closed")
	}
	run(t, home, "nft delete table inet closed")
	t.Log(r.Must("rack", "encrypt", "on"))
	readable() // what passed during the switch
	if readable() {
		t.Error("plain text after the switch")
	}

	home.Kill()
	other.Stop()
	talk()
	r.Launch()
	r.Must("rack", "encrypt", "on")
	if readable() {
		t.Error("plain text while the agents restarted")
	}

	// Where the kernel has no WireGuard, the agent replaces a process that hangs.
	for _, pid := range wireGuardGo(t, home) {
		if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		if readable() || slices.Contains(wireGuardGo(t, home), pid) {
			t.Error("plain text while wireguard-go hung, or it is still there")
		}
	}

	t.Log(r.Must("rack", "encrypt", "off"))
	if !readable() {
		t.Error("no plain text after the switch back")
	}
	if left := append(wireGuardGo(t, home), wireGuardGo(t, other)...); len(left) > 0 {
		t.Errorf("wireguard-go still runs: %v", left)
	}

	r.Must("rack", "encrypt", "on")
	readable()
	hidden := r.bootBehindNAT(r.Spares()[0], r.Spares()[1])
	far := r.awaitCopy("each", hidden)
	out := r.Must("rack", "encrypt", "on")
	t.Log(out)
	r.call(far, web)
	r.call(caller, far)
	if readable() || !strings.Contains(out, "behind NAT") {
		t.Error("plain text with a node behind NAT, or the rack does not know of the NAT")
	}
	if out, code := r.Slipway("rack", "encrypt", "off"); code != 3 || !strings.Contains(out, "cut off: "+hidden.Name()) {
		t.Errorf("switching off with a node behind NAT: exit code %d\n%s", code, out)
	}

	// A node that reboots has forgotten where the one behind NAT is.
	if err := errors.Join(other.PowerOff(), other.PowerOn()); err != nil {
		t.Fatal(err)
	}
	r.Await("a new process after the reboot", 3*time.Minute, func() (string, bool) {
		p, ready := r.copyOn("each", other)
		return string(p.ID), ready && p.ID != caller.ID
	})
	began := time.Now()
	r.Must("rack", "encrypt", "on")
	r.call(r.awaitCopy("each", other), far)
	t.Logf("after a reboot, the node behind NAT is reached in %s", time.Since(began))

	hidden.Kill()
	run(t, hidden, hidden.Bin()+"/slipwayd down --containerd own --dir "+hidden.Data)
	left := run(t, hidden, "ip link", "ip rule", "find /run -xdev -name slx*")
	if pids := wireGuardGo(t, hidden); strings.Contains(left, "slx") || len(pids) > 0 {
		t.Errorf("slipwayd down leaves the processes %v, and:\n%s", pids, left)
	}
}

// wireGuardGo returns the processes that encrypt on the host of a part.
func wireGuardGo(t *testing.T, node *rig.Part) (pids []int) {
	t.Helper()
	list, err := node.Processes()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range list {
		if len(p.Args) > 1 && p.Args[1] == "wireguard" {
			pids = append(pids, p.PID)
		}
	}
	return pids
}

// run runs command lines on the host of a part, and returns their output.
func run(t *testing.T, p *rig.Part, lines ...string) (all string) {
	t.Helper()
	for _, line := range lines {
		words := strings.Fields(line)
		out, err := p.Command(t.Context(), words[0], words[1:]...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
		all += string(out)
	}
	return all
}

// bootBehindNAT lets a spare host join from a private network, whose router is another spare host.
func (r *rack) bootBehindNAT(router, node *rig.Part) *rig.Part {
	r.T.Helper()
	if err := router.Host.PowerOn(); err != nil {
		r.T.Fatal(err)
	}
	run(r.T, router, "ip addr add 192.168.77.1/24 dev eth0",
		"sysctl -q -w net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0",
		"nft add table ip nat", "nft add chain ip nat out { type nat hook postrouting priority srcnat ; }",
		"nft add rule ip nat out ip saddr 192.168.77.2 masquerade fully-random")
	err := node.Boot([]string{"--node-addr", "192.168.77.2", "--router-host", "192.168.77.2"}, func() error {
		return exec.Command("sh", "-ec", "ip addr flush dev eth0; ip addr add 192.168.77.2/24 dev eth0; "+
			"ip route replace default via 192.168.77.1").Run()
	})
	if err != nil {
		r.T.Fatal(err)
	}
	return node
}

// copyOn returns the running process of a service of the app shop on a node.
func (r *rack) copyOn(service api.ServiceName, node *rig.Part) (api.ProcessInfo, bool) {
	list, _ := r.Processes(r.T.Context(), client.ProcessFilter{App: "shop", Service: service}) // none after an error
	for _, p := range list {
		if p.Node == node.Name() && p.Ready {
			return p, true
		}
	}
	return api.ProcessInfo{}, false
}

func (r *rack) awaitCopy(service api.ServiceName, node *rig.Part) (p api.ProcessInfo) {
	r.T.Helper()
	r.Await(fmt.Sprintf("%s on %s", service, node.Name()), 3*time.Minute, func() (_ string, ok bool) {
		p, ok = r.copyOn(service, node)
		return "none is ready", ok
	})
	return p
}

// call lets a process send the text to another.
func (r *rack) call(from, to api.ProcessInfo) {
	r.T.Helper()
	url := fmt.Sprintf("http://%s:8000/?%s", to.Addr, confidential)
	r.Await("an answer of "+url, time.Minute, func() (string, bool) {
		out, code := r.Slipway("exec", "-a", "shop", string(from.ID), "--", "/testapp", "get", url)
		if code != 0 && !strings.Contains(out, "is not connected") { // an agent that has just started
			r.T.Fatalf("%s: exit code %d\n%s", url, code, out)
		}
		return out, strings.Contains(out, "GET 0")
	})
}

// keepTalking sends the text again and again over one WebSocket, through the router of a node, until the test ends. The
// function that it returns waits for two more answers, and fails if the connection has ended.
func (r *rack) keepTalking(node *rig.Part) (talk func()) {
	r.T.Helper()
	ctx, through := r.T.Context(), rig.HTTP(node.Host.Addr().String())
	through.Timeout = 0
	c, _, err := websocket.Dial(ctx, "wss://web.shop."+rig.Domain+"/echo", &websocket.DialOptions{HTTPClient: through})
	if err != nil {
		r.T.Fatal(err)
	}
	ctx, end := context.WithCancelCause(ctx)
	var answers, longest atomic.Int64
	go func() {
		defer c.CloseNow()
		for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
			began := time.Now()
			err := c.Write(ctx, websocket.MessageText, []byte(strings.Repeat(confidential, 100)))
			if err == nil {
				_, _, err = c.Read(ctx)
			}
			if err != nil {
				end(err)
				return
			}
			answers.Add(1)
			longest.Store(max(longest.Load(), int64(time.Since(began))))
		}
	}()
	return func() {
		r.T.Helper()
		want := answers.Load() + 2
		r.Await("answers on the open connection", 2*time.Minute, func() (string, bool) {
			if err := context.Cause(ctx); err != nil {
				r.T.Fatalf("the open connection has ended: %v", err)
			}
			return fmt.Sprint(answers.Load()), answers.Load() >= want
		})
		r.T.Logf("the slowest answer took %s", time.Duration(longest.Swap(0)))
	}
}
