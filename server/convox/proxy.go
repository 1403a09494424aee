package convox

import (
	"net/url"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/convox/shapes"
)

// rawBytes marks routes whose stream has only the bytes of the other end, and no messages from this API.
const rawBytes = "raw bytes"

func proxyRoutes() []route {
	return []route{{
		method: socketMethod, path: "/proxy/{host}/{port}",
		summary: "Connect to a TCP port of a process; the host is SERVICE.APP or PROCESS.APP, or that of a resource at AWS",
		right:   rightDeploy, calls: []string{"ListApps", "ListResources", "Session"}, answer: rawBytes, serve: proxy,
	}}
}

// proxy copies bytes between the client and a port.
func proxy(c *call) error {
	name, app, err := parseHost(c.text("host"))
	if err != nil {
		return err
	}
	to := client.Place{Process: shapes.BareID(name), Service: api.ServiceName(name)}
	if strings.Contains(c.text("host"), ownAtAWS) {
		if to.Service, app, err = atAWS(c, c.text("host")); err != nil {
			return err
		}
		to.Process = ""
	}
	return c.rack.Proxy(c, app, to, uint16(c.number("port", 0)), c.input, c.socket)
}

// ownAtAWS begins the name of everything that the rack has at AWS. The name of its app follows, or the first letters.
const ownAtAWS = "slipway-"

// atAWS returns the service that stands for the resource with a host name at AWS, and its app. Convox takes the name
// from the URL of the resource.
func atAWS(c *call, host string) (api.ServiceName, api.AppName, error) {
	apps, err := c.rack.Apps(c)
	if err != nil {
		return "", "", err
	}
	for i := range apps {
		app := apps[i].Name
		if !strings.Contains(host, ownAtAWS+string(app[:1])) {
			continue
		}
		resources, err := c.rack.Resources(c, app)
		if err != nil {
			return "", "", err
		}
		for _, r := range resources {
			if u, err := url.Parse(r.URL); err == nil && r.Client != "" && u.Hostname() == host {
				return r.Client, app, nil
			}
		}
	}
	return "", "", api.Errorf(api.CodeNotFound, "no app that you may see has a resource at %s", clip(host))
}

// parseHost parses the host name of a service or process in an app: web.shop, or web.shop.rack.local.
func parseHost(host string) (name string, app api.AppName, err error) {
	name, rest, _ := strings.Cut(host, ".")
	of, _, _ := strings.Cut(rest, ".")
	if name == "" || of == "" {
		return "", "", api.Errorf(api.CodeInvalid,
			"host %q: the rack connects to its own processes only; name one as SERVICE.APP, as in web.shop", clip(host))
	}
	if err := api.CheckName("app", of); err != nil {
		return "", "", err
	}
	return name, api.AppName(of), nil
}
