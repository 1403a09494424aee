package peers

import (
	"fmt"
	"strings"
	"time"

	"slipway/e2e/await"
)

// Nomad is an agent that is both the server and the only client.
type Nomad struct{ *Docker }

// nomadConfig asks nobody for updates, and looks for neither a cloud, nor Consul, nor Vault.
const nomadConfig = `
data_dir             = %q
bind_addr            = "127.0.0.1"
disable_update_check = true
advertise {
  http = "127.0.0.1"
  rpc  = "127.0.0.1"
  serf = "127.0.0.1"
}
server {
  enabled          = true
  bootstrap_expect = 1
}
client {
  enabled           = true
  servers           = ["127.0.0.1"]
  network_interface = "eth0"
  cpu_total_compute = 100000
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
    "driver.allowlist"     = "docker"
  }
}
consul {
  auto_advertise   = false
  server_auto_join = false
  client_auto_join = false
}
plugin "docker" {
  config {
    endpoint = %q
    gc { image = false }
  }
}
`

// StartNomad starts Nomad, and waits until it can run containers.
func (d *Docker) StartNomad() *Nomad {
	d.t.Helper()
	n := &Nomad{d}
	config := d.write("nomad.hcl", fmt.Sprintf(nomadConfig, d.Dir()+"/nomad", d.socket))
	d.daemon("nomad/bin/nomad", "agent", "-config", config)
	await.For(d.t, "a node of Nomad with Docker", time.Minute, func() (string, bool) {
		out, _ := n.Run("node", "status", "-t", `{{range .}}{{.Status}} {{.Drivers.docker.Healthy}}{{end}}`)
		return out, strings.TrimSpace(out) == "ready true"
	})
	return n
}

// Run runs the CLI of Nomad, and returns what it prints.
func (n *Nomad) Run(args ...string) (string, error) { return n.run("nomad/bin/nomad", args...) }

// Must is Run for a command that has to succeed.
func (n *Nomad) Must(args ...string) string {
	n.t.Helper()
	out, err := n.Run(args...)
	if err != nil {
		n.t.Fatalf("nomad %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}
