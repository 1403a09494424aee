package vm

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"slipway/api"
	"slipway/e2e/bench"
	"slipway/e2e/need"
)

// onEachNode is an app with one container on each machine of a pair. Its command marks it in the list of processes.
const onEachNode = `services:
  web:
    image: busybox
    command: [sh, -c, "trap exit TERM; sleep 98765 & wait"]
    agent: true
    scale: {cpu: 20, memory: 64}
`

// inContainer begins a command line that runs in the network namespace of that container.
const inContainer = `nsenter --net -t "$(pgrep -xf 'sleep 98765')" `

// TestBenchKernelWireGuard installs a rack on two machines with Debian 13 and default settings. It measures a stream
// between their containers, beside one through WireGuard that is set up by hand between the same machines.
func TestBenchKernelWireGuard(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_KERNEL_WIREGUARD")
	need.Containers(t)
	need.Program(t, "qemu-system-x86_64", "qemu-img", "mmdebstrap", "mkfs.ext4", "ssh", "ss")
	p := newPair(t, "trixie")
	p.one.operate(t, p.deb, "rack", "install", "root@one", "root@two", "--domain", "apps.test",
		"--private-network", "10.0.2.20/30", "--api", fmt.Sprint("127.0.0.1:", p.one.api), "--accept", "sync")
	p.one.push(t, p.deb, "busybox")
	write(t, filepath.Join(p.one.home, "shop/slipway.yml"), onEachNode)
	p.cli(t, "deploy", "shop")
	p.cli(t, "rack", "encrypt") // it fails unless all pairs are as the setting says
	p.connectByHand(t)
	p.two.run(t, "iperf3 --server --daemon; "+inContainer+"iperf3 --server --daemon")
	container := p.two.run(t, inContainer+"ip -j -4 addr show scope global | jq -r '.[].addr_info[].local // empty'")
	p.checkKernelCarries(t, container)

	const rounds = 5
	var ours, byHand, plain []float64
	for range rounds {
		ours = append(ours, p.one.stream(t, inContainer, container))
		byHand = append(byHand, p.one.stream(t, "", "10.98.0.2"))
	}
	t.Logf("Mbit/s between containers: %.0f, by hand: %.0f", ours, byHand)
	p.cli(t, "rack", "encrypt", "off")
	for range rounds {
		plain = append(plain, p.one.stream(t, inContainer, container))
	}
	note := fmt.Sprintf("one TCP stream between containers on two virtual machines; median of %d, %.0f to %.0f",
		rounds, slices.Min(ours), slices.Max(ours))
	rows.Add("net_kernel_wireguard", bench.Median(ours), "Mbit/s", "WireGuard by hand", bench.Median(byHand), note)
	rows.Add("net_kernel_wireguard", bench.Median(ours), "Mbit/s", "encryption off", bench.Median(plain), note)
}

// connectByHand gives the machines the addresses 10.98.0.1 and 10.98.0.2, with wg(8).
func (p pair) connectByHand(t *testing.T) {
	both := []machine{p.one, p.two}
	var keys []string
	for _, m := range both {
		keys = append(keys, m.run(t, "umask 077; wg genkey | tee /root/hand.key | wg pubkey"))
	}
	for i, m := range both {
		m.run(t, fmt.Sprintf(`set -e; ip link add hand type wireguard
			wg set hand listen-port 51820 private-key /root/hand.key peer %s endpoint 10.0.2.%d:51820 allowed-ips 10.98.0.%d
			ip addr add 10.98.0.%d/24 dev hand; ip link set hand up`, keys[1-i], 22-i, 2-i, 1+i))
	}
}

// checkKernelCarries fails unless the route to a container on the second machine uses the kernel's WireGuard.
func (p pair) checkKernelCarries(t *testing.T, container string) {
	var nodes []api.Node
	if err := json.Unmarshal([]byte(p.cli(t, "nodes", "--json")), &nodes); err != nil || len(nodes) != 2 {
		t.Error(nodes, err)
	}
	for _, n := range nodes { // an upgraded rack switches by itself only with this attribute
		if n.Attributes[api.AttributeKernelWireGuard] != "true" {
			t.Errorf("node %s has not found the kernel's WireGuard: %v", n.Name, n.Attributes)
		}
	}
	device := p.one.run(t, "ip -j route get "+container+" | jq -r '.[0].dev'")
	if kind := p.one.run(t, "ip -j -d link show "+device+" | jq -r '.[0].linkinfo.info_kind'"); kind != "wireguard" {
		t.Errorf("packets to %s leave through %s, whose kind is %s", container, device, kind)
	}
}

// stream sends to an iperf3 server for five seconds, and returns the megabits per second that arrived.
func (m machine) stream(t *testing.T, prefix, server string) float64 {
	var report struct {
		End struct {
			Received struct {
				BitsPerSecond float64 `json:"bits_per_second"`
			} `json:"sum_received"`
		} `json:"end"`
	}
	out := m.run(t, prefix+"iperf3 --json --omit 1 --time 5 --client "+server)
	if err := json.Unmarshal([]byte(out), &report); err != nil || report.End.Received.BitsPerSecond == 0 {
		t.Fatalf("no bytes arrived at %s: %v\n%s", server, err, out)
	}
	return report.End.Received.BitsPerSecond / 1e6
}
