package peers

import (
	"fmt"
	"strings"
	"time"

	"slipway/e2e/await"
)

// Nomad is a server with one client.
type Nomad struct{ *Machine }

// nomadConfig asks nobody for updates, and looks for neither a cloud, nor Consul, nor Vault.
const nomadConfig = `
data_dir             = %q
disable_update_check = true
consul {
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}
advertise {
  http = %[2]q
  rpc  = %[2]q
  serf = %[2]q
}
`

const nomadServer = `
server {
  enabled          = true
  bootstrap_expect = 1
  heartbeat_grace  = "5m" # for a node that is frozen
}
`

// nomadMHz is the capacity of the client.
const nomadMHz = 100_000

const nomadClient = `
client {
  enabled           = true
  servers           = [%q]
  network_interface = "eth0"
  cpu_total_compute = %d
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
    "driver.allowlist"     = "docker"
  }
}
plugin "docker" {
  config {
    endpoint = %q
    gc { image = false }
  }
}
`

// StartNomad starts a server, and a client beside a Docker on another machine. It waits until they can run containers.
func (m *Machine) StartNomad(node *Docker) *Nomad {
	m.t.Helper()
	n := &Nomad{m}
	m.startNomadAgent(nomadServer)
	await.For(m.t, "a key of Nomad", time.Minute, func() (string, bool) { // or the client waits for 15 s
		out, _ := n.Run("operator", "root", "keyring", "list")
		return out, strings.Contains(out, "active")
	})
	node.startNomadAgent(fmt.Sprintf(nomadClient, m.Addr(), nomadMHz, node.socket))
	await.For(m.t, "a node of Nomad with Docker", time.Minute, func() (string, bool) {
		out, _ := n.Run("node", "status", "-t", `{{range .}}{{.Status}} {{.Drivers.docker.Healthy}}{{end}}`)
		return out, strings.TrimSpace(out) == "ready true"
	})
	return n
}

func (m *Machine) startNomadAgent(role string) {
	m.t.Helper()
	config := m.write("nomad.hcl", fmt.Sprintf(nomadConfig, m.Dir()+"/nomad", m.Addr())+role)
	m.daemon(nomadProgram(m.t), "agent", "-config", config)
}

// Run runs the CLI of Nomad, and returns what it prints.
func (n *Nomad) Run(args ...string) (string, error) { return n.run(nomadProgram(n.t), args...) }

// Must is Run for a command that has to succeed.
func (n *Nomad) Must(args ...string) string {
	n.t.Helper()
	out, err := n.Run(args...)
	if err != nil {
		n.t.Fatalf("nomad %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
