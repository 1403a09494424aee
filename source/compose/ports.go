package compose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/source/draft"
)

// A Compose file does not say which protocol a port speaks, unless it has app_protocol. These are the usual ones.
var (
	webPorts = []uint32{80, 3000, 3001, 4000, 5000, 8000, 8080}
	tlsPorts = []uint32{443, 8443, 9443}
	// otherPorts are for SSH, mail, DNS, databases, queues, streams, games and files.
	otherPorts = []uint32{
		21, 22, 23, 24, 25, 53, 110, 143, 389, 445, 465, 514, 554, 587, 636, 853, 993, 995, 1025, 1080, 1433, 1521, 1883,
		1935, 1936, 2022, 2181, 2222, 2525, 3306, 3389, 3478, 4190, 4222, 5044, 5222, 5269, 5349, 5432, 5433, 5671, 5672,
		5900, 6379, 6432, 6543, 6881, 7687, 8024, 8554, 8883, 9042, 9092, 9300, 11211, 22000, 25565, 26257, 27017, 50000,
		51413, 64738,
	}
	databasePorts = []uint32{1433, 1521, 3306, 5432, 6379, 9042, 11211, 27017}
	// backend matches images whose HTTP is for other services or for operators, and often has no login.
	backend = pattern.New(`adminer|phpmyadmin|pgadmin|mongo-express|mailhog|mailpit|maildev|mailcatcher|minio|` +
		`prometheus|exporter|tika|gotenberg|ollama|chrom(e|ium)|-fpm|:fpm`)
)

// port is a published port of a service.
type port struct {
	types.ServicePortConfig
	listen  uint32 // on the host
	private bool   // published on an address that only the host or its neighbours reach
}

func (c *converter) portsOf(s types.ServiceConfig) (all []port) {
	for _, p := range s.Ports {
		if name := c.names[s.Name]; p.AppProtocol == "" && c.options.NotHTTP[name] == int(p.Target) &&
			!slices.Contains(c.memory.TCP[s.Name], p.Target) {
			c.memory.TCP[s.Name] = append(c.memory.TCP[s.Name], p.Target)
		}
		if p.AppProtocol == "" && slices.Contains(c.memory.TCP[s.Name], p.Target) {
			p.AppProtocol = "tcp"
		}
		first, _, _ := strings.Cut(p.Published, "-")
		listen, _ := strconv.ParseUint(first, 10, 16) // 0 if Docker would choose
		address, err := netip.ParseAddr(strings.Trim(p.HostIP, "[]"))
		private := p.HostIP != "" && (err != nil || !address.IsUnspecified())
		all = append(all, port{p, cmp.Or(uint32(listen), p.Target), private})
	}
	return all
}

// rank says how likely it is that a port is the one for browsers: higher is likelier, and 0 means that it is not.
func (p port) rank() int {
	switch {
	case p.Protocol != "tcp":
		return 0
	case p.declared():
		return 5
	case p.AppProtocol != "", slices.Contains(otherPorts, p.Target):
		return 0
	case p.listen == 80:
		return 4
	case slices.Contains(webPorts, p.Target):
		return 3
	case slices.Contains(tlsPorts, p.Target):
		return 1
	}
	return 2
}

func (p port) declared() bool {
	return slices.Contains([]string{"http", "https", "grpc"}, strings.ToLower(p.AppProtocol))
}

func (p port) scheme() string {
	switch {
	case p.declared():
		return strings.ToLower(p.AppProtocol)
	case slices.Contains(tlsPorts, p.Target):
		return "https"
	}
	return "http"
}

// mainPort returns the port of a service that gets a URL: the likeliest of those that may.
func mainPort(ports []port, may func(port) bool) (main port) {
	for _, p := range ports {
		if may(p) && p.rank() > main.rank() {
			main = p
		}
	}
	return main
}

// publish writes the URLs and the balancers, and says what became of each port.
func (c *converter) publish() {
	sites, urls := c.findSites(), map[string]port{}
	for _, s := range c.services {
		found, has := sites[s.Name]
		if has {
			c.protect(s, found)
		}
		if found.published() && found.Target != 0 {
			urls[s.Name] = found.port
			c.writeURL(s, found.port)
		}
		c.writeDockerDefaults(s, hasKey(urls, s.Name))
		c.publishPorts(s, found)
	}
	c.noteNoURL(sites)
	c.replaceLocalhost(urls)
	c.warnOfLocalhost(urls)
}

func (c *converter) writeURL(s types.ServiceConfig, p port) {
	t := c.top.Table("services").Table(c.names[s.Name])
	t.Number("port", int64(p.Target))
	if p.scheme() != "http" {
		t.Text("port", fmt.Sprintf("%s:%d", p.scheme(), p.Target))
	}
	if health := t.Table("health"); !health.Has("command") {
		health.Flag("tcp", true)
	}
	if !p.declared() && !p.private {
		c.guessed[c.names[s.Name]] = int(p.Target)
	}
}

func (c *converter) publishPorts(s types.ServiceConfig, found site) {
	var fates []string
	for _, p := range c.portsOf(s) {
		fates = appendNew(fates, c.publishPort(s, p, found))
	}
	if found.labelled && found.published() {
		fates = append(fates, fmt.Sprintf("port %d gets a URL, because Traefik served it; for its own host, add %s: "+
			"{domain: %s}", found.Target, extension, cmp.Or(found.guard.host, "HOST")))
	}
	fates = append(fates, c.unpublishedStreams(s)...)
	const most = 12 // a range has hundreds
	if len(fates) > most {
		fates = append(fates[:most], fmt.Sprintf("and so on for %d more", len(fates)-most))
	}
	say := c.note
	if c.hasBalancer(s) || found.labelled && found.published() {
		say = c.warn
	}
	if len(fates) > 0 {
		say(c.in(s.Name, "ports"), "service %s: %s", s.Name, strings.Join(fates, "; "))
	}
}

func balancerOf(service, protocol string) string {
	if protocol == "udp" { // a balancer has each number once
		return draft.Name(service[:min(len(service), 59)] + "-udp")
	}
	return service
}

func (c *converter) hasBalancer(s types.ServiceConfig) bool {
	name := c.names[s.Name]
	return c.top.HasIn("balancers", name) || c.top.HasIn("balancers", balancerOf(name, "udp"))
}

// publishPort writes the balancer of one port, if it gets one, and returns what became of the port.
func (c *converter) publishPort(s types.ServiceConfig, p port, main site) string {
	isMain := p.Target == main.Target && p.Protocol == main.Protocol
	name, what := c.names[s.Name], fmt.Sprintf("port %d", p.Target)
	if p.Protocol != "tcp" {
		what += "/" + p.Protocol
	}
	switch {
	case c.databases[s.Name] != nil:
		return what + " is not published; reach it with: slipway resources proxy " + name
	case c.runsOnce(s):
		return what + " is not published, because the service runs once"
	case isMain && main.published() && c.memory.LocalURLs[name] != 0:
		return fmt.Sprintf("%s keeps its URL (to make it private, add %s: {internal: true})", what, extension)
	case isMain && main.published():
		return what + " gets a URL"
	case isMain && main.wanted:
		return fmt.Sprintf("%s stays private (slipway ps proxy %s:%d)", what, name, p.Target)
	case p.HostIP == "" && p.AppProtocol == "" &&
		(storesData(c.vars.value(s.Image)) || c.memory.Closed && slices.Contains(databasePorts, p.Target)):
		return fmt.Sprintf("%s is a database's and stays private (slipway ps proxy %s:%d); to publish it, write 0.0.0.0:%d:%d",
			what, name, p.Target, p.listen, p.Target)
	case p.private:
		return fmt.Sprintf("%s was published only on %s and stays private (slipway ps proxy %s:%d)", what, p.HostIP, name, p.Target)
	case p.listen == 443 && p.Protocol == "tcp" && main.published():
		return what + " is not published: the router answers HTTPS, and passes plain HTTP on. If the service redirects " +
			"that to HTTPS, or orders certificates, turn this off or publish the service behind it instead"
	case p.listen == 80 || p.listen == 443:
		return fmt.Sprintf("%s is not published, because port %d is the router's", what, p.listen)
	case p.Protocol != "tcp" && p.Protocol != "udp":
		c.refuse(s.Name, []string{"ports"}, what, "balancers speak TCP and UDP")
		return ""
	}
	t := c.top.Table("balancers").Table(balancerOf(name, p.Protocol))
	t.Text("service", name)
	if listen := strconv.Itoa(int(p.listen)); p.Protocol == "udp" {
		t.Table("ports").Table(listen).Number("port", int64(p.Target))
		t.Table("ports").Table(listen).Text("protocol", "UDP")
	} else {
		t.Table("ports").Number(listen, int64(p.Target))
	}
	return fmt.Sprintf("%s is public as port %d of the rack", what, p.listen)
}
