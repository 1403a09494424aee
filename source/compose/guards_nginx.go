package compose

import (
	"cmp"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// readNginxProxy reads the variables with which a service configures nginx-proxy.
func (c *converter) readNginxProxy(g *guard, s types.ServiceConfig) {
	env, app := c.environment(s), c.vars.environment()
	text := func(name string) string {
		if given, has := env[name]; !has {
			return ""
		} else if given != nil {
			return *given
		}
		return app[name]
	}
	if !hasKey(env, "VIRTUAL_HOST") && !hasKey(env, "VIRTUAL_HOST_MULTIPORTS") {
		return
	}
	host, _, _ := strings.Cut(c.vars.value(text("VIRTUAL_HOST")), ",")
	g.port = cmp.Or(g.port, portNumber(c.vars.value(text("VIRTUAL_PORT"))))
	if access, _ := g.read(c.vars, "NETWORK_ACCESS", text("NETWORK_ACCESS"), byAddress); access == "internal" {
		g.addNetworks(c.vars, "NETWORK_ACCESS", privateNetworks)
	}
	for _, proxy := range c.allServices() {
		for _, v := range proxy.Volumes {
			if v.Target == passwordFiles || v.Target == passwordFiles+"/"+host {
				g.cannot("the mount at "+passwordFiles+" of "+proxy.Name, byPassword, "may have passwords for it")
			}
		}
	}
}

// passwordFiles is where nginx-proxy looks for a file with the name of each host.
const passwordFiles = "/etc/nginx/htpasswd"
